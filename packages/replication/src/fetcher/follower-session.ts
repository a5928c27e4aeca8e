/**
 * Implements the follower's side of an incremental fetch session (KIP-227). After the first request of a session, a
 * request lists only the partitions that were added or removed, and those whose fetch parameters (such as the fetch
 * offset) have changed since the previous request.
 */
import { ErrorCode, type FetchResponse, type LeaderEpoch, type Offset } from '@odradek/protocol';
import type { Input, Uuid, fetchRequest } from '@odradek/protocol';
import type { FollowerPosition } from '../following.ts';

export interface WantedPartition {
  readonly key: string;
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly currentLeaderEpoch: LeaderEpoch;
  readonly fetchOffset: Offset;
  readonly lastFetchedEpoch: LeaderEpoch;
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
}

export type SessionPart = Pick<
  Input<typeof fetchRequest>,
  'sessionId' | 'sessionEpoch' | 'topics' | 'forgottenTopicsData'
>;

type RequestedTopic = Input<typeof fetchRequest>['topics'][number];
type ForgottenTopic = NonNullable<Input<typeof fetchRequest>['forgottenTopicsData']>[number];

const NO_SESSION = 0;
const EPOCH_INITIAL = 0;

export const partitionKey = (topicId: string, partition: number): string =>
  `${topicId}:${partition}`;

export class FollowerSession {
  #id = NO_SESSION;
  #epoch = EPOCH_INITIAL;
  readonly #known = new Map<string, WantedPartition>();
  #isBeginning = true;

  /** The leader has not yet answered the first request of the session. */
  get isBeginning(): boolean {
    return this.#isBeginning;
  }

  /** The position of a partition in the last request. */
  requested(key: string): WantedPartition | undefined {
    return this.#known.get(key);
  }

  /**
   * The session's part of the next request. It makes the leader's session contain exactly `wanted`. `changed` must
   * contain the key of every entry that was added, changed or removed since the last call.
   */
  next(
    wanted: ReadonlyMap<string, WantedPartition>,
    changed: Iterable<string>,
    partitionMaxBytes: number,
  ): SessionPart {
    const isFull = this.#epoch === EPOCH_INITIAL;
    if (isFull) this.#known.clear();
    const topics = new Map<
      Uuid,
      RequestedTopic & { partitions: RequestedTopic['partitions'][number][] }
    >();
    const removed: WantedPartition[] = [];
    for (const key of isFull ? wanted.keys() : changed) {
      const known = this.#known.get(key);
      const it = wanted.get(key);
      if (it === undefined) {
        if (known !== undefined) removed.push(known);
        continue;
      }
      this.#known.set(key, it);
      if (known?.currentLeaderEpoch === it.currentLeaderEpoch && isSamePosition(known, it))
        continue;
      let topic = topics.get(it.topicId);
      if (topic === undefined) {
        topic = { topic: it.topic, topicId: it.topicId, partitions: [] };
        topics.set(it.topicId, topic);
      }
      topic.partitions.push({
        partition: it.partition,
        currentLeaderEpoch: it.currentLeaderEpoch,
        fetchOffset: it.fetchOffset,
        lastFetchedEpoch: it.lastFetchedEpoch,
        logStartOffset: it.logStartOffset,
        highWatermark: it.highWatermark,
        partitionMaxBytes,
      });
    }
    const forgotten = new Map<Uuid, ForgottenTopic & { partitions: number[] }>();
    for (const { key, topic, topicId, partition } of removed) {
      this.#known.delete(key);
      const known = forgotten.get(topicId);
      if (known === undefined) forgotten.set(topicId, { topic, topicId, partitions: [partition] });
      else known.partitions.push(partition);
    }
    return {
      sessionId: this.#id,
      sessionEpoch: this.#epoch,
      topics: [...topics.values()],
      forgottenTopicsData: [...forgotten.values()],
    };
  }

  /**
   * Returns false if the leader refuses the request, usually because it does not know the session. The next request
   * then begins a new one.
   */
  answered(response: FetchResponse): boolean {
    if (response.errorCode !== ErrorCode.NONE) {
      this.#begin(NO_SESSION);
      return false;
    }
    this.#id = response.sessionId;
    this.#isBeginning = false;
    // Without a session every request is a full one.
    if (this.#id === NO_SESSION) this.#epoch = EPOCH_INITIAL;
    else this.#epoch = this.#epoch === 0x7fffffff ? 1 : this.#epoch + 1;
    return true;
  }

  /**
   * There was no answer, so the leader's session is in an unknown state. The next request replaces it with a new
   * session.
   */
  failed(): void {
    this.#begin(this.#id);
  }

  #begin(id: number): void {
    this.#id = id;
    this.#epoch = EPOCH_INITIAL;
    this.#known.clear();
    this.#isBeginning = true;
  }
}

export const isSamePosition = (a: FollowerPosition, b: FollowerPosition): boolean =>
  a.fetchOffset === b.fetchOffset &&
  a.lastFetchedEpoch === b.lastFetchedEpoch &&
  a.logStartOffset === b.logStartOffset &&
  a.highWatermark === b.highWatermark;
