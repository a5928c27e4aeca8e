/** How far a server has come in the log of a partition. */
import type { Clock } from '@odradek/ports';
import { SHARED_PRODUCER_ID, incrementSequence } from '@odradek/protocol';
import { MarkOfBatch, NOTHING_READ, type Checkpoint } from './checkpoint.ts';
import type { HighTime } from './high-time.ts';
import type { BatchHeader } from './log-port.ts';

export class ReadPosition {
  /** The store has everything below its `nextOffset`. */
  checkpoint: Checkpoint = NOTHING_READ;
  /** The sequence number that the next batch of a room server must have. Undefined if no such batch was seen. */
  nextSequence: number | undefined;
  /** Retention has removed the records below. */
  logStart = 0;
  /** The store knows each record that the log has ever had from this offset on. */
  wholeFrom = 0;
  readonly #clock: Clock;
  readonly #highTime: HighTime | undefined;
  /** How far the index of an earlier version had come. */
  #inherited: Checkpoint | undefined;

  constructor(clock: Clock, highTime: HighTime | undefined) {
    this.#clock = clock;
    this.#highTime = highTime;
  }

  moveTo(checkpoint: Checkpoint, inherited: Checkpoint | undefined): void {
    this.checkpoint = checkpoint;
    this.#highTime?.note(checkpoint.highMs ?? 0);
    this.wholeFrom = checkpoint.wholeFrom ?? checkpoint.nextOffset;
    this.#inherited = inherited;
    const known = inherited?.nextOffset === checkpoint.nextOffset ? inherited : checkpoint;
    this.nextSequence = known.nextSequence;
  }

  /** Retention has removed the records below `start` before this server read them. */
  skipTo(start: number): void {
    const { topicId, wallTimeMs, highMs } = this.checkpoint;
    const checkpoint = {
      ...NOTHING_READ,
      topicId,
      wallTimeMs,
      highMs,
      nextOffset: start,
      wholeFrom: start,
    };
    this.moveTo(checkpoint, this.#inherited);
  }

  /** The batch has been applied up to `nextOffset`, which has taken `count` more records. `hasServersTime` is as in `LandmarkWatch`. */
  pass(batch: BatchHeader, nextOffset: number, count: number, hasServersTime: boolean): void {
    const before = this.checkpoint;
    const isOfServer = batch.producerId === SHARED_PRODUCER_ID;
    const checkpoint = {
      topicId: before.topicId,
      nextOffset,
      wholeFrom: count < nextOffset - before.nextOffset ? nextOffset : this.wholeFrom,
      nextSequence: isOfServer
        ? incrementSequence(batch.baseSequence, batch.lastOffsetDelta + 1)
        : this.nextSequence,
      lastBatch: new MarkOfBatch(batch),
      wallTimeMs: this.#clock.wallTimeMs(),
      highMs: hasServersTime ? Math.max(before.highMs ?? 0, batch.maxTimestampMs) : before.highMs,
    };
    this.moveTo(checkpoint, this.#inherited);
  }
}
