/**
 * Describes a running state machine (XState actor) for DescribeActors, a request that Odradek adds to Kafka's protocol.
 * The broker keeps no list of its state machines. It finds the running ones when a client sends this request.
 */
import type { AnyActorRef } from 'xstate';

export interface LiveActor {
  /** Unique among the actors of the same state machine, for example "orders-0" or a group id. */
  readonly name: string;
  readonly actor: AnyActorRef;
}

/** The keys are the ids of the state machines, which are also the names of their pages in docs/machines. */
export type LiveActors = Readonly<Record<string, () => Iterable<LiveActor>>>;
