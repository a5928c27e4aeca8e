/** The app's server code reads one row, changes its fields, or calls a mutation. */
import { SchemaMismatch } from '@odradek/client';
import { lifted, versionOf } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import type { AnyTopic } from '../app/rules.ts';
import { encodePatch } from '../client/front/messages.ts';
import type { Mutation } from '../mutations/api.ts';
import { callOf, type Call } from '../mutations/call.ts';
import { problemOfKey } from '../records/keys.ts';
import { updatedRow, type Update } from '../records/updates.ts';
import { decodeRecords } from '../wire/records.ts';
import type { MutateOptions, ServerRecord, ServerWriteOptions } from './api.ts';
import type { LogRecord } from './log/log-record.ts';
import { CallRunner } from './admission/mutations/call-runner.ts';
import type { Services } from './services.ts';
import { problemOfValue, refused } from './admission/validate-form.ts';
import type { Written } from './log/writes/server-writer.ts';
import { ServerOutdated, type Accepted, type Refused } from './log/writes/write.ts';

/** Whom a mutation sees if the server names no user. No user's id is empty. */
const NOBODY = { id: '' };

export interface Place {
  readonly services: Services;
  readonly room: string;
  readonly topic: AnyTopic;
  readonly ready: Promise<void>;
}

export function checkAuthor(author: unknown): void {
  if (author !== null && typeof author !== 'string')
    throw new RangeError('`author` must be the id of a user');
}

function checkRow({ name, keep }: AnyTopic, key: unknown): void {
  if (keep !== 'latest') throw new RangeError(`${name} has events, not rows`);
  const problem = problemOfKey(typeof key === 'string' ? key : '');
  if (problem !== undefined) throw new RangeError(problem);
}

export async function getRow<V>(
  { services, room, topic, ready }: Place,
  key: string,
): Promise<ServerRecord<V> | undefined> {
  checkRow(topic, key);
  await ready;
  const { partition } = services.logs.of(topic.name, room);
  await partition.sync();
  const row = await partition.row(room, key);
  if (row === undefined) return undefined;
  const { offset, timestampMs, author } = row;
  const value = (await topic.value.decode(lifted(topic, row).value!)) as V;
  return { offset, timestampMs, author, key, value };
}

export async function updateRow(
  { services, room, topic, ready }: Place,
  key: string,
  fields: unknown,
  { author = null, idempotencyKey }: ServerWriteOptions & { readonly author?: string | null },
): Promise<Written> {
  const { logs, serverWriter, rechecks } = services;
  checkRow(topic, key);
  checkAuthor(author);
  const encoded = encodePatch(topic, key, fields);
  const { body, removed } = await serverWriter.inOrder(`${topic.name}|${room}`, encoded);
  const update = { ...decodeRecords(body!)[0]!, removed: removed! };
  await ready;
  rechecks.expectRecord();
  return serverWriter.submit(logs.of(topic.name, room), body!.length, {
    ...{ room, key, author, idempotencyKey, needsPrevious: true },
    decide: (row) => merged(services, topic, row, update),
  });
}

async function merged(
  { app }: Services,
  topic: AnyTopic,
  row: LogRecord | undefined,
  update: Update,
): Promise<Accepted | Refused> {
  const { name, version = 1, hasSets } = topic;
  if (row === undefined && !hasSets) return refused('RowMissing', 'the row does not exist');
  if (row !== undefined && versionOf(row) > version)
    throw new ServerOutdated(`${name} has version ${version} on this server`);
  try {
    const { value, headers } = updatedRow(topic, row, update);
    const problem = problemOfValue(app, topic, value);
    if (problem !== undefined) throw new SchemaMismatch(problem);
    if (value !== null) await topic.value.decode(value);
    return { value, headers };
  } catch (error) {
    return refused('SchemaMismatch', messageOf(error));
  }
}

export async function callMutation(
  { services, room, topic, ready }: Place,
  mutation: Mutation,
  args: unknown,
  { user, idempotencyKey }: MutateOptions,
): Promise<Written> {
  const { logs, serverWriter, rechecks } = services;
  if (user !== undefined && (typeof user?.id !== 'string' || user.id === ''))
    throw new TypeError('`user` must be a user with an `id`, as `authenticate` returns it');
  const { body } = await serverWriter.inOrder(`${topic.name}|${room}`, mutation.encode(args));
  const call: Call = callOf(decodeRecords(body)[0]!)!;
  await ready;
  rechecks.expectRecord();
  const log = logs.of(topic.name, room);
  const runner = new CallRunner(services, log.partition, mutation, call);
  const author = user?.id ?? null;
  return serverWriter.submit(log, body.length, {
    ...{ room, key: null, author, idempotencyKey, needsPrevious: true, scope: runner.scope },
    dependsOn: (key) => runner.read?.includes(key) ?? false,
    decide: (_, own) => runner.decide({ ...own, room, author, user: user ?? NOBODY }),
  });
}
