/** The records of a kind's topic of events. Their key is the actor's room, and their value the event as JSON. */
import type { HeaderInput } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/utf8';
import { ACTOR_VERSION_HEADER, REMOVE_ACTOR, problemOfEvent } from '@odradek/rooms/records/actors';
import type { AnyEventObject } from 'xstate';
import type { Creation } from './address.ts';
import { parse } from './json.ts';

/** Asks for a record in the topic of replies. Its value is that record's key. */
export const ASK_HEADER = 'odradek.ask';
/** An actor takes only one of the events of a sender that have the same value in this header. */
export const KEY_HEADER = 'idempotency-key';
export const KEY_LENGTH_MAX = 255;
/** Of a snapshot, an event or a published record. It leaves room below the 1 MB that brokers allow by default. */
export const RECORD_BYTES_MAX = 512 * 1024;
/** How errors call `RECORD_BYTES_MAX`. */
export const RECORD_LIMIT_NAME = 'the fixed limit of actors';

/** Events for the host and not for the machine. Users of pages cannot send them. */
export const COMMANDS = {
  create: 'odradek.create',
  read: 'odradek.read',
  remove: REMOVE_ACTOR,
  retry: 'odradek.retry',
} as const;

/** The command `create`. Without an event, it fails if the actor exists. */
export interface Create extends Creation {
  readonly type: typeof COMMANDS.create;
  readonly event?: AnyEventObject;
}

export const withCreation = (event: AnyEventObject, { input }: Creation = {}): AnyEventObject =>
  input === undefined ? event : ({ type: COMMANDS.create, input, event } satisfies Create);

const COMMAND_TYPES: readonly string[] = /*@__PURE__*/ Object.values(COMMANDS);
/** Only such a text can have the fields by which XState recognises an actor in a context. */
const SUSPECT = /xstate\$\$type|sessionId|\\u/;

export const isCommand = ({ type }: AnyEventObject): boolean => COMMAND_TYPES.includes(type);

/** Throws TypeError. */
export function checkEvent(event: unknown): asserts event is AnyEventObject {
  const problem = problemOfEvent(event);
  if (problem !== undefined) throw new TypeError(problem);
}

/**
 * Returns the event as the machine sees it, or a command. Throws if it is neither.
 *
 * @param author - the verified user who has sent it. Such an event is plain JSON, as the room's rule has seen it: a tag
 * could forge a reference to another actor.
 */
export function readEvent(text: string, author: string | undefined): AnyEventObject {
  if (SUSPECT.test(text)) JSON.parse(text, refuseActors);
  const event = (author === undefined ? parse(text) : JSON.parse(text)) as AnyEventObject;
  if (author === undefined && event !== null && isCommand(event)) {
    if (event['event'] !== undefined) checkEvent(event['event']);
    return event;
  }
  checkEvent(event);
  return author === undefined ? event : { ...event, sender: author };
}

function refuseActors(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if ('xstate$$type' in value || ('sessionId' in value && 'send' in value && 'ref' in value))
    throw new TypeError('the event has an object that XState would take for an actor');
  return value;
}

/** For the record of an event. Version 1 needs none. */
export const headersOf = (version: number, key?: string): HeaderInput[] => [
  ...(version > 1 ? [{ key: ACTOR_VERSION_HEADER, value: utf8Encode(String(version)) }] : []),
  ...(key === undefined ? [] : [{ key: KEY_HEADER, value: utf8Encode(key) }]),
];
