/** The app's server code reads rows, changes their fields, adds an event to a table, or calls a mutation. */
import { lifted } from '@odradek/client/versions';
import type { AnyTopic } from '../app/rules.ts';
import { storingTopicOf } from '../app/tables.ts';
import type { Mutation } from '../mutations/api.ts';
import { callOf, type Call } from '../mutations/call.ts';
import { wholeTable } from '../queries/selection.ts';
import { splitName, storedKeyOf, tableOfKey } from '../queries/tables.ts';
import { problemOfKey } from '../records/keys.ts';
import { decodeRecords } from '../wire/records.ts';
import type { MutateOptions, ServerMessage, ServerRecord, ServerWriteOptions } from './api.ts';
import { CallRunner } from './admission/mutations/call-runner.ts';
import type { Services } from './services.ts';
import { admitMessage, admitUpdate, encodeUpdate } from './admission/app-writes.ts';
import { eventKeysOf } from './admission/event-keys.ts';
import type { LogRecord } from './log/log-record.ts';
import { ROWS_PER_STEP } from './log/select-rows.ts';
import { noteOf } from './log/writes/pending.ts';
import type { Written } from './log/writes/server-writer.ts';
import { selectOnce } from './readers/select-once.ts';

/** Whom a mutation sees if the server names no user. No user's id is empty. */
const NOBODY = { id: '' };

export interface Place {
  readonly services: Services;
  readonly room: string;
  /** It may be a table. */
  readonly topic: AnyTopic;
  readonly ready: Promise<void>;
}

export function checkAuthor(author: unknown): void {
  if (author !== null && typeof author !== 'string')
    throw new RangeError('`author` must be the id of a user');
}

export function storedKeyIn({ name, keep }: AnyTopic, key: string | null): string | null {
  if (keep !== 'latest') return key;
  const [, table] = splitName(name);
  if (table === '' && tableOfKey(key) !== '')
    throw new RangeError(`a key of ${name} cannot begin like that of a table`);
  if (table === '') return key;
  if (typeof key !== 'string') throw new RangeError(`a row of ${name} needs a text as its key`);
  return storedKeyOf(table, key);
}

/** Returns the stored key. */
function checkedKey(topic: AnyTopic, key: string): string {
  const { name, keep } = topic;
  if (keep !== 'latest') throw new RangeError(`${name} has events, not rows`);
  const problem = problemOfKey(typeof key === 'string' ? key : '');
  if (problem !== undefined) throw new RangeError(problem);
  return storedKeyIn(topic, key)!;
}

export async function getRow<V>(
  { services, room, topic, ready }: Place,
  key: string,
): Promise<ServerRecord<V> | undefined> {
  const storedKey = checkedKey(topic, key);
  await ready;
  const { partition } = services.logs.of(storingTopicOf(topic).name, room);
  const row = await partition.whenSynced(() => partition.row(room, storedKey));
  if (row === undefined) return undefined;
  const { offset, timestampMs, author } = row;
  const value = (await topic.value.decode(lifted(topic, row).value!)) as V;
  return { offset, timestampMs, author, key, value };
}

/** As `mapRows`, but it passes over no row of another table. */
export async function mapTable<Row>(
  { services, room, topic: table }: Place,
  convert: (records: readonly LogRecord[]) => Promise<readonly Row[]>,
): Promise<Row[]> {
  const [topic, name] = splitName(table.name);
  const limits = { rowsMax: Number.MAX_SAFE_INTEGER, bytesMax: Infinity };
  const { rows } = await selectOnce(services, {
    room,
    table,
    selection: wholeTable(name),
    user: undefined,
    ...limits,
  });
  rows.sort((a, b) => a.offset - b.offset);
  const converted: Row[] = [];
  for (let at = 0; at < rows.length; at += ROWS_PER_STEP) {
    if (at > 0) await services.logs.of(topic, room).partition.changes.pause(0);
    converted.push(...(await convert(rows.slice(at, at + ROWS_PER_STEP))));
  }
  return converted;
}

export async function updateRow(
  { services, room, topic, ready }: Place,
  given: string,
  fields: unknown,
  { author = null, idempotencyKey }: ServerWriteOptions & { readonly author?: string | null },
): Promise<Written> {
  const { logs, serverWriter, rechecks } = services;
  const key = checkedKey(topic, given);
  const { name } = storingTopicOf(topic);
  checkAuthor(author);
  const encoded = encodeUpdate(topic, room, key, fields);
  const update = await serverWriter.inOrder(`${name}|${room}`, encoded);
  await ready;
  rechecks.expectRecord();
  return serverWriter.submit(logs.of(name, room), update.value!.length, {
    ...{ room, key, author, idempotencyKey, needsPrevious: true },
    decide: (row) => admitUpdate(services, update, row),
  });
}

export async function appendEvent(
  { services, room, topic, ready }: Place,
  message: ServerMessage<unknown>,
): Promise<Written> {
  const { logs, serverWriter, rechecks } = services;
  const { key = null, author = null, idempotencyKey } = message;
  if (key !== null)
    throw new RangeError(`${topic.name} makes the keys of its events: leave out \`key\``);
  checkAuthor(author);
  const [name, table] = splitName(topic.name);
  const admitted = admitMessage(services, topic, room, {
    ...message,
    key: storedKeyOf(table, '0'),
  });
  const { value, headers } = await serverWriter.inOrder(`${name}|${room}`, admitted);
  // The app may reuse its bytes.
  const content = { value: new Uint8Array(value!), headers };
  await ready;
  rechecks.expectRecord();
  const log = logs.of(name, room);
  return serverWriter.submit(log, content.value.length, {
    ...{ room, key: null, author, idempotencyKey, needsPrevious: true, scope: 'room' },
    dependsOn: (changed) => tableOfKey(changed) === table,
    decide(_, own) {
      const made = storedKeyOf(table, eventKeysOf(log.partition, own)(0));
      return { records: [noteOf({ ...own, room, author, key: made }, content)] };
    },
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
    dependsOn: (key, change) => runner.dependsOn(key, change),
    decide: (_, own) => runner.decide({ ...own, room, author, user: user ?? NOBODY }),
  });
}
