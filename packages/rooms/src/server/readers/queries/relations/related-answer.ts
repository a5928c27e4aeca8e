/**
 * The rows of one relation, or their numbers. It follows the whole chain from the query's own window on, and sends only the
 * rows of the last level. docs/internals/relations.md has the design.
 */
import { ALL_KEYS, type IndexRange } from '../../../../queries/ranges.ts';
import { linkOfRow } from '../../../../queries/relations/link-of-row.ts';
import type { Chain } from '../../../../queries/relations/steps.ts';
import { readBy, type Summary } from '../../../../queries/virtual-topic.ts';
import type { RoomStore } from '../../../../store/state/room-store.ts';
import type { View } from '../../../admission/views.ts';
import type { LogRecord } from '../../../log/log-record.ts';
import type { SavedAnswer } from '../../saved-request.ts';
import type { Answer, Beginning, Outlet, RowChange, Tools } from '../answer.ts';
import { Level, type ChainLevel, type Intervals, type Listen } from './level.ts';
import { RelatedCopy } from './related-copy.ts';
import { SievedLevel } from './sieved-level.ts';

export class RelatedAnswer implements Answer {
  /** Its levels listen by themselves. */
  readonly ranges: readonly IndexRange[] = [];
  readonly #outlet: Outlet;
  readonly #chain: Chain;
  readonly #listen: Listen;
  readonly #copy: RelatedCopy;
  #view: View | undefined;
  /** Empty until its first step, and again after `doubt`. */
  #levels: ChainLevel[] = [];
  /** After a suspension it does not know its links. So it listens to all rows of its indexes, until one of them changes. */
  #asleep: { readonly saved: SavedAnswer; readonly intervals: readonly Intervals[] } | undefined;
  /** A change comes once for each index of its table that it touches. This is the last one, until the next `flush`. */
  #applied: RowChange | undefined;

  constructor(outlet: Outlet, chain: Chain, beginning: Beginning, listen: Listen = () => []) {
    const { after, saved } = beginning;
    const hasRows = chain.at(-1)!.limit > 0 && (!!saved || after !== undefined);
    this.#outlet = outlet;
    this.#chain = chain;
    this.#listen = listen;
    this.#copy = new RelatedCopy(outlet, hasRows ? beginning : undefined);
    if (saved)
      this.#asleep = { saved, intervals: readBy(chain).map((it) => listen(it, [], ALL_KEYS)) };
  }

  get bytes(): number {
    return this.#levels.reduce((sum, { bytes }) => sum + bytes, this.#copy.bytes);
  }

  get hasWork(): boolean {
    if (this.#asleep || this.excess) return false;
    return !this.#isWhole || !!this.#copy.unsettled || this.#copy.differs;
  }

  get excess(): string | undefined {
    return this.#levels[0]?.excess;
  }

  get digest(): number {
    return this.#copy.digest;
  }

  get summary(): Summary | undefined {
    return this.#asleep ? undefined : (this.#levels.at(-1)?.summary ?? { links: [] });
  }

  open(view: View): void {
    this.#view = view;
  }

  doubt(): void {
    this.#stopListening();
    this.#copy.wantNothing();
  }

  forget(offsets: readonly number[]): void {
    this.#copy.forget(offsets);
  }

  apply(change: RowChange): void {
    if (this.#asleep) return this.doubt();
    const applied = this.#applied;
    if (applied && applied.before === change.before && applied.after === change.after) return;
    this.#applied = change;
    for (const level of this.#levels) level.apply(change);
  }

  hasOnlyHiddenPartOf(row: LogRecord): boolean {
    const verdicts = this.#levels.flatMap((it) => it.hasOnlyHiddenPartOf(row) ?? []);
    return verdicts.length > 0 && verdicts.every(Boolean);
  }

  flush(): void {
    this.#applied = undefined;
    for (const level of this.#levels) level.flush();
    this.#copy.send(this.#isWhole);
  }

  close(): void {
    this.#stopListening();
    this.#copy.close();
  }

  async work(tools: Tools): Promise<void> {
    while (this.hasWork)
      if (this.#copy.unsettled && this.#isWhole) await this.#copy.settle(tools);
      else await tools.step((store, count) => this.#scan(store, count));
  }

  save(): SavedAnswer {
    return this.#asleep?.saved ?? { digest: this.digest };
  }

  /** Whether it knows all of its rows. */
  get #isWhole(): boolean {
    return this.#levels.length > 0 && !this.#levels.some((it) => it.hasWork);
  }

  #scan(store: RoomStore, count: number): number {
    if (this.#levels.length === 0) {
      this.#levels = this.#chain.map((_, at) => this.#levelAt(at));
      // Each other step is the last one of another answer.
      if (this.#chain.length > 1) this.#outlet.links?.checkChildren(this.#chain.at(-1)!);
    }
    let cost = 0;
    let isAboveWhole = true;
    for (const level of this.#levels) {
      level.flush();
      // Otherwise it would read the links of rows that are about to leave.
      if (isAboveWhole) cost += level.scan(store, count - cost);
      isAboveWhole &&= !level.hasWork;
    }
    if (isAboveWhole) cost += this.#copy.readDue(store, this.#view!, count - cost);
    this.#copy.send(isAboveWhole);
    return cost;
  }

  #levelAt(at: number): ChainLevel {
    const onRow = (key: string, row: LogRecord | undefined): void => {
      const below = this.#levels[at + 1] as Level | undefined;
      if (below)
        below.setLink(key, row && linkOfRow(level.table, row, below.step, this.#outlet.links));
      else this.#copy.want(key, row);
    };
    const maySend = (): boolean => this.#copy.hasRoom;
    const host = { outlet: this.#outlet, listen: this.#listen, maySend, onRow };
    const [root] = this.#chain;
    const level: ChainLevel =
      at === 0 && root.sieve
        ? new SievedLevel(host, root, this.#view!)
        : new Level(host, this.#chain[at]!, this.#view!, at === 0);
    return level;
  }

  #stopListening(): void {
    for (const level of this.#levels.splice(0)) level.close();
    for (const [at, intervals] of this.#asleep?.intervals.entries() ?? [])
      this.#listen(readBy(this.#chain)[at]!, intervals, []);
    this.#asleep = undefined;
  }
}
