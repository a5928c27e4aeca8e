/** The asynchronous methods of a `ServerRoom`, and where each has its topic and its key. */
import { problemOfRoom } from '../../records/keys.ts';
import { errorOfCall, type CallPlace } from './call-errors.ts';
import type { ServerRoom } from './room-api.ts';

export type RoomMethod = Exclude<keyof ServerRoom, 'name' | 'members'>;

const fieldOf = (value: unknown, name: string): unknown =>
  (value as Record<string, unknown> | null | undefined)?.[name];

/** A topic is given by its description or by its name. */
export const nameOfTopic = (topic: unknown): unknown =>
  typeof topic === 'string' ? topic : fieldOf(topic, 'name');

type Locate = (first: unknown, second: unknown) => Pick<CallPlace, 'topic' | 'key'>;

const inTopic: Locate = (topic) => ({ topic: nameOfTopic(topic) });
const atKey: Locate = (topic, key) => ({ topic: nameOfTopic(topic), key });
const atKeyOfOptions: Locate = (topic, options) => atKey(topic, fieldOf(options, 'key'));

const LOCATE: Readonly<Record<RoomMethod, Locate>> = {
  publish: atKeyOfOptions,
  get: atKey,
  update: atKey,
  mutate: (mutation) => inTopic(fieldOf(mutation, 'table') ?? fieldOf(mutation, 'topic'), null),
  read: inTopic,
  query: atKeyOfOptions,
  count: atKeyOfOptions,
  totals: atKeyOfOptions,
  preload: (topic, options) => atKeyOfOptions(topic, fieldOf(options, 'query')),
  edit: inTopic,
  remove: inTopic,
  erase: inTopic,
  attach: () => ({}),
  readFile: () => ({}),
  delete: () => ({}),
};

export const ROOM_METHODS = Object.keys(LOCATE) as readonly RoomMethod[];

export function placeOfCall(method: RoomMethod, room: string, args: readonly unknown[]): CallPlace {
  const { topic, key } = LOCATE[method](args[0], args[1]);
  return { method, room, topic, key };
}

export function checkRoomName(name: unknown): void {
  const problem =
    typeof name === 'string' ? problemOfRoom(name) : 'the name of a room must be a string';
  if (problem !== undefined)
    throw errorOfCall(new RangeError(problem), { method: 'room', room: name });
}
