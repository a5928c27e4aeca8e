/**
 * Simulates share groups (KIP-932) in the fake broker that the client's tests use. Each member is assigned all
 * partitions.
 */
import { joinedCopy } from '@odradek/ports/joined';
import {
  AcknowledgeType,
  ErrorCode,
  StartRule,
  findCoordinatorRequest,
  findCoordinatorResponse,
  shareAcknowledgeRequest,
  shareAcknowledgeResponse,
  shareFetchRequest,
  shareFetchResponse,
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '@odradek/protocol';
import type { Body, Input } from '@odradek/protocol';
import type { Register } from './fake-admin-apis.ts';
import { topicIdOf } from './fake-group.ts';
import type { FakePartition } from './fake-partition.ts';
import type { ManualClock } from './manual-clock.ts';

interface Topics {
  readonly topics: ReadonlyMap<string, readonly FakePartition[]>;
  readonly clock: ManualClock;
}

/** A record that was delivered at least once. */
interface Delivered {
  state: 'available' | 'locked' | 'accepted' | 'rejected';
  memberId: string;
  count: number;
  lockedUntilMs: number;
}

type Batches = Body<
  typeof shareFetchRequest
>['topics'][number]['partitions'][number]['acknowledgementBatches'];
type Acquired = Input<
  typeof shareFetchResponse
>['responses'][number]['partitions'][number]['acquiredRecords'];

const LAST_EPOCH = -1;
const NOTHING = {
  errorCode: ErrorCode.NONE,
  acknowledgeErrorCode: ErrorCode.NONE,
  currentLeader: {},
  records: new Uint8Array(0),
  acquiredRecords: [] as Acquired,
};

export class FakeQueue {
  lockMs = 30_000;
  /** Makes fetches return the bytes of another place in the log, as a faulty broker does. */
  isShifted = false;
  /** Whether the broker knows `reportsStarts`, as Odradek does. Otherwise it is like Apache Kafka. */
  knowsStarts = false;
  readonly heartbeats: Body<typeof shareGroupHeartbeatRequest>[] = [];
  readonly fetches: Body<typeof shareFetchRequest>[] = [];
  readonly acknowledgements: Body<typeof shareAcknowledgeRequest>[] = [];
  readonly #broker: Topics;
  /** By topic, partition and offset. */
  readonly #delivered = new Map<string, Delivered>();
  /** The next epoch of each session and its partitions, by member and node. */
  readonly #sessions = new Map<string, { epoch: number; readonly partitions: Set<string> }>();

  constructor(broker: Topics, register: Register, nextError: (api: string) => ErrorCode) {
    this.#broker = broker;
    register(findCoordinatorRequest, findCoordinatorResponse, ({ coordinatorKeys }) => ({
      coordinators: coordinatorKeys.map((key) => ({
        ...{ key, nodeId: 1, host: 'fake', port: 9092 },
        ...{ errorCode: ErrorCode.NONE, errorMessage: null },
      })),
    }));
    register(shareGroupHeartbeatRequest, shareGroupHeartbeatResponse, (body) => {
      this.heartbeats.push(body);
      return this.#heartbeat(body, nextError('ShareGroupHeartbeat'));
    });
    register(shareFetchRequest, shareFetchResponse, (body, nodeId) => {
      this.fetches.push(body);
      return this.#fetch(body, nodeId, nextError('ShareFetch'));
    });
    register(shareAcknowledgeRequest, shareAcknowledgeResponse, (body, nodeId) => {
      this.acknowledgements.push(body);
      return this.#acknowledge(body, nodeId, nextError('ShareAcknowledge'));
    });
  }

  /** The state of the records of a partition, in the order of their offsets. */
  states(topic: string, partition = 0): readonly string[] {
    const { endOffset } = this.#broker.topics.get(topic)![partition]!;
    return Array.from({ length: endOffset }, (_, offset) => {
      const found = this.#delivered.get(`${topicIdOf(topic)}/${partition}/${offset}`);
      return found === undefined || !this.#isHeld(found) ? 'available' : found.state;
    });
  }

  /** How many attempts the records of a partition have used up. */
  attempts(topic: string, partition = 0): readonly number[] {
    return this.states(topic, partition).map(
      (_, offset) => this.#delivered.get(`${topicIdOf(topic)}/${partition}/${offset}`)?.count ?? 0,
    );
  }

  /** Releases the records of all members, as a leader does when it loses the connections. */
  releaseAll(): void {
    this.#sessions.clear();
    for (const each of this.#delivered.values())
      if (each.state === 'locked') each.state = 'available';
  }

  /** Releases one record, as if its lock had ended. */
  releaseOne(topic: string, offset: number): void {
    this.#delivered.get(`${topicIdOf(topic)}/0/${offset}`)!.state = 'available';
  }

  /** Whether a fetch can be answered at once. */
  hasRecords(): boolean {
    return [...this.#broker.topics.keys()].some((topic) =>
      this.#broker.topics
        .get(topic)!
        .some((_, partition) => this.states(topic, partition).includes('available')),
    );
  }

  #isHeld({ state, lockedUntilMs }: Delivered): boolean {
    if (state === 'available') return false;
    return state !== 'locked' || this.#broker.clock.monotonicMs() < lockedUntilMs;
  }

  #heartbeat(
    { memberId, memberEpoch }: Body<typeof shareGroupHeartbeatRequest>,
    errorCode: ErrorCode,
  ): Input<typeof shareGroupHeartbeatResponse> {
    const topicPartitions = [...this.#broker.topics].map(([topic, partitions]) => ({
      topicId: topicIdOf(topic),
      partitions: partitions.map((_, partition) => partition),
    }));
    return {
      errorCode,
      memberId,
      memberEpoch: memberEpoch < 0 ? memberEpoch : 1,
      heartbeatIntervalMs: 5000,
      assignment: memberEpoch === 0 ? { topicPartitions } : null,
    };
  }

  #fetch(
    body: Body<typeof shareFetchRequest>,
    nodeId: number,
    error: ErrorCode,
  ): Input<typeof shareFetchResponse> {
    const { memberId, shareSessionEpoch: epoch } = body;
    const errorCode = error || this.#sessionError(memberId!, epoch, nodeId);
    if (errorCode !== ErrorCode.NONE)
      return { errorCode, acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] };
    const session = this.#sessions.get(`${memberId} ${nodeId}`)!.partitions;
    for (const { topicId, partitions } of body.topics)
      for (const { partitionIndex } of partitions) session.add(`${topicId}/${partitionIndex}`);
    for (const { topicId, partitions } of body.forgottenTopicsData)
      for (const partition of partitions) session.delete(`${topicId}/${partition}`);
    const codes = new Map<string, ErrorCode>(
      body.topics.flatMap(({ topicId, partitions }) =>
        partitions.map(
          ({ partitionIndex, acknowledgementBatches }) =>
            [
              `${topicId}/${partitionIndex}`,
              this.#settle(`${topicId}/${partitionIndex}`, acknowledgementBatches, memberId!),
            ] as const,
        ),
      ),
    );
    let left = body.maxRecords;
    const responses = [...this.#broker.topics].map(([topic, partitions]) => ({
      topicId: topicIdOf(topic),
      partitions: partitions.flatMap((partition, partitionIndex) => {
        const key = `${topicIdOf(topic)}/${partitionIndex}`;
        if (!session.has(key)) return [];
        if (partition.leader !== nodeId)
          return { ...NOTHING, partitionIndex, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
        const startRule =
          this.knowsStarts && body.reportsStarts ? StartRule.FREE : StartRule.COUNTED;
        const acquiredRecords = this.#acquire(key, partition.endOffset, left, memberId!).map(
          (each) => ({ ...each, startRule }),
        );
        left -= acquiredRecords.length;
        const acknowledgeErrorCode = codes.get(key) ?? ErrorCode.NONE;
        const records =
          acquiredRecords.length === 0
            ? new Uint8Array(0)
            : joinedCopy(partition.batches).subarray(this.isShifted ? 20 : 0);
        return { ...NOTHING, partitionIndex, acknowledgeErrorCode, records, acquiredRecords };
      }),
    }));
    return { errorCode, acquisitionLockTimeoutMs: this.lockMs, responses, nodeEndpoints: [] };
  }

  #acquire(key: string, endOffset: number, max: number, memberId: string): Acquired {
    const acquired: { firstOffset: number; lastOffset: number; deliveryCount: number }[] = [];
    for (let offset = 0; offset < endOffset && acquired.length < max; offset += 1) {
      const before = this.#delivered.get(`${key}/${offset}`);
      if (before !== undefined && this.#isHeld(before)) continue;
      const count = (before?.count ?? 0) + 1;
      const lockedUntilMs = this.#broker.clock.monotonicMs() + this.lockMs;
      this.#delivered.set(`${key}/${offset}`, { state: 'locked', memberId, count, lockedUntilMs });
      acquired.push({ firstOffset: offset, lastOffset: offset, deliveryCount: count });
    }
    return acquired;
  }

  #acknowledge(
    { memberId, shareSessionEpoch: epoch, topics }: Body<typeof shareAcknowledgeRequest>,
    nodeId: number,
    error: ErrorCode,
  ): Input<typeof shareAcknowledgeResponse> {
    const errorCode = error || this.#sessionError(memberId!, epoch, nodeId);
    const responses =
      errorCode !== ErrorCode.NONE
        ? []
        : topics.map(({ topicId, partitions }) => ({
            topicId,
            partitions: partitions.map(({ partitionIndex, acknowledgementBatches }) => ({
              partitionIndex,
              currentLeader: {},
              errorCode: this.#settle(
                `${topicId}/${partitionIndex}`,
                acknowledgementBatches,
                memberId!,
              ),
            })),
          }));
    if (epoch === LAST_EPOCH)
      for (const each of this.#delivered.values())
        if (each.state === 'locked' && each.memberId === memberId) each.state = 'available';
    return { errorCode, acquisitionLockTimeoutMs: this.lockMs, responses, nodeEndpoints: [] };
  }

  #sessionError(memberId: string, epoch: number, nodeId: number): ErrorCode {
    const key = `${memberId} ${nodeId}`;
    const session = this.#sessions.get(key);
    if (epoch !== 0 && session === undefined) return ErrorCode.SHARE_SESSION_NOT_FOUND;
    if (epoch > 0 && epoch !== session!.epoch) return ErrorCode.INVALID_SHARE_SESSION_EPOCH;
    if (epoch === LAST_EPOCH) this.#sessions.delete(key);
    else if (epoch === 0) this.#sessions.set(key, { epoch: 1, partitions: new Set() });
    else session!.epoch += 1;
    return ErrorCode.NONE;
  }

  /** Applies a request's acknowledgements for one partition. If one is invalid, all are refused, as in Apache Kafka. */
  #settle(key: string, batches: Batches, memberId: string): ErrorCode {
    const settled = batches.flatMap(({ firstOffset, lastOffset, acknowledgeTypes }) =>
      Array.from({ length: lastOffset - firstOffset + 1 }, (_, at) => ({
        found: this.#delivered.get(`${key}/${firstOffset + at}`),
        type: acknowledgeTypes[at] ?? acknowledgeTypes[0]!,
      })),
    );
    const isLocked = ({ found }: (typeof settled)[number]): boolean =>
      found?.state === 'locked' && found.memberId === memberId && this.#isHeld(found);
    if (!settled.every(isLocked)) return ErrorCode.INVALID_RECORD_STATE;
    for (const { found, type } of settled) {
      if (type === AcknowledgeType.START) continue;
      if (type === AcknowledgeType.RETURN) found!.count -= 1;
      if (type === AcknowledgeType.RENEW)
        found!.lockedUntilMs = this.#broker.clock.monotonicMs() + this.lockMs;
      else if (type === AcknowledgeType.RELEASE || type === AcknowledgeType.RETURN)
        found!.state = 'available';
      else found!.state = type === AcknowledgeType.REJECT ? 'rejected' : 'accepted';
    }
    return ErrorCode.NONE;
  }
}
