/**
 * An outbox stores records locally until a remote cluster, called the upstream, has accepted them. This module sends
 * the outbox's requests to the upstream. Retrying failed requests is left to `OutboxSender`.
 */
import {
  ErrorCode,
  describeQuorumRequest,
  describeQuorumResponse,
  errorName,
} from '@odradek/protocol';
import type { MetadataResponse } from '@odradek/protocol';
import {
  CLIENT_SOFTWARE,
  api,
  apiVersionsApi,
  initProducerIdApi,
  produceApi,
} from '../cluster/api.ts';
import type { TopicSettings } from '../bus/topic-settings.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { noteSettings } from '../cluster/described-topics.ts';
import { BrokerError, UnsupportedApi, asError, check, isRetriable } from '../errors/errors.ts';
import type { Identity } from '../producer/producer.machine.ts';
import { pause } from '../errors/retry.ts';
import { UploadPace } from './upload-pace.ts';

export interface TopicSeen {
  readonly errorCode: number;
  readonly topicId: string;
  readonly partitionCount: number;
}

export interface Survey {
  readonly clusterId: string | null;
  readonly topics: ReadonlyMap<string, TopicSeen>;
}

/** The result of one attempt to send a batch. */
export type Outcome =
  | { readonly is: 'sent'; readonly baseOffset: number }
  /** The server will never accept the batch. */
  | { readonly is: 'refused'; readonly errorName: string; readonly reason: string }
  | { readonly is: 'tooLarge'; readonly error: BrokerError }
  /** The server does not know the producer id, or has not received earlier sequence numbers. */
  | { readonly is: 'unknownProducer'; readonly error: BrokerError }
  /** The topic does not exist (any more). */
  | { readonly is: 'noTopic'; readonly error: BrokerError }
  /** The batch must be sent again later. `isUncertain`: the server may have it. */
  | { readonly is: 'failed'; readonly error: Error; readonly isUncertain: boolean };

export interface OutgoingBatch extends TopicPartition {
  readonly bytes: Uint8Array;
}

/** Apache Kafka reports these errors while it creates a topic. */
const APPEARING: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.LEADER_NOT_AVAILABLE,
]);
/** A topic usually takes less time. After that, the sender pauses before it tries again. */
const CREATION_PAUSES_MS = [20, 40, 80, 160];
/** The bit of the operation Read among a topic's authorized operations. */
const READ = 1 << 3;
/** How long the server may wait for its replicas, once it has the whole request. */
const PRODUCE_TIMEOUT_MS = 30_000;
const UNKNOWN_PRODUCER: ReadonlySet<number> = new Set([
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.UNKNOWN_PRODUCER_ID,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.PRODUCER_FENCED,
]);
/** After these errors the leader may have the batch, as after a lost connection. */
const UNCERTAIN: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_SERVER_ERROR,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);
const TOO_LARGE: ReadonlySet<number> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
]);

/** Not the one in admin-api.ts, which would add all admin requests to a page. */
const quorumApi = /*@__PURE__*/ api(describeQuorumRequest, describeQuorumResponse);

export class Upstream {
  readonly pace = new UploadPace();
  readonly #cluster: Cluster;
  readonly #writeOnly = new Set<string>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Whether the last survey has said that the user may not read the topic. */
  isWriteOnly(topic: string): boolean {
    return this.#writeOnly.has(topic);
  }

