/**
 * Generates administrative load for the crash tests: creates and deletes topics, commits offsets, deletes records and
 * requests producer ids, one request at a time. It remembers which changes the broker has acknowledged, because these
 * must survive a crash. A request that was in flight during the crash may or may not have taken effect.
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import type { Randomness } from '@odradek/protocol/testing';
import { nameOf } from '../support/steps.ts';
import { api } from '../support/wire-api.ts';
import { ConnectionGone, type WireClient } from '../support/wire-client.ts';
import { GuaranteeViolation, type PartitionHistory } from './partition-history.ts';

const GROUPS = 6;
const COORDINATOR_LOAD_MS_MAX = 5_000;
export const COMMITTED_TOPIC = 'committed';
export const COMMITTED_PARTITIONS = 3;

interface Commit {
  acknowledged: number;
  sent: number;
}

interface CreatedTopic {
  /** Undefined until the broker has confirmed the creation. */
  topicId: string | undefined;
  /** 'requested': the outcome is unknown. */
  deletion: 'none' | 'requested' | 'acknowledged';
}

export class AdminLoad {
  readonly #randomness: Randomness;
  readonly #producerIds: Set<number>;
  readonly #deletable: PartitionHistory;
  readonly #commits = new Map<string, Commit>();
  readonly #topics = new Map<string, CreatedTopic>();
  #topicCount = 0;
  acknowledgedCommits = 0;

  constructor(options: {
    randomness: Randomness;
    producerIds: Set<number>;
    deletable: PartitionHistory;
  }) {
    this.#randomness = options.randomness;
    this.#producerIds = options.producerIds;
    this.#deletable = options.deletable;
  }

  get createdTopics(): number {
    return [...this.#topics.values()].filter((it) => it.topicId !== undefined).length;
  }

  /** Returns true even if the broker did not answer, because the topic may be deleted in this case, too. */
  wasDeletionRequested(topic: string): boolean {
    return (this.#topics.get(topic)?.deletion ?? 'none') !== 'none';
  }

  /** Works until the connection closes. */
  async run(client: WireClient): Promise<void> {
    try {
      // The first request creates the topic for offsets.
      await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['group-0'] });
      for (let turn = 0; !client.isClosed; turn++) {
        await this.#commit(client);
        if (turn % 8 === 3) await this.#create(client);
        if (turn % 8 === 5) await this.#takeProducerId(client);
        if (turn % 16 === 7) await this.#deleteTopic(client);
        if (turn % 16 === 11) await this.#deleteRecords(client);
        await new Promise((resolve) => setTimeout(resolve, this.#randomness.below(5)));
      }
    } catch (error) {
      if (!(error instanceof ConnectionGone)) throw error;
    }
  }

  /** Checks that everything that was acknowledged has happened. */
  async check(client: WireClient): Promise<void> {
    await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['group-0'] });
    await this.#checkTopics(client);
    for (let group = 0; group < GROUPS; group++) await this.#checkOffsets(client, group);
  }

