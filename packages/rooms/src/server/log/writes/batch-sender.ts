/**
 * Appends one batch, and waits until the log shows what has become of it.
 *
 * Of two competing batches the broker appends one, and refuses the other or takes it for a duplicate. The response
 * therefore proves nothing: a write is done when the follower gets its record.
 */
import { Admin, BrokerError } from '@odradek/client';
import { ErrorCode, SHARED_PRODUCER_ID, incrementSequence } from '@odradek/protocol';
import type { FollowedPartition } from '../followed-partition.ts';
import { emptyMark } from '../log-record.ts';
import type { Batch } from './decided-lanes.ts';

export const READ_BACK_MS = 5000;
/** How long to wait for the batch that has won, before asking the broker for the sequence number. */
const WINNER_WAIT_MS = 1000;
/** After this many such waits, the number that the log has shown is doubted. Replication never takes that long. */
const WAITS_BEFORE_DOUBT = 60;

const CONFLICTS: ReadonlySet<number> = new Set([
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.DUPLICATE_SEQUENCE_NUMBER,
  ErrorCode.UNKNOWN_PRODUCER_ID,
]);

export class BatchSender {
  readonly #partition: FollowedPartition;
  #waitsInVain = 0;
  /** Set while the broker has forgotten the producer, and accepts only 0. The value is the number that was refused. */
  #forgottenAt: number | undefined;

  constructor(partition: FollowedPartition) {
    this.#partition = partition;
  }

  /** Resolves with true when the log shows which batch has got the sequence number, and with false to try again. */
  async send({ writes, records }: Batch): Promise<boolean> {
    const partition = this.#partition;
    const { nextSequence, restarts } = partition;
    const hasMoved = (): boolean =>
      partition.nextSequence !== nextSequence || partition.restarts !== restarts;
    for (const write of writes) write.wasSent = true;
    const sequence = nextSequence === this.#forgottenAt ? 0 : (nextSequence ?? 0);
    try {
      const offset = await partition.client.append(records, sequence);
      const isRead = (): boolean => hasMoved() || partition.nextOffset > offset;
      if (!(await partition.changes.until(isRead, READ_BACK_MS)))
        throw partition.client.error(
          ErrorCode.REQUEST_TIMED_OUT,
          'the server has not read its batch back',
        );
    } catch (error) {
      if (!(error instanceof BrokerError && CONFLICTS.has(error.code))) throw error;
    }
    const isDecided = await partition.changes.until(hasMoved, WINNER_WAIT_MS);
    if (isDecided) [this.#waitsInVain, this.#forgottenAt] = [0, undefined];
    else await this.#findSequence(hasMoved);
    return isDecided;
  }

  /** The broker expects another number than the log shows: retention has removed the last batch, or it has forgotten it. */
  async #findSequence(hasMoved: () => boolean): Promise<void> {
    const partition = this.#partition;
    const { cluster, topic, partition: number } = partition.client;
    // An Odradek broker from before rooms accepts a producer only over the newest connection that has lost a race.
    partition.client.reconnect();
    await partition.sync();
    const producers = await new Admin(cluster).describeProducers([{ topic, partition: number }]);
    const shared = producers.find(({ producerId }) => producerId === SHARED_PRODUCER_ID);
    if (hasMoved()) return;
    this.#forgottenAt = shared === undefined ? partition.nextSequence : undefined;
    if (shared === undefined) return;
    if (partition.nextSequence !== undefined && ++this.#waitsInVain < WAITS_BEFORE_DOUBT) return;
    // The broker's number may include a batch that this server has not read. So it is used only for a mark.
    const mark = emptyMark(cluster.host.clock.wallTimeMs());
    await partition.client.append([mark], incrementSequence(shared.lastSequence, 1));
    await partition.changes.until(hasMoved, WINNER_WAIT_MS);
  }
}
