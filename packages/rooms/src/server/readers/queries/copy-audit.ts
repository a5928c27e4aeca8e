/**
 * Finds out whether a page shows something that its view hides by now, long before a slow answer is complete.
 *
 * The page lists its rows, and the present view is asked about exactly these records. So the cost depends on what the page
 * has, and not on what is hidden from it. The page pays for it by the size of its messages, and the audit does not wait
 * for the rate of scans, which the slow answer uses up.
 *
 * The first hidden row normally ends the audit, and the page drops its copy. If the answer persists (persistence.ts), the page
 * is told to remove just the hidden rows, because it might never get a whole copy again.
 *
 * A page can list anything. So a record that does not exist has the same effect as a hidden one.
 */
import type { Selection } from '../../../queries/selection.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import { EMPTY_DIGEST, digestTimeOf, toggleRow } from '../../../records/digest.ts';
import { SCAN_BYTES } from '../../../store/engine/port.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import { LISTED_ROWS_MAX } from '../../../wire/messages.ts';
import type { View } from '../../admission/views.ts';
import { LogRecord } from '../../log/log-record.ts';
import type { ReadParts } from '../room-read.ts';
import type { HiddenNotice } from './hidden-notice.ts';

const ROWS_PER_STEP = 256;
/** A count has no rows that a page could list. So the server remembers so many of those that it has counted last. */
const SAMPLE_MAX = 32;

/** 'unknown' says that the page could not list its rows, or that the audit has failed. */
export type AuditResult = 'intact' | 'lost' | 'unknown';

export interface Audited {
  /** Waits while `authenticate` is asked. */
  presentView(): Promise<View>;
  /** Whether the page keeps its copy without the hidden rows. */
  readonly keepsRest: boolean;
  /** The page has been told to remove the rows at these offsets. */
  onHidden(offsets: readonly number[]): void;
  onAudited(result: AuditResult): void;
}

/** A row as the page has it. */
interface HeldRow {
  readonly offset: number;
  /** Of this row alone. */
  readonly digest: number;
}

type OnHidden = (row: HeldRow) => boolean;

interface Run {
  /** Set by a recheck, after which the rows that have passed must be checked again. */
  isOutdated: boolean;
}

/** Thrown into a run that has been stopped. */
class Stopped extends Error {}

export class CopyAudit {
  readonly #parts: ReadParts;
  readonly #selection: Selection;
  readonly #hiddenNotice: HiddenNotice;
  readonly #audited: Audited;
  #run: Run | undefined;
  /** How many `list` messages the page has yet to answer. Only the last one counts. */
  #unanswered = 0;
  #listed: readonly number[] | undefined;
  /** The offsets of rows that were counted. */
  readonly #sample: number[] = [];
  /** The sample of the count that the page shows, while it is counted again. */
  #shownSample: readonly number[] | undefined;

  constructor(
    parts: ReadParts,
    selection: Selection,
    hiddenNotice: HiddenNotice,
    audited: Audited,
  ) {
    this.#parts = parts;
    this.#selection = selection;
    this.#hiddenNotice = hiddenNotice;
    this.#audited = audited;
  }

