/** What room servers and the hosts of durable actors agree on. */
import { utf8Decode } from '@odradek/protocol/utf8';

/** The names of the actors' topics begin with this. */
export const ACTOR_TOPICS = 'odradek.actors.';
/** Asks a host to remove an actor. */
export const REMOVE_ACTOR = 'odradek.remove';
/**
 * Makes a record among the events a host's note that the actor was removed. Its value is an offset: no event up to there
 * still waits for a step.
 */
export const REMOVED_HEADER = 'odradek.removed';

/** The version of the kind that the sender of an event has. A host with an older one lets the event wait. */
export const ACTOR_VERSION_HEADER = 'actor-version';

const TYPE_LENGTH_MAX = 200;

/** Undefined for an event that an app may send. With one of XState's own types, it could pose as a timer or a result. */
export function problemOfEvent(event: unknown): string | undefined {
  const type = (event as { readonly type?: unknown } | null | undefined)?.type;
  if (typeof type !== 'string' || type.length > TYPE_LENGTH_MAX)
    return `an event must be an object with a \`type\` of up to ${TYPE_LENGTH_MAX} characters`;
  if (type === '*' || type.startsWith('xstate.') || type.startsWith('odradek.'))
    return `the type ${JSON.stringify(type)} is reserved`;
  return undefined;
}

/** Anything but a number from 1 on counts as 1. */
export function versionInHeader(value: Uint8Array | null): number {
  const version = value === null ? 1 : Number(utf8Decode(value));
  return Number.isSafeInteger(version) && version > 1 ? version : 1;
}

/** A record of an actor's events or states. */
export interface ActorRecord {
  readonly room: string;
  readonly author: string | null;
  readonly value: Uint8Array;
}

/** What a page gets of it. Without a value, it learns only that there is a record. */
export interface ShownRecord {
  readonly value?: Uint8Array;
  /** For the server's log. */
  readonly error?: unknown;
}
