/** The app's server code reads one row, changes its fields, or calls a mutation. */
import { lifted } from '@odradek/client/versions';
import type { AnyTopic } from '../app/rules.ts';
import type { Mutation } from '../mutations/api.ts';
import { callOf, type Call } from '../mutations/call.ts';
import { problemOfKey } from '../records/keys.ts';
import { decodeRecords } from '../wire/records.ts';
import type { MutateOptions, ServerRecord, ServerWriteOptions } from './api.ts';
import { CallRunner } from './admission/mutations/call-runner.ts';
import type { Services } from './services.ts';
import { admitUpdate, encodeUpdate } from './admission/app-writes.ts';
import type { Written } from './log/writes/server-writer.ts';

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
  const row = await partition.whenSynced(() => partition.row(room, key));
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
  const encoded = encodeUpdate(topic, room, key, fields);
  const update = await serverWriter.inOrder(`${topic.name}|${room}`, encoded);
  await ready;
  rechecks.expectRecord();
  return serverWriter.submit(logs.of(topic.name, room), update.value!.length, {
    ...{ room, key, author, idempotencyKey, needsPrevious: true },
    decide: (row) => admitUpdate(services, update, row),
  });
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
    dependsOn: (key, change) => runner.read?.includes(key, change) ?? false,
    decide: (_, own) => runner.decide({ ...own, room, author, user: user ?? NOBODY }),
  });
}
