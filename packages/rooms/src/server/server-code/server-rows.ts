/** The app's server code publishes a record, reads a row, changes its fields, or calls a mutation. */
import { lifted } from '@odradek/client/versions';
import type { AnyTopic, User } from '../../app/rules.ts';
import { decodeOwnValue } from '../../records/own-value.ts';
import { storingTopicOf } from '../../app/tables.ts';
import type { Mutation } from '../../mutations/api.ts';
import { callOf, type Call } from '../../mutations/call.ts';
import { splitName, storedKeyOf, tableOfKey } from '../../queries/tables.ts';
import { problemOfKey } from '../../records/keys.ts';
import { decodeRecords } from '../../wire/records.ts';
import type { MutateOptions, ServerMessage, ServerRecord, ServerWriteOptions } from '../api.ts';
import type { Services } from '../services.ts';
import { admitMessage, encodeUpdate } from '../admission/app-writes.ts';
import type { Written } from '../log/writes/server-writer.ts';
import type { CallOrder } from './call-order.ts';
import { shapeOf } from '../peers/calls/same-topic.ts';
import type { RoomOwner } from './room-owner.ts';

/** What all rooms of a server share. */
export interface RoomParts {
  readonly services: Services;
  readonly owner: RoomOwner;
  readonly order: CallOrder;
  readonly ready: Promise<void>;
}

export interface Place extends RoomParts {
  readonly room: string;
  /** It may be a table. */
  readonly topic: AnyTopic;
}

export function checkUser(user: User | undefined): void {
  if (typeof user?.id !== 'string' || user.id === '')
    throw new TypeError('`user` must be a user with an `id`, as `authenticate` returns it');
}

function checkAuthor(author: unknown): void {
  if (author !== null && typeof author !== 'string')
    throw new RangeError('`author` must be the id of a user');
}

function storedKeyIn({ name, keep }: AnyTopic, key: string | null): string | null {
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
  const value = (await decodeOwnValue(topic.value, lifted(topic, row).value!)) as V;
  return { offset, timestampMs, author, key, value };
}

export function publishRecord(
  { services, owner, order, room, topic }: Place,
  message: ServerMessage<unknown>,
): Promise<Written> {
  const { name } = storingTopicOf(topic);
  const { author = null, idempotencyKey } = message;
  const key = storedKeyIn(topic, message.key ?? null);
  checkAuthor(author);
  return order.run(name, room, admitMessage(services, topic, room, key, message), (content) =>
    owner.write({
      room,
      topic: name,
      key,
      author,
      idempotencyKey,
      bytes: content.value?.length ?? 0,
      change: { type: 'record', content },
    }),
  );
}

export function updateRow(
  { owner, order, room, topic }: Place,
  given: string,
  fields: unknown,
  { author = null, idempotencyKey }: ServerWriteOptions & { readonly author?: string | null },
): Promise<Written> {
  const key = checkedKey(topic, given);
  const { name } = storingTopicOf(topic);
  checkAuthor(author);
  return order.run(name, room, encodeUpdate(topic, room, key, fields), (update) =>
    owner.write({
      room,
      topic: topic.name,
      shape: shapeOf(topic),
      key,
      author,
      idempotencyKey,
      bytes: update.value!.length,
      change: { type: 'update', update },
    }),
  );
}

export function appendEvent(
  { services, owner, order, room, topic }: Place,
  message: ServerMessage<unknown>,
): Promise<Written> {
  const { key = null, author = null, idempotencyKey } = message;
  if (key !== null)
    throw new RangeError(`${topic.name} makes the keys of its events: leave out \`key\``);
  checkAuthor(author);
  const [name, table] = splitName(topic.name);
  const admitted = admitMessage(services, topic, room, storedKeyOf(table, '0'), message);
  return order.run(name, room, admitted, (content) =>
    owner.write({
      ...{ room, key: null, author, idempotencyKey, topic: topic.name },
      bytes: content.value!.length,
      change: { type: 'event of table', content },
    }),
  );
}

export function callMutation(
  { services, owner, order, room, topic }: Place,
  mutation: Mutation,
  args: unknown,
  { user, idempotencyKey }: MutateOptions,
): Promise<Written> {
  if (user !== undefined) checkUser(user);
  const author = user?.id ?? null;
  const unlisted = services.app.mutations?.has(mutation.name) ? undefined : mutation;
  return order.run(topic.name, room, mutation.encode(args), ({ body }) => {
    const call: Call = callOf(decodeRecords(body)[0]!)!;
    return owner.write({
      ...{ room, key: null, author, idempotencyKey, topic: topic.name, shape: shapeOf(topic) },
      bytes: body.length,
      change: { type: 'mutation', call, user, unlisted },
    });
  });
}
