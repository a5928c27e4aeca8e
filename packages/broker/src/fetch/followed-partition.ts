/**
 * Sends new records to all consumers that have reached the end of a partition and are waiting for more. The records are
 * read and encoded once, and the consumers get the same bytes.
 *
 * Sending to a thousand consumers takes about 20 ms. So the broker sends to a few consumers at a time, and lets the
 * event loop do other work in between. If records arrive faster than they can be sent, each consumer gets fewer
 * responses with more records in each.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import type { PartitionRead } from '@odradek/replication';
import { msUntilIdlePart } from './idle-parts.ts';
import type { ReadablePartition } from './read-partitions.ts';

export interface Follower<Answer> {
  /** The offset of the next record for this consumer. */
  fetchOffset: number;
  /** How many bytes of records this consumer may still get. */
  leftBytes: number;
  /** Returns false if the consumer cannot get this answer. */
  send(answer: Answer): boolean;
  /** Called when the consumer gets no more records from here. */
  onLeft(): void;
}

export interface FollowedPartitionOptions<Answer> {
  readonly partition: ReadablePartition;
  readonly clock: Clock;
  read(fetchOffset: number): PartitionRead | Promise<PartitionRead>;
  encode(read: PartitionRead): Answer;
}

interface News<Answer> {
  readonly answer: Answer;
  readonly sizeBytes: number;
  readonly nextOffset: number;
}

/** The number of consumers that get records in one turn of the event loop. */
const GROUP_SIZE = 128;

export class FollowedPartition<Answer> {
  readonly #options: FollowedPartitionOptions<Answer>;
  readonly #followers = new Set<Follower<Answer>>();
  #hasChanged = false;
  #isSending = false;
  #isIdlePartDue = false;
  #idleTimer: TimerHandle | undefined;

  constructor(options: FollowedPartitionOptions<Answer>) {
    this.#options = options;
  }

  /** Returns false if there are records for this consumer already. */
  join(follower: Follower<Answer>): boolean {
    const read = this.#options.read(follower.fetchOffset);
    if (read instanceof Promise || read.errorCode !== ErrorCode.NONE || read.sizeBytes > 0)
      return false;
    if (this.#followers.size === 0) {
      this.#options.partition.watch(this.#changed);
      this.#planIdlePart();
    }
    this.#followers.add(follower);
    return true;
  }

  /** Removes a follower and calls its `onLeft`. */
  leave(follower: Follower<Answer>): void {
    if (!this.#followers.delete(follower)) return;
    if (this.#followers.size === 0) {
      this.#options.partition.unwatch(this.#changed);
      this.#options.clock.clearTimeout(this.#idleTimer!);
    }
    follower.onLeft();
  }

  #planIdlePart(): void {
    const { clock } = this.#options;
    this.#idleTimer = clock.setTimeout(() => {
      this.#planIdlePart();
      this.#isIdlePartDue = true;
      this.#changed();
    }, msUntilIdlePart(clock));
  }

  readonly #changed = (): void => {
    this.#hasChanged = true;
    if (this.#isSending) return;
    this.#isSending = true;
    // Several records may arrive in one turn of the event loop. Then they are sent together.
    void Promise.resolve().then(() => this.#sendAll());
  };

  async #sendAll(): Promise<void> {
    while (this.#hasChanged) {
      const sendsEmpty = this.#isIdlePartDue;
      this.#hasChanged = this.#isIdlePartDue = false;
      const followers = [...this.#followers];
      for (let from = 0; from < followers.length; from += GROUP_SIZE) {
        this.#sendTo(followers.slice(from, from + GROUP_SIZE), sendsEmpty);
        await new Promise<void>((resolve) => this.#options.clock.setTimeout(resolve, 0));
      }
    }
    this.#isSending = false;
  }

  #sendTo(followers: readonly Follower<Answer>[], sendsEmpty: boolean): void {
    /** Almost always all consumers of the group are at the same offset. */
    const newsAt = new Map<number, News<Answer> | 'none' | 'unknown'>();
    for (const follower of followers) {
      if (!this.#followers.has(follower)) continue;
      const { fetchOffset } = follower;
      let news = newsAt.get(fetchOffset);
      if (news === undefined)
        newsAt.set(fetchOffset, (news = this.#newsAt(fetchOffset, sendsEmpty)));
      if (news === 'none') continue;
      if (
        news === 'unknown' ||
        follower.leftBytes < news.sizeBytes ||
        !follower.send(news.answer)
      ) {
        this.leave(follower);
        continue;
      }
      follower.leftBytes -= news.sizeBytes;
      follower.fetchOffset = news.nextOffset;
    }
  }

  /** Returns 'unknown' if each consumer has to find out by itself, for example after an error. */
  #newsAt(fetchOffset: number, sendsEmpty: boolean): News<Answer> | 'none' | 'unknown' {
    const read = this.#options.read(fetchOffset);
    if (read instanceof Promise || read.errorCode !== ErrorCode.NONE) return 'unknown';
    const { sizeBytes, isCut } = read;
    if (sizeBytes === 0 && !sendsEmpty) return 'none';
    const nextOffset = sizeBytes === 0 ? fetchOffset : read.nextOffset;
    if (nextOffset === undefined || isCut) return 'unknown';
    return { answer: this.#options.encode(read), sizeBytes, nextOffset };
  }
}
