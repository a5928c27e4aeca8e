/** What servers and pages do with a durable actor. */
import type { Bus } from '@odradek/client';
import type { AbortSignalLike } from '@odradek/ports';
import type { RoomClient } from '@odradek/rooms/client';
import type { ActorRef, AnyStateMachine, EventFromLogic, InputFrom, SnapshotFrom } from 'xstate';
import type { Creation } from '../records/address.ts';
import type { RecentEvent } from '../records/stored-actor.ts';

/** A bus that speaks Kafka's protocol. */
export type ClusterBus = Pick<Bus, 'cluster' | 'admin' | 'producer' | 'newConsumer'>;

/** A bus with a room server, whose rules then apply. */
export type RoomsBus = Pick<RoomClient, 'room' | 'onRefused'>;

/** The results of `connect` and `openBus` fit. */
export type HandleBus = ClusterBus | RoomsBus;

/** The options of `send` and `ask`. A page cannot give an `input`. */
export interface SendOptions<Input = unknown> extends Creation<Input> {
  /** Up to 255 characters. The actor takes no event whose key it has had a step for, within `keepKeysMs`. */
  readonly idempotencyKey?: string | undefined;
}

/** The options of calls that wait for a host. */
export interface AskOptions {
  /**
   * After this time the call rejects with `OutcomeUnknown`. An event that was written still gets its step.
   *
   * @defaultValue 30000
   */
  readonly timeoutMs?: number;
  /** Ends the wait with `ClientClosed`. */
  readonly signal?: AbortSignalLike;
}

/** What a handle knows besides the snapshot. It stays the same object until something changes. */
export interface ActorStatus {
  /** False until the handle has heard of the actor. Until then the snapshot is the machine's initial one. */
  readonly isReady: boolean;
  /** False for an id that has had no event, or was removed. */
  readonly exists: boolean;
  /** How many of this client's events the snapshot only predicts. */
  readonly pending: number;
  /** The actor waits for a host that can run it. */
  readonly isWaiting: boolean;
  /** The last steps, the oldest first. */
  readonly recent: readonly RecentEvent[];
  /** Why the snapshot cannot be kept up to date. */
  readonly error: Error | undefined;
}

/** A handle on a durable actor, wherever that runs. It uses the network only while it has subscribers or calls. */
export interface DurableActor<Machine extends AnyStateMachine = AnyStateMachine> extends ActorRef<
  SnapshotFrom<Machine>,
  EventFromLogic<Machine>
> {
  /**
   * Resolves when the event is stored. It gets exactly one step, in the order of the calls, now or when there is a host.
   * You need not await it: a failure also goes to the bus's `onError`.
   */
  readonly send: (
    event: EventFromLogic<Machine>,
    options?: SendOptions<InputFrom<Machine>>,
  ) => Promise<void>;
  /**
   * Sends an event, and resolves with the snapshot when its step is stored.
   *
   * @throws EventSetAside when the step has failed
   */
  ask(
    event: EventFromLogic<Machine>,
    options?: AskOptions & SendOptions<InputFrom<Machine>>,
  ): Promise<SnapshotFrom<Machine>>;
  /**
   * Starts the actor with an input, and resolves with its first snapshot when that is stored. Not for pages.
   *
   * @throws ActorExists when the id has an actor, unless a call with the same idempotency key has created it
   */
  create(
    input: InputFrom<Machine>,
    options?: AskOptions & Pick<SendOptions, 'idempotencyKey'>,
  ): Promise<SnapshotFrom<Machine>>;
  /** Resolves with the stored snapshot. It creates no actor. */
  load(options?: AskOptions): Promise<SnapshotFrom<Machine>>;
  /** Subscribers are also called when only the status changes. */
  readonly getStatus: () => ActorStatus;
  /** Deletes the actor with its timers, and aborts its promises. A later event creates a new one. Not for pages. */
  remove(options?: AskOptions): Promise<void>;
  /** Runs the timers and the promises again whose steps were set aside. Not for pages. */
  retry(options?: AskOptions): Promise<void>;
}
