/** Makes the tools with which the answer of a live query works: paced steps in the store, comparisons and snapshots. */
import type { RoomStore } from '../../../store/state/room-store.ts';
import { CopyComparison, type ComparedRows } from '../copy-comparison.ts';
import type { Attempt, ReadParts } from '../room-read.ts';
import type { PastState, Scan, SnapshotTools, Tools } from './answer.ts';
import { Lineage } from './lineage.ts';
import type { Member } from './page-queries.ts';
import type { Persistence } from './persistence.ts';
import type { QueryHoldings } from './query-holdings.ts';
import type { QuerySender, ResetCause } from './query-sender.ts';
import { BUILD_POLL_MS, type QueryParts, type QueryViewer } from './query-viewer.ts';
import { ScanPace, UNPACED, type Pace } from './scan-pace.ts';

export interface ToolsOwner extends Member {
  /** To be called when the answer has changed. It updates the query's ranges and its memory. */
  keepUp(): void;
  /** As in `SnapshotTools`. */
  show(past: PastState): void;
  /** Does nothing unless the answer persists and needs another pass (persistence.ts). */
  beginNextPass(): void;
  /** The page drops its copy, and gets a new answer. */
  startAgain(cause: ResetCause): void;
}

export class AnswerTools {
  /** The sum of the prices of all steps. */
  rowsScanned = 0;
  readonly #parts: ReadParts;
  readonly #sender: QuerySender;
  readonly #persistence: Persistence;
  readonly #holdings: QueryHoldings;
  readonly #viewer: QueryViewer;
  readonly #owner: ToolsOwner;
  #comparison: CopyComparison | undefined;

  constructor(
    { parts, sender, persistence, holdings }: QueryParts,
    viewer: QueryViewer,
    owner: ToolsOwner,
  ) {
    this.#parts = parts;
    this.#sender = sender;
    this.#persistence = persistence;
    this.#holdings = holdings;
    this.#viewer = viewer;
    this.#owner = owner;
  }

  of(attempt: Attempt): Tools {
    const pace = new ScanPace(this.#parts.membership.page);
    return {
      step: (scan, isFree) => this.#step(attempt, isFree ? UNPACED : pace, scan),
      compare: (rows) => this.#compare(attempt, rows),
      snapshots: this.#snapshotTools(attempt),
      onLap: () => this.#owner.beginNextPass(),
    };
  }

  takeDigests(digests: readonly number[]): void {
    this.#comparison?.takeDigests(digests);
  }

  async #step(attempt: Attempt, pace: Pace, scan: Scan): Promise<void> {
    const run = (store: RoomStore): boolean => {
      this.#holdings.page?.settle();
      attempt.check();
      const counted: Scan = (_, count) => {
        const rows = scan(store, count);
        this.rowsScanned += rows;
        return rows;
      };
      if (!this.#sender.maySend || !pace.tryStep(store, counted)) return false;
      this.#owner.keepUp();
      if (this.#sender.isTooSlow()) this.#holdings.page?.touch(this.#owner);
      return true;
    };
    const inTurn = (): Promise<boolean> =>
      this.#parts.partition.ask((store) => store.step(() => run(store)));
    do {
      attempt.check();
      if (this.#sender.unheededRechecks > 0) await this.#viewer.heedRechecks(attempt);
      const { waitMs } = pace;
      if (this.#sender.fallsBehind(waitMs)) this.#holdings.page?.touch(this.#owner);
      if (waitMs > 0) await attempt.until(() => false, waitMs);
      if (this.#sender.waitsForRound)
        await this.#parts.partition.changes.until(() => !this.#sender.waitsForRound, BUILD_POLL_MS);
    } while (!(await attempt.step(inTurn)));
    attempt.check();
  }

  #snapshotTools(attempt: Attempt): SnapshotTools | undefined {
    if (this.#sender.wishes.changes === false) return undefined;
    const { membership, partition } = this.#parts;
    const { ancestry } = this.#holdings;
    return {
      lineage: ancestry && new Lineage(partition, membership.room, ancestry),
      read: (offsets) => attempt.step(() => partition.read(membership.room, offsets)),
      survives: () => this.#persistence.survives(),
      ownSequenceIn: (store) => this.#sender.ownSequenceIn(store),
      show: (past) => this.#owner.show(past),
    };
  }

  async #compare(attempt: Attempt, rows: ComparedRows): Promise<void> {
    attempt.check();
    this.#sender.onCompare();
    this.#comparison = new CopyComparison(this.#parts, attempt, this.#comparison);
    const isRepaired = this.#sender.isComparable && (await this.#comparison.run(rows));
    attempt.check();
    if (isRepaired) this.#comparison = undefined;
    else this.#owner.startAgain('behind');
    attempt.check();
  }
}
