/** The description of a kind of durable actors. Hosts, servers and pages share it. */
import type { Topic } from '@odradek/client';
import type { ActorKind, User } from '@odradek/rooms';
import type { AnyEventObject, AnyStateMachine, ContextFrom, EventFromLogic } from 'xstate';
import type { InputFrom, OutputFrom, StateValue } from 'xstate';
import type { DurableActor, HandleBus } from './handle/api.ts';
import type { Creation, DurableRef } from './records/address.ts';
import type { SavedSnapshot, StoredActor } from './records/stored-actor.ts';

/** How a host runs the promises with one name. */
export interface PromisePolicy {
  /**
   * How often the promise may reject before the machine gets the error.
   *
   * @defaultValue 1
   */
  readonly attempts?: number;
  /**
   * The pause before the second attempt. It doubles with each further one.
   *
   * @defaultValue 1000
   */
  readonly backoffMs?: number;
  /** @defaultValue 60000 */
  readonly backoffMaxMs?: number;
  /** Returns false for an error that the machine should get at once. */
  readonly isRetriable?: (error: unknown) => boolean;
  /** How many run at once in one host. The others wait in line. By default 10,000 for each partition of the kind. */
  readonly concurrency?: number;
  /**
   * The promise is set aside when so many hosts in a row have ended while it ran.
   *
   * @defaultValue 5
   */
  readonly crashesMax?: number;
  /**
   * When it has run for this long, the crashes before no longer count.
   *
   * @defaultValue 60000
   */
  readonly survivalMs?: number;
}

/** What `view` gets of an actor. */
export interface ViewedActor<Machine extends AnyStateMachine> {
  readonly id: string;
  readonly value: StateValue;
  readonly context: ContextFrom<Machine>;
  readonly output: OutputFrom<Machine> | undefined;
  /** As stored, with their inputs and results. */
  readonly children: SavedSnapshot['children'];
}

/** What a page gets besides the state's value. */
export interface ActorView {
  readonly context: object;
  readonly output?: unknown;
  /** By default the page gets only their ids and states. */
  readonly children?: SavedSnapshot['children'];
}

/** The options of `durable`. */
export interface DurableOptions<Machine extends AnyStateMachine> {
  /** The machine's input for a new actor. By default it is `{ id }`. A caller's input replaces it. */
  readonly input?: (id: string) => InputFrom<Machine>;
  /**
   * Raise it when stored snapshots no longer fit the machine, or the machine gets new events.
   *
   * @defaultValue 1
   */
  readonly version?: number;
  /** Turns a snapshot of an earlier version into one of this version, before the actor's next step. */
  readonly migrate?: (snapshot: SavedSnapshot, version: number) => SavedSnapshot;
  /** By the name in `setup`. `'*'` has the defaults for all promises. */
  readonly promises?: Readonly<Record<string, PromisePolicy>>;
  /** Chooses what a user's pages get, on the room server. With it, they also get no events but the user's own. */
  view?(actor: ViewedActor<Machine>, user: User): ActorView;
  /**
   * How long an actor remembers an idempotency key.
   *
   * @defaultValue 1 day
   */
  readonly keepKeysMs?: number;
  /** Removes an actor this long after it has reached a final state. By default it stays. */
  readonly removeAfterMs?: number;
  /**
   * The most hosts that can share the actors. It is fixed when the topics are created.
   *
   * @defaultValue 4
   */
  readonly partitions?: number;
  /**
   * How long events are kept, and so how long they can wait for a host. It is set when the topics are created.
   *
   * @defaultValue 30 days
   */
  readonly keepEventsMs?: number;
}

/** A kind of durable actors. `durable` creates it. */
export interface Durable<Machine extends AnyStateMachine = AnyStateMachine> {
  readonly name: string;
  readonly machine: Machine;
  readonly options: DurableOptions<Machine>;
  /** The events for the actors, and their stored states. The actor `42` of the kind `order` is the room `order/42`. */
  readonly topics: {
    readonly events: Topic<string, AnyEventObject>;
    readonly state: Topic<string, StoredActor | null>;
  };
  /**
   * Returns the handle of an actor, and the same one while it is in use. The first event creates the actor.
   *
   * @throws RangeError when the id is invalid
   */
  get(bus: HandleBus, id: string): DurableActor<Machine>;
  /** The target for XState's `sendTo` in another durable actor. */
  ref(id: string, creation?: Creation<InputFrom<Machine>>): DurableRef<EventFromLogic<Machine>>;
  /** For room servers. */
  readonly forPage: ActorKind['forPage'];
}
