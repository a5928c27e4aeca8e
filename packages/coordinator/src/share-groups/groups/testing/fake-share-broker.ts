/**
 * A simulated broker for tests of share groups. It keeps two logs: one partition of __consumer_offsets, and the log of
 * its share coordinator. Tests can delay or refuse appends. After a simulated restart, the broker loads its state from
 * the two logs.
 */
import { silentLogger } from '@odradek/ports';
import { ErrorCode, Reader } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { Settled } from '../../../shards/append-queue.ts';
import type { TopicInfo } from '../../../groups/topic-source.ts';
import type { RecordBytes } from '../../../shards/record-bytes.ts';
import { ShareStateClient } from '../../state/state-client.ts';
import { FakeShareStateHost } from '../../state/testing/fake-share-state-host.ts';
import type { VirtualClock } from '../../../testing/virtual-clock.ts';
import type { ShareGroupRecord } from '../group-records.ts';
import type { HeartbeatReply, HeartbeatRequest } from '../messages.ts';
import { decodeShareGroupRecord, encodeShareGroupRecord } from '../record-codec.ts';
import type { ShareGroupConfig, ShareGroupServices } from '../services.ts';
import { ShareGroupActors } from '../share-group-actors.ts';
import { ShareGroupRequests } from '../share-group-requests.ts';
import { ShareGroups } from '../share-groups.ts';

const GROUP = 'workers';

export class FakeShareBroker {
  readonly states = new FakeShareStateHost();
  readonly clock: VirtualClock = this.states.clock;
  readonly config: ShareGroupConfig;
  readonly topics = new Map<string, TopicInfo>();
  readonly endOffsets = new Map<string, number>();
  /** Result of appends: committed at once, delayed, or refused with an error code. */
  appends: 'commit' | 'hold' | { readonly refuse: ErrorCode } = 'commit';
  groups!: ShareGroups;
  requests!: ShareGroupRequests;
  #log: RecordBytes[] = [];
  #held: (() => void)[] = [];
  #client!: ShareStateClient;

  constructor(config: Partial<ShareGroupConfig> = {}) {
    this.config = {
      sessionTimeoutMs: 45_000,
      heartbeatIntervalMs: 5_000,
      assignmentIntervalMs: 1_000,
      membersMax: 200,
      ...config,
    };
  }

  static async start(config: Partial<ShareGroupConfig> = {}): Promise<FakeShareBroker> {
    const broker = new FakeShareBroker(config);
    broker.setTopic('orders', 4);
    await broker.states.lead();
    broker.#load();
    return broker;
  }

  /** Creates the topic, or changes its partitions. */
  setTopic(name: string, partitionCount: number): void {
    const topicId =
      this.topics.get(name)?.topicId ?? (String(this.topics.size + 1).padStart(32, '0') as Uuid);
    this.topics.set(name, { topicId, partitionCount });
    this.states.topics.set(topicId, partitionCount);
  }

  deleteTopic(name: string): void {
    this.states.topics.delete(this.topics.get(name)!.topicId);
    this.topics.delete(name);
  }

  /** Another broker takes over, or this one restarts. Only the logs remain. */
  async restart(): Promise<void> {
    this.groups.close(ErrorCode.NOT_COORDINATOR);
    this.#client.close();
    this.#held = [];
    await this.states.restart();
    this.#load();
  }

  commitHeld(): void {
    for (const commit of this.#held.splice(0)) commit();
  }

  /** The keys and values of the log that are left after a compaction. */
  get compactedLog(): ReadonlyMap<string, Uint8Array> {
    const last = new Map<string, Uint8Array>();
    for (const { key, value } of this.#log) {
      if (value === null) last.delete(key.join());
      else last.set(key.join(), value);
    }
    return last;
  }

  #load(): void {
    this.#client = new ShareStateClient({
      clock: this.clock,
      coordinatorOf: async () => this.states.coordinator,
    });
    const services: ShareGroupServices = {
      clock: this.clock,
      logger: silentLogger,
      topics: { topic: (name) => this.topics.get(name) },
      states: this.#client,
      actors: new ShareGroupActors(this.clock),
      config: () => this.config,
      endOffsets: async (partitions) =>
        partitions.map(({ topic, partition }) => ({
          errorCode: ErrorCode.NONE,
          offset: this.endOffsets.get(`${topic}-${partition}`) ?? 0,
        })),
      append: (records, settled, concluded) => this.#append(records, settled, concluded),
      onIdle: () => {},
    };
    this.groups = new ShareGroups(services);
    for (const { key, value } of this.#log) {
      const reader = new Reader(key);
      this.groups.replay(decodeShareGroupRecord(reader.int16(), reader, value) as ShareGroupRecord);
    }
    this.groups.activate();
    this.requests = new ShareGroupRequests({
      groupsFor: () => ({ errorCode: ErrorCode.NONE, groups: this.groups }),
      refuseNewGroup: () => undefined,
    });
  }

  #append(records: readonly ShareGroupRecord[], settled: Settled, concluded: Settled): void {
    const conclude = (errorCode: ErrorCode): void => {
      concluded(errorCode);
      settled(errorCode);
    };
    if (typeof this.appends === 'object') {
      const { refuse } = this.appends;
      void Promise.resolve().then(() => conclude(refuse));
      return;
    }
    const bytes = records.map(encodeShareGroupRecord);
    this.#held.push(() => {
      this.#log.push(...bytes);
      conclude(ErrorCode.NONE);
    });
    if (this.appends === 'commit') void Promise.resolve().then(() => this.commitHeld());
  }
}

/** A member that behaves like a client: it stores its epoch and its partitions. */
export class TestShareMember {
  readonly memberId: string;
  epoch = 0;
  /** Undefined before the first response. */
  assigned: ReadonlyMap<Uuid, readonly number[]> | undefined;
  last: HeartbeatReply | undefined;
  topics: readonly string[];
  readonly #broker: FakeShareBroker;

  constructor(broker: FakeShareBroker, memberId: string, topics: readonly string[] = ['orders']) {
    this.#broker = broker;
    this.memberId = memberId;
    this.topics = topics;
  }

  /** Joins with all fields, and sends plain heartbeats afterwards. */
  async heartbeat(changed: Partial<HeartbeatRequest> = {}): Promise<ErrorCode> {
    const isJoining = this.epoch === 0;
    const request: HeartbeatRequest = {
      groupId: GROUP,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      rackId: null,
      subscribedTopicNames: isJoining ? [...this.topics] : null,
      ...changed,
    };
    const from = { apiVersion: 1, clientId: 'worker', clientHost: '/127.0.0.1' };
    const reply = await this.#broker.requests.heartbeat(request, from);
    this.last = reply;
    if (reply.errorCode === ErrorCode.NONE) {
      this.epoch = reply.memberEpoch;
      if (reply.assignment != null)
        this.assigned = new Map(
          reply.assignment.topicPartitions.map((it) => [it.topicId, it.partitions]),
        );
    }
    return reply.errorCode as ErrorCode;
  }

  leave(): Promise<ErrorCode> {
    return this.heartbeat({ memberEpoch: -1 });
  }

  /** The partitions of one topic. */
  partitions(topic = 'orders'): readonly number[] {
    return this.assigned?.get(this.#broker.topics.get(topic)!.topicId) ?? [];
  }
}
