/**
 * A lightweight member of a share group (KIP-932), for tests and benchmarks. It sends protocol requests directly,
 * without a client library, so it needs little CPU time and a test can run many instances.
 */
import type { Endpoint } from '@odradek/ports';
import {
  AcknowledgeType,
  ErrorCode,
  batchesIn,
  shareFetchRequest,
  shareFetchResponse,
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
  type Body,
  type Uuid,
} from '@odradek/protocol';
import { WireClient } from '../support/wire-client.ts';

const HEARTBEAT = { request: shareGroupHeartbeatRequest, response: shareGroupHeartbeatResponse };
const FETCH = { request: shareFetchRequest, response: shareFetchResponse };
const FETCH_VERSION = 2;
const JOINING = 0;
const LEAVING = -1;
/** Java's consumers request the same number of records. */
const RECORDS_MAX = 500;
const WAIT_MS = 500;

/** The broker returns one of these errors while it has not loaded the groups yet. */
const STARTING: ReadonlySet<number> = new Set([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
]);

/** Records that the broker has given to a member, from the first to the last offset. */
export interface Acquired {
  readonly partition: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
}

export interface Fetched {
  readonly acquired: readonly Acquired[];
  /**
   * The records whose acknowledgement the broker has confirmed, and the records whose acknowledgement it has refused.
   */
  readonly confirmed: readonly Acquired[];
  readonly refused: readonly Acquired[];
}

export interface WireMemberOptions {
  readonly endpoint: Endpoint;
  readonly groupId: string;
  readonly topic: string;
  readonly topicId: Uuid;
  readonly memberId: string;
  readonly reportsStarts?: boolean;
}

type Heartbeat = Body<typeof shareGroupHeartbeatResponse>;
type FetchedPartition = Body<typeof shareFetchResponse>['responses'][number]['partitions'][number];

export class WireShareMember {
  readonly #options: WireMemberOptions;
  readonly #coordinator: WireClient;
  readonly #leader: WireClient;
  #memberEpoch = JOINING;
  #sessionEpoch = 0;
  #assigned: readonly number[] = [];
  /** The partitions of the share session. */
  #fetched: readonly number[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;

  static async join(options: WireMemberOptions): Promise<WireShareMember> {
    const member = new WireShareMember(
      options,
      await WireClient.connect(options.endpoint),
      await WireClient.connect(options.endpoint),
    );
    await member.#heartbeat();
    return member;
  }

  private constructor(options: WireMemberOptions, coordinator: WireClient, leader: WireClient) {
    this.#options = options;
    this.#coordinator = coordinator;
    this.#leader = leader;
  }

  get assigned(): readonly number[] {
    return this.#assigned;
  }