  /** With `mayCreate`, `survey` creates the topic with these settings. */
  noteSettings(topic: string, settings: TopicSettings): void {
    noteSettings(this.#cluster, { ...settings, name: topic });
  }

  /**
   * Unlike the other methods, this one retries: it repeats its metadata request for a moment while a topic is being
   * created.
   */
  async survey(topics: readonly string[], mayCreate: boolean): Promise<Survey> {
    const ask = (): Promise<MetadataResponse> =>
      this.#cluster.metadata({ topics, mayCreate, withRights: true });
    let { clusterId, topics: found } = await ask();
    for (const pauseMs of mayCreate ? CREATION_PAUSES_MS : []) {
      if (!found.some(({ errorCode }) => APPEARING.has(errorCode))) break;
      await pause(this.#cluster.host, pauseMs);
      ({ clusterId, topics: found } = await ask());
    }
    for (const { name, topicAuthorizedOperations: rights } of found)
      if (rights > 0 && (rights & READ) === 0) this.#writeOnly.add(name ?? '');
      else this.#writeOnly.delete(name ?? '');
    return {
      clusterId,
      topics: new Map(
        found.map(({ name, errorCode, topicId, partitions }) => [
          name ?? '',
          { errorCode, topicId, partitionCount: partitions.length },
        ]),
      ),
    };
  }

  /**
   * The server's time, or undefined if the server does not tell it. Odradek's brokers and gateways tell it to every
   * user. Apache Kafka mentions it in the description of its metadata quorum, to users who may describe the cluster.
   */
  async timeMs(): Promise<number | undefined> {
    const { wallTimeMs } = await this.#cluster.askAny(apiVersionsApi, {
      ...CLIENT_SOFTWARE,
      wantsTime: true,
    });
    if (wallTimeMs >= 0) return wallTimeMs;
    const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
    const answer = await this.#cluster.askAny(quorumApi, { topics }).catch((error: unknown) => {
      if (error instanceof UnsupportedApi) return undefined;
      throw error;
    });
    const quorum = answer?.topics[0]?.partitions[0];
    const leader = quorum?.currentVoters.find(({ replicaId }) => replicaId === quorum.leaderId);
    const timeMs = leader?.lastCaughtUpTimestamp ?? -1;
    return timeMs >= 0 ? timeMs : undefined;
  }

  async takeIdentity(): Promise<Identity> {
    const answer = await this.#cluster.askAny(initProducerIdApi, {
      transactionalId: null,
      transactionTimeoutMs: 0,
    });
    check(answer.errorCode, { api: 'InitProducerId' });
    return { producerId: answer.producerId, producerEpoch: answer.producerEpoch };
  }

  /** Returns one result for each batch, in order. Never rejects. */
  async produce(batches: readonly OutgoingBatch[]): Promise<readonly Outcome[]> {
    const outcomes = new Map<OutgoingBatch, Outcome>();
    const byLeader = new Map<number, OutgoingBatch[]>();
    await this.#findLeaders(batches);
    // The requests to all leaders share the uplink.
    const sizeBytes = batches.reduce((sum, { bytes }) => sum + bytes.length, 0);
    const extraMs = this.pace.uploadMs(sizeBytes);
    const { clock } = this.#cluster.host;
    const startMs = clock.monotonicMs();
    let failure: Error | undefined;
    for (const batch of batches) {
      const leader = this.#cluster.leaderOf(batch.topic, batch.partition);
      if (leader === undefined)
        outcomes.set(batch, { is: 'failed', error: this.#leaderless(batch), isUncertain: false });
      else byLeader.set(leader, [...(byLeader.get(leader) ?? []), batch]);
    }
    await Promise.all(
      [...byLeader].map(async ([leader, led]) => {
        try {
          for (const [batch, outcome] of await this.#produceTo(leader, led, extraMs))
            outcomes.set(batch, outcome);
        } catch (error) {
          failure = asError(error);
          for (const batch of led) {
            this.#cluster.forgetLeaders(batch.topic);
            outcomes.set(batch, outcomeOf(failure));
          }
        }
      }),
    );
    if (failure !== undefined) this.pace.unanswered(sizeBytes, failure);
    else if (byLeader.size > 0) this.pace.answered(sizeBytes, clock.monotonicMs() - startMs);
    return batches.map((batch) => outcomes.get(batch)!);
  }

  /**
   * Looks up unknown leaders. They are forgotten after each failure, and no other request looks them up while a plan is
   * being delivered.
   */
  async #findLeaders(batches: readonly OutgoingBatch[]): Promise<void> {
    const leaderless = batches.filter(
      ({ topic, partition }) => this.#cluster.leaderOf(topic, partition) === undefined,
    );
    if (leaderless.length === 0) return;
    const topics = [...new Set(leaderless.map(({ topic }) => topic))];
    // Batches without a leader are tried again later.
    await this.#cluster.metadata({ topics }).catch(() => {});
  }

  async #produceTo(
    leader: number,
    led: readonly OutgoingBatch[],
    extraMs: number,
  ): Promise<readonly (readonly [OutgoingBatch, Outcome])[]> {
    const byTopic = new Map<string, OutgoingBatch[]>();
    for (const batch of led) byTopic.set(batch.topic, [...(byTopic.get(batch.topic) ?? []), batch]);
    const request = {
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      topicData: [...byTopic].map(([name, batches]) => ({
        name,
        partitionData: batches.map(({ partition, bytes }) => ({
          index: partition,
          records: bytes,
        })),
      })),
    };
    const { responses } = await this.#cluster.ask(leader, produceApi, request, { extraMs });
    return led.map((batch) => {
      const answer = responses
        .find(({ name }) => name === batch.topic)
        ?.partitionResponses.find(({ index }) => index === batch.partition);
      const errorCode = answer?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER)
        return [batch, { is: 'sent', baseOffset: answer!.baseOffset }];
      this.#cluster.forgetLeaders(batch.topic);
      const { topic, partition } = batch;
      // Apache Kafka names the accepted timestamps only in the error of a record.
      const ofRecord = answer?.recordErrors[0]?.batchIndexErrorMessage;
      const isBadTime = errorCode === ErrorCode.INVALID_TIMESTAMP;
      const detail = (isBadTime ? ofRecord : null) ?? answer?.errorMessage ?? ofRecord ?? null;
      const place = { topic, partition, detail, batchBytes: batch.bytes.length };
      return [batch, outcomeOf(new BrokerError(errorCode, place))];
    });
  }

  #leaderless({ topic, partition }: TopicPartition): BrokerError {
    return new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, { topic, partition });
  }
}

function outcomeOf(error: Error): Outcome {
  if (!(error instanceof BrokerError)) return { is: 'failed', error, isUncertain: true };
  const { code } = error;
  if (TOO_LARGE.has(code)) return { is: 'tooLarge', error };
  if (UNKNOWN_PRODUCER.has(code)) return { is: 'unknownProducer', error };
  if (code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return { is: 'noTopic', error };
  if (UNCERTAIN.has(code) || isRetriable(error))
    return { is: 'failed', error, isUncertain: UNCERTAIN.has(code) };
  return { is: 'refused', errorName: errorName(code), reason: error.message };
}
