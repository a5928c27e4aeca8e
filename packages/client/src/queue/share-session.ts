/**
 * Keeps track of a client's share session with one partition leader (KIP-932). As in a fetch session, the broker
 * remembers which partitions the client reads, so a request lists only those that were added or removed. Each request
 * carries the session epoch, which increases by one per request.
 */

/** A partition as requests name it. */
export interface SharePartition {
  readonly topicId: string;
  readonly partition: number;
}

export interface SessionChange {
  readonly epoch: number;
  readonly added: readonly SharePartition[];
  readonly removed: readonly SharePartition[];
}

/** The epoch of the request that opens a session. This request cannot contain acknowledgements. */
const NEW_SESSION_EPOCH = 0;
const EPOCH_MAX = 2 ** 31 - 1;
/** The epoch of the request that closes the session. */
export const LAST_EPOCH = -1;

export const shareKeyOf = ({ topicId, partition }: SharePartition): string =>
  `${topicId}/${partition}`;

export class ShareSession {
  #epoch = NEW_SESSION_EPOCH;
  #known: ReadonlyMap<string, SharePartition> = new Map();

  get isOpen(): boolean {
    return this.#epoch !== NEW_SESSION_EPOCH;
  }

  /** The epoch of a request that does not change the partitions. */
  get epoch(): number {
    return this.#epoch;
  }

  /** What the next ShareFetch has to contain. */
  next(wanted: readonly SharePartition[]): SessionChange {
    const known = this.#known;
    this.#known = new Map(wanted.map((each) => [shareKeyOf(each), each]));
    return {
      epoch: this.#epoch,
      added: wanted.filter((each) => !known.has(shareKeyOf(each))),
      removed: [...known].flatMap(([key, each]) => (this.#known.has(key) ? [] : [each])),
    };
  }

  /** The leader has accepted the last request. */
  answered(): void {
    this.#epoch = this.#epoch === EPOCH_MAX ? 1 : this.#epoch + 1;
  }

  /** The next request opens a new session. */
  reset(): void {
    this.#epoch = NEW_SESSION_EPOCH;
    this.#known = new Map();
  }
}
