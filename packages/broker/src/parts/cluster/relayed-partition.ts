/**
 * Lets this broker act as a proxy for a partition leader that clients cannot reach, such as a leader in a browser tab
 * (relay.ts). Clients send their fetch requests to this broker, which gets the records from the leader. While a client
 * waits for new records, this broker keeps polling the leader.
 */
import { ErrorCode, offset, producerId, type NodeId, type Uuid } from '@odradek/protocol';
import {
  unavailableRead,
  type PartitionRead,
  type ReadRequest,
  type ReadWatcher,
} from '@odradek/replication';
import type { FetchTarget } from '../../fetch/fetch-session.ts';
import type { ReadablePartition } from '../../fetch/gather.ts';
import type { Peers } from './peers/peers.ts';
import { REPLICA_FETCH } from './replication.ts';
import { PeerError } from '../../membership/peer-requests.ts';

const ANSWER_GRACE_MS = 5_000;
/**
 * How long the leader waits for new records before it responds. The request is repeated as long as the client waits.
 */
const WATCH_MS = 500;

export interface RelayedPartitionOptions {
  readonly peers: Pick<Peers, 'ask'>;
  readonly leader: NodeId;
  readonly topic: string;
  readonly topicId: Uuid;
  /** The client's request for this partition. */
  readonly target: FetchTarget;
}

type Asked = Pick<ReadRequest, 'currentLeaderEpoch' | 'lastFetchedEpoch' | 'isolation'> & {
  readonly maxBytes: number;
  readonly minBytes: number;
  readonly maxWaitMs: number;
};

export class RelayedPartition implements ReadablePartition {
  readonly topic: string;
  readonly partition: number;
  readonly #options: RelayedPartitionOptions;
  #watcher: ReadWatcher | undefined;

  constructor(options: RelayedPartitionOptions) {
    this.#options = options;
    this.topic = options.topic;
    this.partition = options.target.partition;
  }

  async read(request: ReadRequest): Promise<PartitionRead> {
    const read = await this.#fetch({ ...request, minBytes: 0, maxWaitMs: 0 });
    // The leader always returns at least one batch, but here another partition may already have returned one.
    const isTooMuch = !request.atLeastOneBatch && read.sizeBytes > request.maxBytes;
    return isTooMuch ? { ...read, records: [], sizeBytes: 0, isCut: true } : read;
  }

  watch(watcher: ReadWatcher): void {
    this.#watcher = watcher;
    void this.#notifyOfRecords(watcher);
  }

  unwatch(watcher: ReadWatcher): void {
    if (this.#watcher === watcher) this.#watcher = undefined;
  }

  /** Only followers are throttled, and no follower reads a relayed partition. */
  isInSync(): boolean {
    return true;
  }

  preferredReadReplica(): undefined {
    return undefined;
  }

  async #notifyOfRecords(watcher: ReadWatcher): Promise<void> {
    const { currentLeaderEpoch, lastFetchedEpoch, maxBytes } = this.#options.target;
    const asked = { currentLeaderEpoch, lastFetchedEpoch, maxBytes, maxWaitMs: WATCH_MS };
    for (let knownBytes = 0; this.#watcher === watcher;) {
      const read = await this.#fetch({
        ...asked,
        isolation: 'readUncommitted',
        minBytes: knownBytes + 1,
      });
      if (this.#watcher !== watcher) return;
      if (read.errorCode !== ErrorCode.NONE) return watcher();
      if (read.sizeBytes > knownBytes) watcher();
      knownBytes = read.sizeBytes;
    }
  }

  async #fetch(asked: Asked): Promise<PartitionRead> {
    const { peers, leader, topicId, target } = this.#options;
    const { currentLeaderEpoch, lastFetchedEpoch, maxBytes, minBytes, maxWaitMs } = asked;
    const partition = {
      partition: target.partition,
      fetchOffset: target.fetchOffset,
      currentLeaderEpoch,
      lastFetchedEpoch,
      partitionMaxBytes: maxBytes,
    };
    try {
      const { errorCode, responses } = await peers.ask(
        leader,
        REPLICA_FETCH,
        {
          maxWaitMs,
          minBytes,
          maxBytes,
          isolationLevel: asked.isolation === 'readCommitted' ? 1 : 0,
          topics: [{ topicId, partitions: [partition] }],
          forgottenTopicsData: [],
        },
        maxWaitMs + ANSWER_GRACE_MS,
      );
      const read = responses[0]?.partitions[0];
      if (read === undefined) return unavailableRead(errorCode);
      const { records, divergingEpoch } = read;
      return {
        errorCode: read.errorCode,
        highWatermark: read.highWatermark,
        lastStableOffset: read.lastStableOffset,
        logStartOffset: read.logStartOffset,
        records: records === null ? [] : [records],
        sizeBytes: records?.byteLength ?? 0,
        isCut: false,
        abortedTransactions:
          read.abortedTransactions &&
          read.abortedTransactions.map((it) => ({
            producerId: producerId(it.producerId),
            firstOffset: offset(it.firstOffset),
          })),
        ...(divergingEpoch.epoch >= 0 && { divergingEpoch }),
      };
    } catch (error) {
      if (!(error instanceof PeerError)) throw error;
      return unavailableRead(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    }
  }
}
