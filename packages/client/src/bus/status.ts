/**
 * `Bus` is the client's main class, and `BusStatus` lets an application observe the state of its connection, producer
 * and consumers. `BusStatus` provides `subscribe` and `getSnapshot`, the two functions that React, Svelte and XState
 * expect from an external store.
 */
import { notify } from '@odradek/ports';
import type { Cluster } from '../cluster/cluster.ts';
import type { ClusterState } from '../cluster/cluster.machine.ts';
import type { MembershipActor } from '../consumer/group-membership.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import type { Producer } from '../producer/producer.ts';
import type { ProducerState } from '../producer/producer.machine.ts';

/** The status of a bus at one moment. */
export interface BusSnapshot {
  readonly connection: ClusterState;
  /** Why the last connection was lost, or why no broker could be reached; undefined after a connection was opened. */
  readonly lastError: string | undefined;
  readonly producer: ProducerState;
  readonly consumers: readonly ConsumerSnapshot[];
}

/** A consumer or a member of a queue at one moment. */
export interface ConsumerSnapshot {
  /** Undefined for a consumer without a group. */
  readonly group: string | undefined;
  /** The state of the group membership, such as 'joining' or 'stable'; 'assigned' without a group. */
  readonly state: string;
  /** Why the member last rebalanced, tried again or failed; undefined before that. */
  readonly reason: string | undefined;
  /** The partitions that the consumer reads. */
  readonly assignment: readonly TopicPartition[];
}

/** A consumer, or a member of a queue. */
interface GroupReader {
  readonly membership: MembershipActor | undefined;
  readonly assignment: readonly TopicPartition[];
}

/** Ends a subscription: call it, or its method `unsubscribe`. */
export type Unsubscribe = (() => void) & { readonly unsubscribe: () => void };

/** The status of a bus, as `bus.status`. `getSnapshot` returns it, and `subscribe` reports changes. */
export class BusStatus {
  readonly #cluster: Cluster;
  readonly #producer: Producer;
  readonly #consumers = new Map<GroupReader, string | undefined>();
  readonly #followed = new WeakSet<object>();
  readonly #listeners = new Set<(snapshot: BusSnapshot) => void>();
  #snapshot: BusSnapshot | undefined;

  constructor(cluster: Cluster, producer: Producer) {
    this.#cluster = cluster;
    this.#producer = producer;
    this.#follow(cluster.status);
    this.#follow(producer.status);
  }

  /** Returns the same object until something changes. */
  readonly getSnapshot = (): BusSnapshot => (this.#snapshot ??= this.#take());

  /** Calls `listener` with a new snapshot after each change. Returns a function that removes the listener. */
  readonly subscribe = (listener: (snapshot: BusSnapshot) => void): Unsubscribe => {
    this.#listeners.add(listener);
    const unsubscribe = (): void => {
      this.#listeners.delete(listener);
    };
    return Object.assign(unsubscribe, { unsubscribe });
  };

  /** The bus calls this for each of its consumers. */
  added(consumer: GroupReader, group: string | undefined): void {
    this.#consumers.set(consumer, group);
    this.#changed();
  }

  /** The bus calls this when a consumer is closed. */
  removed(consumer: GroupReader): void {
    if (this.#consumers.delete(consumer)) this.#changed();
  }

  #follow(status: { subscribe(listener: () => void): unknown }): void {
    status.subscribe(() => this.#changed());
  }

  #changed(): void {
    this.#snapshot = undefined;
    // A consumer gets another membership if its group does not have the new protocol.
    for (const { membership } of this.#consumers.keys())
      if (membership !== undefined && !this.#followed.has(membership)) {
        this.#followed.add(membership);
        this.#follow(membership);
      }
    if (this.#listeners.size === 0) return;
    notify(this.#listeners, this.#cluster.report, this.getSnapshot());
  }

  #take(): BusSnapshot {
    const { value, context } = this.#cluster.status.getSnapshot();
    return {
      connection: value,
      lastError: context.lastError,
      producer: this.#producer.status.getSnapshot().value,
      consumers: [...this.#consumers].map(([consumer, group]) => {
        const membership = consumer.membership?.getSnapshot();
        return {
          group,
          state: membership === undefined ? 'assigned' : nameOf(membership.value),
          reason: membership?.context.reason,
          assignment: consumer.assignment,
        };
      }),
    };
  }
}

/** The innermost state: "stable" of `{ member: 'stable' }`. */
function nameOf(value: string | Readonly<Record<string, unknown>>): string {
  if (typeof value === 'string') return value;
  const [inner] = Object.values(value);
  return nameOf(inner as string);
}
