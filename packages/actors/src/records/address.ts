/** How actors are named, and how one refers to another. */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { problemOfRoom } from '@odradek/rooms/records/keys';
import type { ActorRef, AnyEventObject, EventObject, Snapshot } from 'xstate';

/** Names a durable actor. */
export interface Address {
  readonly kind: string;
  readonly id: string;
}

/** A target for XState's `sendTo` in a durable actor. It can be kept in the context, and passed in events. */
export type DurableRef<Event extends EventObject = AnyEventObject> = Address &
  ActorRef<Snapshot<unknown>, Event>;

/** For an event that may be an actor's first. */
export interface Creation<Input = unknown> {
  /** The machine's input if the actor does not exist yet. Otherwise it is ignored. */
  readonly input?: Input;
}

export const CREATION_OPTIONS: OptionTable<Creation> = { input: 'any' };

const KIND = /^[A-Za-z][A-Za-z0-9-]{0,63}$/;

export function checkKind(kind: string): void {
  if (typeof kind !== 'string' || !KIND.test(kind))
    throw new RangeError(
      `${JSON.stringify(kind)} cannot name actors: use up to 64 letters, digits and hyphens, with a letter first`,
    );
}

export const roomOf = ({ kind, id }: Address): string => `${kind}/${id}`;

export function checkId(kind: string, id: string): void {
  const problem =
    typeof id === 'string' && id !== '' ? problemOfRoom(roomOf({ kind, id })) : 'it must be a text';
  if (problem !== undefined)
    throw new RangeError(`${JSON.stringify(id)} cannot be the id of ${kind}: ${problem}`);
}

/** The host takes over what a step sends to it. So its own methods are reached only by mistake. */
export class Reference implements Address {
  readonly kind: string;
  readonly id: string;
  readonly #creation: Creation | undefined;
  readonly #version: number | undefined;

  constructor(kind: string, id: string, creation?: Creation, version?: number) {
    checkKind(kind);
    checkId(kind, id);
    this.kind = kind;
    this.id = id;
    this.#creation = creation?.input === undefined ? undefined : { input: creation.input };
    this.#version = version;
  }

  get creation(): Creation | undefined {
    return this.#creation;
  }

  /** Of the kind that has made it. It is not stored. */
  get version(): number | undefined {
    return this.#version;
  }

  send(): never {
    throw new TypeError(
      `only \`sendTo\` in a durable actor can send to the reference ${roomOf(this)}: elsewhere use \`get(bus, id)\``,
    );
  }

  _send(): never {
    return this.send();
  }
}

/**
 * Returns the target for `sendTo` by the name of a kind, for machines that cannot import each other.
 *
 * @throws RangeError when the kind or the id is invalid
 */
export const durableRef = <Event extends EventObject = AnyEventObject>(
  kind: string,
  id: string,
  creation?: Creation,
): DurableRef<Event> => {
  checkOptions('durableRef', creation, CREATION_OPTIONS);
  return new Reference(kind, id, creation) as unknown as DurableRef<Event>;
};