  async #commit(client: WireClient): Promise<void> {
    const group = this.#randomness.below(GROUPS);
    const partitions = Array.from({ length: COMMITTED_PARTITIONS }, (_, partition) => {
      const key = `${group}/${partition}`;
      const commit = this.#commits.get(key) ?? { acknowledged: -1, sent: -1 };
      this.#commits.set(key, commit);
      commit.sent += 1;
      return {
        partitionIndex: partition,
        committedOffset: commit.sent,
        committedLeaderEpoch: -1,
        committedMetadata: `offset ${commit.sent}`,
      };
    });
    const { topics } = await client.request(api.offsetCommit, 8, {
      groupId: `group-${group}`,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name: COMMITTED_TOPIC, partitions }],
    });
    for (const { partitionIndex, errorCode } of topics[0]!.partitions) {
      if (errorCode !== ErrorCode.NONE) {
        if (isLoading(errorCode)) continue;
        throw new GuaranteeViolation(`commit of group-${group}: ${nameOf(errorCode)}`);
      }
      this.#commits.get(`${group}/${partitionIndex}`)!.acknowledged =
        partitions[partitionIndex]!.committedOffset;
      this.acknowledgedCommits += 1;
    }
  }

  async #checkOffsets(client: WireClient, group: number): Promise<void> {
    const end = performance.now() + COORDINATOR_LOAD_MS_MAX;
    for (;;) {
      const { groups } = await client.request(api.offsetFetch, 8, {
        groups: [
          {
            groupId: `group-${group}`,
            topics: [{ name: COMMITTED_TOPIC, partitionIndexes: [0, 1, 2] }],
          },
        ],
      });
      const found = groups[0]!;
      if (isLoading(found.errorCode) && performance.now() < end) {
        await new Promise((resolve) => setTimeout(resolve, 10));
        continue;
      }
      if (found.errorCode !== ErrorCode.NONE)
        throw new GuaranteeViolation(`offsets of group-${group}: ${nameOf(found.errorCode)}`);
      for (const { partitionIndex, committedOffset, metadata } of found.topics[0]!.partitions) {
        const { acknowledged, sent } = this.#commits.get(`${group}/${partitionIndex}`) ?? {
          acknowledged: -1,
          sent: -1,
        };
        const isRight = committedOffset >= acknowledged && committedOffset <= sent;
        if (!isRight || (committedOffset >= 0 && metadata !== `offset ${committedOffset}`)) {
          throw new GuaranteeViolation(
            `group-${group}, partition ${partitionIndex}: the committed offset is ${committedOffset} ("${metadata}"), but ${acknowledged} was acknowledged and ${sent} sent`,
          );
        }
      }
      return;
    }
  }

  async #create(client: WireClient): Promise<void> {
    const name = `new-${this.#topicCount++}`;
    const topic: CreatedTopic = { topicId: undefined, deletion: 'none' };
    this.#topics.set(name, topic);
    const { topics } = await client.request(api.createTopics, 7, {
      topics: [
        {
          name,
          numPartitions: 2,
          replicationFactor: 1,
          assignments: [],
          configs: [{ name: 'retention.ms', value: '12345678' }],
        },
      ],
      timeoutMs: 10_000,
      validateOnly: false,
    });
    const { errorCode, topicId } = topics[0]!;
    if (errorCode !== ErrorCode.NONE)
      throw new GuaranteeViolation(`creation of ${name}: ${nameOf(errorCode)}`);
    topic.topicId = topicId;
  }

  async #deleteTopic(client: WireClient): Promise<void> {
    const candidates = [...this.#topics].filter(
      ([, it]) => it.topicId !== undefined && it.deletion === 'none',
    );
    if (candidates.length < 4) return;
    const [name, topic] = this.#randomness.pick(candidates);
    topic.deletion = 'requested';
    const { responses } = await client.request(api.deleteTopics, 6, {
      topics: [{ name, topicId: ZERO_UUID }],
      timeoutMs: 10_000,
    });
    if (responses[0]!.errorCode !== ErrorCode.NONE)
      throw new GuaranteeViolation(`deletion of ${name}: ${nameOf(responses[0]!.errorCode)}`);
    topic.deletion = 'acknowledged';
  }

  async #deleteRecords(client: WireClient): Promise<void> {
    const history = this.#deletable;
    const offset = Math.max(history.deletionRequested, Math.floor((history.highWatermark * 3) / 4));
    history.deletionRequested = offset;
    const { topics } = await client.request(api.deleteRecords, 2, {
      topics: [
        { name: history.topic, partitions: [{ partitionIndex: history.partition, offset }] },
      ],
      timeoutMs: 10_000,
    });
    const { errorCode, lowWatermark } = topics[0]!.partitions[0]!;
    if (errorCode !== ErrorCode.NONE)
      throw new GuaranteeViolation(`deletion of records of ${history.name}: ${nameOf(errorCode)}`);
    history.deletedBelow = lowWatermark;
  }

  async #takeProducerId(client: WireClient): Promise<void> {
    const { errorCode, producerId } = await client.request(api.initProducerId, 4, {
      transactionalId: null,
      transactionTimeoutMs: 60_000,
      producerId: -1,
      producerEpoch: -1,
    });
    if (errorCode !== ErrorCode.NONE)
      throw new GuaranteeViolation(`no producer id: ${nameOf(errorCode)}`);
    if (this.#producerIds.has(producerId))
      throw new GuaranteeViolation(`producer id ${producerId} was assigned twice`);
    this.#producerIds.add(producerId);
  }

  async #checkTopics(client: WireClient): Promise<void> {
    const { topics } = await client.request(api.metadata, 12, {
      topics: null,
      allowAutoTopicCreation: false,
    });
    const existing = new Map(topics.map((it) => [it.name, it]));
    for (const [name, { topicId, deletion }] of this.#topics) {
      const found = existing.get(name);
      if (topicId === undefined || deletion === 'requested') continue;
      if (deletion === 'acknowledged') {
        if (found !== undefined)
          throw new GuaranteeViolation(`topic ${name} was deleted, but it exists`);
        continue;
      }
      if (found === undefined)
        throw new GuaranteeViolation(`topic ${name} was created, but it does not exist`);
      if (found.topicId !== topicId)
        throw new GuaranteeViolation(
          `topic ${name} has the id ${found.topicId}, but was created with ${topicId}`,
        );
      if (
        found.errorCode !== ErrorCode.NONE ||
        found.partitions.length !== 2 ||
        found.partitions.some((it) => it.errorCode !== ErrorCode.NONE)
      ) {
        throw new GuaranteeViolation(`topic ${name} is incomplete: ${JSON.stringify(found)}`);
      }
    }
  }
}

/** Errors of a coordinator that is still loading after a start. Any other error would mean that the group was lost. */
const isLoading = (errorCode: number): boolean =>
  errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ||
  errorCode === ErrorCode.NOT_COORDINATOR ||
  errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE;
