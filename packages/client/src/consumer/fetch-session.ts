/**
 * The fetch session with one broker (KIP-227). The broker remembers which partitions this client fetches, and the fetch
 * offset of each partition. So a request lists only what has changed since the previous request. If the broker has no
 * session for this client, the next request lists all partitions.
 */
import { keyOf } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';

export interface FetchPartition extends TopicPartition {
  /** Undefined where the cluster has no topic ids. */
  readonly topicId: string | undefined;
  readonly offset: number;
  readonly leaderEpoch: number;
}

export interface SessionRequest {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly changed: readonly FetchPartition[];
  readonly forgotten: readonly FetchPartition[];
}

const NEW_SESSION_EPOCH = 0;
const NO_SESSION_EPOCH = -1;
const EPOCH_MAX = 2 ** 31 - 1;

export class FetchSession {
  #id = 0;
  #epoch = NEW_SESSION_EPOCH;
  #known = new Map<string, FetchPartition>();

  next(wanted: readonly FetchPartition[]): SessionRequest {
    // A session cannot replace a topic by a new topic of the same name.
    if (wanted.some((each) => (this.#known.get(keyOf(each)) ?? each).topicId !== each.topicId))
      this.reset();
    const known = this.#known;
    this.#known = new Map(wanted.map((each) => [keyOf(each), each]));
    if (this.#id === 0)
      return { sessionId: 0, sessionEpoch: NEW_SESSION_EPOCH, changed: wanted, forgotten: [] };
    const changed = wanted.filter((each) => {
      const before = known.get(keyOf(each));
      return before?.offset !== each.offset || before.leaderEpoch !== each.leaderEpoch;
    });
    const forgotten = [...known].flatMap(([key, each]) => (this.#known.has(key) ? [] : [each]));
    return { sessionId: this.#id, sessionEpoch: this.#epoch, changed, forgotten };
  }

  answered(sessionId: number): void {
    this.#epoch =
      sessionId !== this.#id || this.#epoch === EPOCH_MAX || this.#epoch === NEW_SESSION_EPOCH
        ? 1
        : this.#epoch + 1;
    this.#id = sessionId;
  }

  /** A request outside of any session. */
  static none(changed: readonly FetchPartition[]): SessionRequest {
    return { sessionId: 0, sessionEpoch: NO_SESSION_EPOCH, changed, forgotten: [] };
  }

  /** Starts a new session: the broker has forgotten the old one, or may have another state than this client. */
  reset(): void {
    this.#id = 0;
    this.#epoch = NEW_SESSION_EPOCH;
    this.#known.clear();
  }
}
