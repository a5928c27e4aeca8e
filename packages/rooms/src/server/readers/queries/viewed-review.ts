import type { Position } from '../../../records/room-record.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { CHANGES_MAX, TakenBack, type Question } from '../../log/taken-back.ts';
import type { Recipient } from '../recipient.ts';
import { ScanPace } from './scan-pace.ts';

const GONE_MAX = 2000;

/**
 * As `TakenBack`, for rows with a view. The steps of that would tell how many hidden rows were deleted, and when. So this
 * goes on to the end of the log, unless it has found many of the page's own writes.
 */
export class ViewedReview {
  readonly gone = new Set<number>();
  readonly edited: readonly LogRecord[] = [];
  position: Position | undefined;
  hasMore = false;
  /** It pays as a scan. */
  readonly cost = 0;
  readonly #page: Recipient;
  readonly #partition: FollowedPartition;
  readonly #question: Question;

  constructor(page: Recipient, partition: FollowedPartition, question: Question) {
    this.#page = page;
    this.#partition = partition;
    this.#question = question;
  }

  async find(): Promise<void> {
    const { after, ...question } = this.#question;
    const pace = new ScanPace(this.#page);
    await this.#partition.sync();
    this.position = await this.#positionAt(this.#partition.nextOffset - 1);
    const isInLog =
      after && (await this.#positionAt(after.offset))?.timestampMs === after.timestampMs;
    for (let passed = isInLog ? after.offset : -1; !this.hasMore;) {
      await this.#page.changes.pause(pace.waitMs);
      const step = new TakenBack(this.#partition, question);
      await step.find(passed);
      pace.charge(step.cost + (step.position ? CHANGES_MAX : 0));
      for (const offset of step.gone) this.gone.add(offset);
      if (!step.hasMore) return;
      passed = step.position!.offset;
      if (this.gone.size >= GONE_MAX) [this.position, this.hasMore] = [step.position, true];
    }
  }

  async #positionAt(offset: number): Promise<Position | undefined> {
    if (offset < this.#partition.logStart || offset >= this.#partition.nextOffset) return undefined;
    const [record] = await this.#partition.readAll([offset]);
    return record && { offset, timestampMs: record.timestampMs };
  }
}
