/** What hosts store. It is JSON with the tags of `json.ts`. */
import type { AnyEventObject, StateValue } from 'xstate';
import type { Address } from './address.ts';
import type { Same } from './json.ts';

/** An actor is the row with this key in its room, in the topic of states. */
export const STATE_KEY = 'state';
/** When a host has to load the actor without an event. So a host that takes over need not parse the values. */
export const DUE_HEADER = 'odradek.due';
/** The revision of a record that removes an actor. */
export const REVISION_HEADER = 'odradek.revision';

/** How many of its last steps an actor lists. */
export const RECENT_MAX = 8;

export interface SavedChild {
  readonly snapshot: unknown;
  readonly src: string;
  /** If it is not its key, because a later child has the same. */
  readonly id?: string | undefined;
}

/** A snapshot as XState's `getPersistedSnapshot` returns it. */
export interface SavedSnapshot {
  readonly status: 'active' | 'done';
  readonly value: StateValue;
  // oxlint-disable-next-line typescript/no-explicit-any -- it has the type of an earlier version of the machine
  readonly context: any;
  readonly children: Readonly<Record<string, SavedChild>>;
  readonly [other: string]: unknown;
}

/** The ids of the children that lead from the durable actor to one of its descendants. */
export type Path = readonly string[];

export interface StoredTimer {
  readonly id?: string | undefined;
  readonly from: Path;
  readonly to: Path | Address;
  readonly event: AnyEventObject;
  readonly dueMs: number;
  /** Another timer had the same id. As in XState, `cancel` no longer reaches this one. */
  readonly isShadowed?: true | undefined;
  /** Its step has failed, and it waits for a retry. */
  readonly isSetAside?: true | undefined;
}

/** A running child that is no machine: a promise, a callback or an observable. */
export interface StoredEffect {
  readonly path: Path;
  /** The step that has started it. */
  readonly step: number;
  /** Its path in that step, if it had another. */
  readonly firstPath?: Path | undefined;
  /** How often a promise was started, and how often it has rejected since it was last set aside. */
  readonly attempts?: number | undefined;
  readonly failures?: number | undefined;
  /** The message of the last rejection, and the time of the next attempt. */
  readonly error?: string | undefined;
  readonly retryMs?: number | undefined;
  /** The hosts that have started it, and have neither seen its end nor given it back. So it may have ended them. */
  readonly hosts?: readonly string[] | undefined;
  readonly isSetAside?: true | undefined;
}

/** Stands for the durable actor itself or a descendant, wherever a value refers to one. */
export interface StoredRef {
  readonly xstate$$type: 1;
  /** Its key among the children of its parent. */
  readonly id: string;
  /** The path of its parent, or null for the root. Without it, XState looks among the children of the context's owner. */
  readonly of?: Path | null;
  /** In place of `of`: a position in `MachineState.ended`. */
  readonly ended?: number;
}

/** An actor that is no child any more, but to which a value still refers. */
export interface EndedActor {
  readonly id: string;
  readonly src: string | undefined;
  /** If it has ended too, it comes earlier in the list. */
  readonly parent: StoredRef;
  readonly snapshot: unknown;
}

/** What the active states of one machine have started, apart from the timers that run. */
export interface Begun {
  readonly path: Path;
  /** The events of the `after`s that have no timer any more. */
  readonly passed?: readonly string[] | undefined;
  /** The ids of the `invoke`s, whether their children run or not. */
  readonly invoked?: readonly string[] | undefined;
}

export interface MachineState {
  readonly version: number;
  readonly snapshot: SavedSnapshot;
  /** The earliest first. */
  readonly timers?: readonly StoredTimer[] | undefined;
  readonly effects?: readonly StoredEffect[] | undefined;
  /** Only earlier releases leave it out. */
  readonly begun?: readonly Begun[] | undefined;
  readonly finishedMs?: number | undefined;
  readonly ended?: readonly EndedActor[] | undefined;
  /** Whether any value is a `StoredRef`. */
  readonly hasRefs?: true | undefined;
  readonly same?: readonly Same[] | undefined;
  /** The kind has a `view`. So a room server whose version of the kind has none shows nothing. */
  readonly isPrivate?: true | undefined;
}

/** An event in the topic of events. Its time tells it from one in a topic that was created again. */
export type WaitingEvent = readonly [offset: number, timestampMs: number, version: number];

/** Of an actor that a host could not run. */
export interface Waiting {
  readonly reason: string;
  /** The oldest first. */
  readonly events: readonly WaitingEvent[];
}

/** One of an actor's last steps. */
export interface RecentEvent {
  readonly type: string;
  readonly atMs: number;
  /** In the topic of events. Timers and the results of effects have none. */
  readonly offset?: number | undefined;
  readonly sender?: string | undefined;
  readonly isSetAside?: true | undefined;
}

/** The record of an actor. */
export interface StoredActor {
  /** Tells it from a removed actor with the same id. */
  readonly born: string;
  /** How many steps it has taken. */
  readonly step: number;
  /** Grows with every change of any actor in the partition. */
  readonly revision: number;
  /** Of the last event that it has taken, or that was set aside. */
  readonly offset: number;
  /** The oldest first. */
  readonly recent: readonly RecentEvent[];
  /** The offset of the last event that was set aside and is no longer in `recent`. So a page knows the fate of its own. */
  readonly setAside?: number | undefined;
  readonly waiting?: Waiting | undefined;
  /** As `step/taken-keys.ts` writes them. Replies and pages do not get them. */
  readonly keys?: string | undefined;
  /** Only for a page: why the server withholds the context. */
  readonly problem?: string | undefined;
  /** Null if no step has succeeded yet. */
  readonly state: MachineState | null;
}

export interface Failure {
  readonly name: string;
  readonly message: string;
  readonly stack?: string | undefined;
}

/** The answer to an event with `ASK_HEADER`. */
export interface Reply {
  readonly revision: number;
  readonly error?: Failure | undefined;
  /** The command `create` has found an actor. */
  readonly existed?: true | undefined;
  readonly actor: StoredActor | null;
}

/** A record of the topic of failures. Its key is the actor's room. */
export interface SetAside {
  /** An event can be sent again. Timers and effects run again after the command `retry`. */
  readonly cause: 'event' | 'timer' | 'effect';
  /** As JSON, unless it is too large or was no JSON. */
  readonly event?: string | undefined;
  readonly partition: number;
  readonly offset?: number | undefined;
  readonly sender?: string | undefined;
  readonly error: Failure;
}

/** Whether a timer or an effect was set aside. */
export const needsRetry = (state: MachineState | null): boolean =>
  [...(state?.timers ?? []), ...(state?.effects ?? [])].some(({ isSetAside }) => isSetAside);
