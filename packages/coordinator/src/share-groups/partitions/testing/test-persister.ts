/**
 * A fake `SharePersister` that keeps the state of share partitions in memory instead of sending it to the share
 * coordinator. Tests can delay its writes or make them fail.
 */
import { ErrorCode } from '@odradek/protocol';
import { MemoryPersister } from '../memory-persister.ts';
import type {
  ReadStateResult,
  SharePartitionKey,
  SharePartitionWrite,
  SharePersister,
} from '../persister.ts';

/** How a delayed write ends. A lost write may have been stored, but the writer gets an error. */
export type WriteOutcome = 'stored' | 'refused' | 'lost';

export class TestPersister implements SharePersister {
  readonly #states = new MemoryPersister();
  readonly writes: SharePartitionWrite[] = [];
  /** With true writes wait for `settle`. */
  holdsWrites = false;
  readonly #held: ((outcome: WriteOutcome) => void)[] = [];
  #leaderEpoch = -1;

  read(key: SharePartitionKey, leaderEpoch: number): Promise<ReadStateResult> {
    this.#leaderEpoch = Math.max(this.#leaderEpoch, leaderEpoch);
    return this.#states.read(key);
  }

  async write(key: SharePartitionKey, write: SharePartitionWrite): Promise<ErrorCode> {
    this.writes.push(write);
    const outcome = this.holdsWrites
      ? await new Promise<WriteOutcome>((resolve) => this.#held.push(resolve))
      : 'stored';
    // Like a real share coordinator, refuse writes from earlier leaders once a new leader has read the state.
    if (write.leaderEpoch < this.#leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
    if (outcome !== 'refused') await this.#states.write(key, write);
    return outcome === 'stored' ? ErrorCode.NONE : ErrorCode.COORDINATOR_NOT_AVAILABLE;
  }

  get heldWrites(): number {
    return this.#held.length;
  }

  /** Ends all delayed writes. */
  settle(outcome: WriteOutcome = 'stored'): void {
    for (const end of this.#held.splice(0)) end(outcome);
  }
}