  /** Returns the same view, which also fills the sample of a count. */
  sampling(view: View): View {
    return (row) => {
      const shown = view(row);
      if (shown && this.#sample.push(row.offset) > SAMPLE_MAX) this.#sample.shift();
      return shown;
    };
  }

  /** The view may have changed. */
  doubt(): void {
    this.#shownSample ??= this.#sample.splice(0);
    if (this.#run === undefined) return;
    this.#run.isOutdated = true;
    this.#parts.membership.page.changes.notify();
  }

  /** Calls `onAudited`, unless `stop` comes first. A count never turns out to be intact, because only its answer can tell. */
  start(): void {
    if (this.#run !== undefined) return;
    const run = { isOutdated: false };
    this.#run = run;
    void this.#perform(run);
  }

  /** The page no longer shows what was in doubt. */
  stop(): void {
    this.#shownSample = undefined;
    if (this.#run === undefined) return;
    this.#run = undefined;
    this.#parts.membership.page.changes.notify();
  }

  /** Takes the page's answer to `list`, which is undefined if it cannot tell. */
  takeList(listed: readonly number[] | undefined): void {
    if (this.#unanswered === 0 || --this.#unanswered > 0) return;
    this.#listed = listed;
    this.#parts.membership.page.changes.notify();
  }

  async #perform(run: Run): Promise<void> {
    const { membership, partition } = this.#parts;
    const { changes, services } = membership.page;
    let result: AuditResult;
    try {
      do {
        run.isOutdated = false;
        result = await (this.#selection.limit === 0 ? this.#ofCount(run) : this.#ofRows(run));
      } while (result === 'intact' && run.isOutdated && run === this.#run);
    } catch (error) {
      if (run !== this.#run || changes.isClosed) return;
      const details = { topic: partition.client.topic, room: membership.room, error };
      services.warnings.warn("a page's rows cannot be checked, so it loads them again", details);
      result = 'unknown';
    }
    if (run !== this.#run) return;
    this.#run = undefined;
    if (result === 'lost') this.#hiddenNotice.onLoss(this.#tableId);
    this.#audited.onAudited(result);
  }

  async #ofRows(run: Run): Promise<AuditResult> {
    for (let from = 0; ;) {
      const rows = await this.#list(run, from);
      if (rows === undefined) return 'unknown';
      const hidden: number[] = [];
      const goesOn = ({ offset }: HeldRow): boolean => {
        hidden.push(offset);
        return this.#audited.keepsRest;
      };
      if (!(await this.#judge(run, rows, goesOn))) return 'lost';
      if (hidden.length > 0) await this.#hide(run, hidden);
      if (rows.length < LISTED_ROWS_MAX) return 'intact';
      from = rows.at(-1)!.offset + 1;
    }
  }

  /** A count goes if a row of its sample is hidden now, or if another answer of the page has lost a row of the same table. */
  async #ofCount(run: Run): Promise<AuditResult> {
    const isIntact = await this.#inStep(run, (store, view) =>
      (this.#shownSample ?? []).every((offset) => {
        const row = this.#currentRow(store, offset);
        return row === undefined || view(row) !== undefined;
      }),
    );
    if (!isIntact) return 'lost';
    const hasLost = (): boolean => this.#hiddenNotice.hasLost(this.#tableId);
    await this.#until(run, () => hasLost() || run.isOutdated);
    return hasLost() ? 'lost' : 'intact';
  }

  async #list(run: Run, from: number): Promise<HeldRow[] | undefined> {
    const { id, membership } = this.#parts;
    this.#unanswered++;
    membership.page.output.send({ type: 'list', id, from });
    await this.#until(run, () => this.#unanswered === 0);
    const listed = this.#listed;
    this.#listed = undefined;
    if (listed === undefined || listed.length % 2 !== 0) return undefined;
    const rows: HeldRow[] = [];
    for (let at = 0; at < listed.length; at += 2)
      rows.push({ offset: listed[at]!, digest: listed[at + 1]! });
    const isAscending = rows.every(({ offset }, at) => offset >= (rows[at - 1]?.offset ?? from));
    return isAscending ? rows : undefined;
  }

  async #hide(run: Run, offsets: readonly number[]): Promise<void> {
    const { id, membership } = this.#parts;
    const { output } = membership.page;
    this.#check(run);
    output.send({ type: 'hide', id, offsets });
    this.#audited.onHidden(offsets);
    this.#hiddenNotice.onLoss(this.#tableId);
    // Otherwise a page that lists rows and reads nothing could fill the server's memory.
    await this.#until(run, () => !output.isBlocked);
  }

  /** Calls `goesOn` for each hidden row, and resolves with false as soon as that returns false. */
  async #judge(run: Run, rows: readonly HeldRow[], goesOn: OnHidden): Promise<boolean> {
    const replaced: HeldRow[] = [];
    let at = 0;
    const step = (store: RoomStore, view: View): boolean => {
      const end = Math.min(rows.length, at + ROWS_PER_STEP);
      for (let bytes = 0; at < end && bytes < SCAN_BYTES; at++) {
        const held = rows[at]!;
        const row = this.#currentRow(store, held.offset);
        if (row === undefined) replaced.push(held);
        else if (!this.#isShown(held, row, view) && !goesOn(held)) return false;
        bytes += row?.sizeBytes ?? 0;
      }
      return true;
    };
    while (at < rows.length) if (!(await this.#inStep(run, step))) return false;
    return this.#judgeReplaced(run, replaced, goesOn);
  }

  /** A row that has changed or was deleted is judged by the version that the page has, as long as the log keeps that. */
  async #judgeReplaced(run: Run, replaced: readonly HeldRow[], goesOn: OnHidden): Promise<boolean> {
    const { membership, partition } = this.#parts;
    const { page, room } = membership;
    // The page may come from a server that was ahead of this one.
    if ((replaced.at(-1)?.offset ?? -1) >= partition.nextOffset) await partition.sync();
    const isInLog = ({ offset }: HeldRow): boolean =>
      offset >= partition.logStart && offset < partition.nextOffset;
    if (!replaced.every((held) => isInLog(held) || goesOn(held))) return false;
    for (let rest = replaced.filter(isInLog); rest.length > 0;) {
      const offsets = [...new Set(rest.slice(0, ROWS_PER_STEP).map(({ offset }) => offset))];
      const read = await page.account.readsOf(false).run(page, () => partition.read(room, offsets));
      const last = offsets[Math.max(read.count, 1) - 1]!;
      const versions = new Map(read.records.map((record) => [record.offset, record]));
      const judged = rest.filter(({ offset }) => offset <= last);
      const areShown = await this.#inStep(run, (_, view) =>
        judged.every(
          (held) => this.#isShown(held, versions.get(held.offset), view) || goesOn(held),
        ),
      );
      if (!areShown) return false;
      rest = rest.slice(judged.length);
    }
    return true;
  }

  /** A user who sees the whole row has lost none of its fields. */
  #isShown(held: HeldRow, row: LogRecord | undefined, view: View): boolean {
    if (row === undefined || row.mark !== undefined) return false;
    const shown = tableOfKey(row.key) === this.#selection.table ? view(row) : undefined;
    if (shown === undefined) return false;
    return (
      shown === row || toggleRow(EMPTY_DIGEST, shown.offset, digestTimeOf(shown)) === held.digest
    );
  }

  #currentRow({ rows }: RoomStore, offset: number): LogRecord | undefined {
    const { room } = this.#parts.membership;
    const [row] = rows.between(room, { after: offset - 1, before: offset + 1 }, { count: 1 }).rows;
    return row && new LogRecord({ room, row });
  }

  async #inStep(run: Run, step: (store: RoomStore, view: View) => boolean): Promise<boolean> {
    const { membership, partition } = this.#parts;
    const { page } = membership;
    const view = await this.#audited.presentView();
    this.#check(run);
    return page.account
      .readsOf(true)
      .run(page, () => partition.ask((store) => store.step(() => step(store, view))));
  }

  async #until(run: Run, holds: () => boolean): Promise<void> {
    await this.#parts.membership.page.changes.until(() => run !== this.#run || holds());
    this.#check(run);
  }

  #check(run: Run): void {
    if (run !== this.#run) throw new Stopped();
  }

  get #tableId(): string {
    const { membership, partition } = this.#parts;
    return JSON.stringify([membership.room, partition.client.topic, this.#selection.table]);
  }
}