  /** Acknowledges the given records as accepted, and fetches more. */
  async fetch(accepted: readonly Acquired[]): Promise<Fetched> {
    const { groupId, memberId } = this.#options;
    const isNew = this.#sessionEpoch === 0;
    const acknowledged = isNew ? [] : accepted;
    const assigned = this.#assigned;
    const response = await this.#leader.request(FETCH, FETCH_VERSION, {
      groupId,
      memberId,
      shareSessionEpoch: this.#sessionEpoch,
      maxWaitMs: WAIT_MS,
      minBytes: 1,
      maxBytes: 50 * 2 ** 20,
      maxRecords: RECORDS_MAX,
      batchSize: RECORDS_MAX,
      reportsStarts: this.#options.reportsStarts,
      topics: this.#topicsOf(acknowledged, isNew ? assigned : without(assigned, this.#fetched)),
      forgottenTopicsData: isNew ? [] : this.#forgotten(without(this.#fetched, assigned)),
    });
    if (
      response.errorCode === ErrorCode.SHARE_SESSION_NOT_FOUND ||
      response.errorCode === ErrorCode.INVALID_SHARE_SESSION_EPOCH
    ) {
      this.#sessionEpoch = 0;
      return { acquired: [], confirmed: [], refused: accepted };
    }
    if (response.errorCode !== ErrorCode.NONE)
      throw new Error(`ShareFetch returned ${response.errorCode}: ${response.errorMessage}`);
    this.#sessionEpoch += 1;
    this.#fetched = assigned;
    const partitions = response.responses.flatMap((it) => it.partitions);
    const confirmedIn = new Set(
      partitions
        .filter((it) => it.acknowledgeErrorCode === ErrorCode.NONE)
        .map((it) => it.partitionIndex),
    );
    return {
      acquired: partitions.flatMap(acquiredIn),
      confirmed: acknowledged.filter((it) => confirmedIn.has(it.partition)),
      refused: accepted.filter((it) => isNew || !confirmedIn.has(it.partition)),
    };
  }

  /** Closes the connections without leaving the group, like a killed process. */
  crash(): void {
    clearTimeout(this.#timer);
    this.#coordinator.close();
    this.#leader.close();
  }

  async leave(): Promise<void> {
    clearTimeout(this.#timer);
    await this.#send(LEAVING);
    this.crash();
  }

  async #heartbeat(): Promise<void> {
    let response = await this.#send(this.#memberEpoch);
    while (STARTING.has(response.errorCode)) {
      await new Promise((resolve) => setTimeout(resolve, 50));
      response = await this.#send(this.#memberEpoch);
    }
    if (response.errorCode !== ErrorCode.NONE)
      throw new Error(
        `ShareGroupHeartbeat returned ${response.errorCode}: ${response.errorMessage}`,
      );
    this.#memberEpoch = response.memberEpoch;
    const { topicId } = this.#options;
    if (response.assignment !== null)
      this.#assigned = response.assignment.topicPartitions
        .filter((it) => it.topicId === topicId)
        .flatMap((it) => it.partitions);
    // While the group initializes the partitions, the member asks more often.
    const pauseMs = this.#assigned.length === 0 ? 100 : response.heartbeatIntervalMs;
    this.#timer = setTimeout(() => {
      this.#heartbeat().catch(() => this.crash());
    }, pauseMs);
  }

  #send(memberEpoch: number): Promise<Heartbeat> {
    const { groupId, memberId, topic } = this.#options;
    return this.#coordinator.request(HEARTBEAT, 1, {
      groupId,
      memberId,
      memberEpoch,
      subscribedTopicNames: memberEpoch === JOINING ? [topic] : null,
    });
  }

  #topicsOf(accepted: readonly Acquired[], added: readonly number[]) {
    const indexes = new Set([...added, ...accepted.map((it) => it.partition)]);
    if (indexes.size === 0) return [];
    const partitions = [...indexes].map((partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: accepted
        .filter((it) => it.partition === partitionIndex)
        .toSorted((a, b) => a.firstOffset - b.firstOffset)
        .map(({ firstOffset, lastOffset }) => ({
          firstOffset,
          lastOffset,
          acknowledgeTypes: [AcknowledgeType.ACCEPT],
        })),
    }));
    return [{ topicId: this.#options.topicId, partitions }];
  }

  #forgotten(partitions: readonly number[]) {
    return partitions.length === 0 ? [] : [{ topicId: this.#options.topicId, partitions }];
  }
}

const without = (all: readonly number[], known: readonly number[]): readonly number[] =>
  all.filter((it) => !known.includes(it));

/** Returns the acquired records. Fails if the response does not contain one of them. */
function acquiredIn(from: FetchedPartition): readonly Acquired[] {
  const { partitionIndex: partition, records, acquiredRecords } = from;
  if (acquiredRecords.length === 0) return [];
  const sent = [...batchesIn(records ?? new Uint8Array(0))].map((it) => [
    it.baseOffset,
    it.lastOffset,
  ]);
  return acquiredRecords.map(({ firstOffset, lastOffset, deliveryCount }) => {
    let next: number = firstOffset;
    for (const [first, last] of sent) if (first! <= next && last! >= next) next = last! + 1;
    if (next <= lastOffset)
      throw new Error(`offset ${next} of partition ${partition} was acquired but not sent`);
    return { partition, firstOffset, lastOffset, deliveryCount };
  });
}
