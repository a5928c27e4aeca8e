/** What the partitions of one kind share in a host. */
import type { Cluster, Producer } from '@odradek/client';
import type { Durable } from '../kind.ts';
import type { ActorTopics } from '../records/topics.ts';
import type { Inspect } from '../step/restore.ts';
import type { Lanes } from './lanes.ts';
import type { Targets } from './targets.ts';

/** The time of the actors. Tests move it ahead of the wall clock. */
export interface ActorTime {
  aheadMs: number;
}

/** Until this time on the monotonic clock, a partition that is stopped waits for its promises. */
export interface Grace {
  untilMs: number;
}

export interface KindContext {
  readonly cluster: Cluster;
  readonly kind: Durable;
  readonly topics: ActorTopics;
  readonly partitionCount: number;
  readonly time: ActorTime;
  readonly grace: Grace;
  readonly lanes: Lanes;
  readonly targets: Targets;
  /** For checkpoints of the index. */
  readonly producer: Producer;
  readonly inspect: Inspect | undefined;
  readonly idleMs: number;
  /** Since the host has started. */
  readonly counts: { steps: number; setAside: number };
  /** Of one partition. */
  memoryBytes(): number;
  report(error: unknown): void;
  onProgress(partition: number, eventOffset: number): void;
}
