/** Declares the services that the group coordinator provides to each of its share groups. */
import type { Clock, Logger } from '@odradek/ports';
import type { ErrorCode } from '@odradek/protocol';
import type { Settled } from '../../shards/append-queue.ts';
import type { TopicSource } from '../../groups/topic-source.ts';
import type { SharePartitionKey } from '../partitions/persister.ts';
import type { ShareStateSummary } from '../state/state-client.ts';
import type { ShareGroupRecord } from './group-records.ts';
import type { ShareGroupActors } from './share-group-actors.ts';
import type { ShareGroupState } from './share-group-state.ts';

/** The settings of one group, and of all groups. */
export interface ShareGroupConfig {
  /** share.session.timeout.ms */
  readonly sessionTimeoutMs: number;
  /** share.heartbeat.interval.ms */
  readonly heartbeatIntervalMs: number;
  /** share.assignment.interval.ms */
  readonly assignmentIntervalMs: number;
  /** group.share.max.size */
  readonly membersMax: number;
}

/** The states of share partitions at the share coordinator. The methods do not reject. */
export interface ShareStates {
  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<ErrorCode>;
  delete(key: SharePartitionKey): Promise<ErrorCode>;
  summary(key: SharePartitionKey): Promise<ShareStateSummary>;
}

export interface NamedPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface EndOffset {
  readonly errorCode: ErrorCode;
  readonly offset: number;
}

/** What the broker provides for share groups. */
export type ShareGroupHost = Pick<ShareGroupServices, 'states' | 'config' | 'endOffsets'>;

export interface ShareGroupServices {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly topics: TopicSource;
  readonly states: ShareStates;
  readonly actors: ShareGroupActors;
  /** The high watermark of each partition, wherever its leader is. Never rejects. */
  endOffsets(partitions: readonly NamedPartition[]): Promise<readonly EndOffset[]>;
  /** Read again for each use, so it may change at any time. */
  config(groupId: string): ShareGroupConfig;
  /** All changes of the group are committed or undone. */
  onIdle(group: { readonly state: ShareGroupState }): void;
  /** `concluded` is called once with the final outcome. `settled` may be called earlier, after a timeout. */
  append(records: readonly ShareGroupRecord[], settled: Settled, concluded: Settled): void;
}
