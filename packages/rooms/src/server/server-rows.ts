/** The app's server code reads rows, changes their fields, adds an event to a table, or calls a mutation. */
import { lifted } from '@odradek/client/versions';
import type { AnyTopic } from '../app/rules.ts';
import { storingTopicOf } from '../app/tables.ts';
import type { Mutation } from '../mutations/api.ts';
import { callOf, type Call } from '../mutations/call.ts';
import { splitName, storedKeyOf, tableOfKey } from '../queries/tables.ts';
import { problemOfKey } from '../records/keys.ts';
import { decodeRecords } from '../wire/records.ts';
import type { MutateOptions, ServerMessage, ServerRecord, ServerWriteOptions } from './api.ts';
import type { Services } from './services.ts';
import { admitMessage, encodeUpdate } from './admission/app-writes.ts';
import type { Written } from './log/writes/server-writer.ts';
import { shapeOf } from './calls/same-topic.ts';
import type { RoomOwner } from './room-owner.ts';

export interface Place {
  readonly services: Services;
  readonly owner: RoomOwner;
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
  { owner, room, topic, ready }: Place,
  key: string,
): Promise<ServerRecord<V> | undefined> {
  const storedKey = checkedKey(topic, key);
  await ready;
  const row = await owner.get({ room, topic: storingTopicOf(topic).name, key: storedKey });
  if (row === undefined) return undefined;
  const { offset, timestampMs, author } = row;
  const value = (await topic.value.decode(lifted(topic, row).value!)) as V;
  return { offset, timestampMs, author, key, value };
}

export async function updateRow(
  { services, owner, room, topic, ready }: Place,
  given: string,
  fields: unknown,
  { author = null, idempotencyKey }: ServerWriteOptions & { readonly author?: string | null },
): Promise<Written> {
  const { serverWriter } = services;
  const key = checkedKey(topic, given);
  const { name } = storingTopicOf(topic);
  checkAuthor(author);
  const encoded = encodeUpdate(topic, room, key, fields);
  const update = await serverWriter.inOrder(`${name}|${room}`, encoded);
  await ready;
  return owner.write({
    ...{ room, key, author, idempotencyKey, topic: topic.name, shape: shapeOf(topic) },
    bytes: update.value!.length,
    change: { type: 'update', update },
  });
}

export async function appendEvent(
  { services, owner, room, topic, ready }: Place,
  message: ServerMessage<unknown>,
): Promise<Written> {
  const { serverWriter } = services;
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
  return owner.write({
    ...{ room, key: null, author, idempotencyKey, topic: topic.name },
    bytes: content.value.length,
    change: { type: 'event of table', content },
  });
}

export async function callMutation(
  { services, owner, room, topic, ready }: Place,
  mutation: Mutation,
  args: unknown,
  { user, idempotencyKey }: MutateOptions,
): Promise<Written> {
  const { serverWriter } = services;
  if (user !== undefined && (typeof user?.id !== 'string' || user.id === ''))
    throw new TypeError('`user` must be a user with an `id`, as `authenticate` returns it');
  const { body } = await serverWriter.inOrder(`${topic.name}|${room}`, mutation.encode(args));
  const call: Call = callOf(decodeRecords(body)[0]!)!;
  await ready;
  const author = user?.id ?? null;
  const unlisted = services.app.mutations?.has(mutation.name) ? undefined : mutation;
  return owner.write({
    ...{ room, key: null, author, idempotencyKey, topic: topic.name, shape: shapeOf(topic) },
    bytes: body.length,
    change: { type: 'mutation', call, user, unlisted },
  });
}
