import { serdes } from '@odradek/client/serdes';
import type { Selection } from '../../../queries/selection.ts';
import { SUMMARY_KEY, type Summary } from '../../../queries/virtual-topic.ts';
import type { CopyChange, CopyUpdate, Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { Records } from '../../store/overlay.ts';
import type { RoomContext } from '../lazy-store.ts';
import { NOT_READY, loadingAfter } from '../loading.ts';
import type { AnyTopic } from '../messages.ts';
import type { Wanted } from '../wants.ts';
import type { Borrowed } from './borrowed-rows.ts';
import type { Known } from './coverage.ts';
import { checkStored, type Verdict } from './stored-check.ts';

/** A server of 0.3.0 takes a selection with an `indexing` for an index that its app lacks. Later servers name the fields. */
function explained(update: CopyUpdate, { indexing }: Selection): CopyUpdate {
  const { failure } = update;
  if (!indexing || !failure?.reason.includes(' without this index of ')) return update;
  const reason =
    'this server runs Odradek 0.3.0, which cannot answer this query: upgrade the servers before the pages';
  return { ...update, failure: { ...failure, reason } };
}

/** The keys of the rows that a render changes. */
export interface Taken {
  readonly changed: Set<string>;
  /** Those of copies that the session has emptied. */
  readonly replaced: Set<string>;
  /** The stored versions that have turned out to be outdated. */
  readonly outdated: CopiedRecord[];
  /** By key, the rows that have left an answer, each with the rank that it had there. */
  readonly left: Map<string, Borrowed>;
}

/** The session's copy of one virtual topic, in a tab. Updates wait until a render takes them. */
export class Answer {
  readonly rows = new Map<string, CopiedRecord>();
  /** The index keys of its rows, as far as they were needed. */
  readonly places = new WeakMap<CopiedRecord, string | undefined>();
  known: Known;
  marks = { lastOffset: -1, writer: '', ownSequence: 0 };
  /** Of two answers the one with the higher rank is right. It is Infinity while the answer is live. */
  rank = -1;
  wasLive = false;
  users = 0;
  /** The last one that has arrived. */
  latest: CopyUpdate | undefined;
  arrivedOffset = -1;
  readonly #room: RoomContext;
  readonly #wanted: Wanted;
  /** Set while stored rows that have arrived are being checked. The verdict waits for the render that takes them. */
  #check: Wanted | undefined;
  #verdict: Verdict | undefined;
  readonly #arrived: CopyUpdate[] = [];
  /** What the session has in place of the rows that `patch` has changed, and what that has added to a count. */
  readonly #patched: Records = new Map();
  #added: number | undefined;
  #isLive = false;

  constructor(
    room: RoomContext,
    topic: AnyTopic,
    name: string,
    selection: Selection,
    onUpdate: () => void,
    seed?: Seed,
  ) {
    this.#room = room;
    this.known = { selection, loading: NOT_READY, span: [-1, -1] };
    this.#wanted = room.wants.add<'rows'>({
      want: () => ({
        kind: 'rows',
        room: room.name,
        topic: name,
        seenOffset: this.marks.lastOffset,
        seed,
      }),
      onUpdate: (update) => {
        if (update.change) [seed, this.arrivedOffset] = [undefined, update.change.lastOffset];
        this.#isLive = update.isReady && !update.failure && room.status().connection === 'online';
        this.wasLive ||= this.#isLive;
        if (this.#isLive || update.change?.isFirst) this.#endCheck();
        if (!this.#isLive && update.change?.isFirst)
          this.#beginCheck(topic, update.change, onUpdate);
        this.#arrived.push((this.latest = explained(update, selection)));
        onUpdate();
      },
    });
  }

  /** A session of an earlier release cannot check. */
  get isChecking(): boolean {
    return this.#check !== undefined && this.#room.wants.version !== 1;
  }

  /** Whether it shows stored rows, which the server has yet to bring up to date. */
  get isBehind(): boolean {
    return this.known.loading.completeAtMs !== undefined && !this.latest!.isReady;
  }

  /** Whether the next `take` brings stored rows up to date. */
  get hasCaughtUp(): boolean {
    return this.known.loading.completeAtMs !== undefined && this.#isLive && this.rank < Infinity;
  }

  /** Keeps the prediction of an accepted write in an answer that is not live, until the server has brought that up to date. */
  patch(key: string, row: CopiedRecord | undefined, wasIn: boolean, isIn: boolean): void {
    const { rows, known } = this;
    if (known.selection.limit === 0) {
      this.#added = (this.#added ?? 0) + +isIn - +wasIn;
      this.known = { ...known, count: known.count! + +isIn - +wasIn, isLate: true };
    } else if (isIn || rows.has(key)) {
      if (!this.#patched.has(key)) this.#patched.set(key, rows.get(key));
      this.#set(key, row);
    }
  }

  /** Takes the updates up to an offset, and adds their keys. Returns whether those were all. */
  take({ changed, replaced, outdated, left }: Taken, upTo: number): boolean {
    const { rows } = this;
    for (let update; (update = this.#arrived[0]); this.#arrived.shift()) {
      const { change } = update;
      if ((change?.lastOffset ?? -1) > upTo) return false;
      if (this.#isLive || change?.isFirst) {
        for (const [key, row] of this.#patched) {
          changed.add(key);
          this.#set(key, row);
        }
        this.#patched.clear();
        this.#added = undefined;
      }
      if (change?.isFirst) {
        for (const key of rows.keys()) changed.add(key);
        if (change.lastOffset < 0) for (const key of rows.keys()) replaced.add(key);
        rows.clear();
      }
      for (const row of change?.records ?? []) {
        changed.add(row.key!);
        const before = row.value || row.key === SUMMARY_KEY ? undefined : rows.get(row.key!);
        const hasView = change!.hasView ?? true;
        if (before)
          left.set(row.key!, { row: before, rank: Math.max(this.rank, before.offset), hasView });
        this.#patched.delete(row.key!);
        this.#set(row.key!, row);
      }
      const { lastOffset, writer, ownSequence } = change ?? this.marks;
      const summary = rows.get(SUMMARY_KEY)?.value;
      const { count = 0, last } = summary ? (serdes.json.deserialize(summary) as Summary) : {};
      const rank = this.#isLive ? Infinity : lastOffset;
      if (rank !== this.rank) for (const key of rows.keys()) changed.add(key);
      const lacksRow =
        !this.#isLive && (change?.lacksRow || (rank === this.rank && this.known.lacksRow));
      const until = this.#isLive ? Infinity : (change?.heardOffset ?? lastOffset);
      this.rank = rank;
      this.marks = { lastOffset, writer, ownSequence };
      this.known = {
        count: count + (this.#added ?? 0),
        isLate: this.#added !== undefined,
        hasLater: !this.#isLive && this.known.hasLater,
        span: [lastOffset, until],
        isRead: true,
        last,
        lacksRow,
        selection: this.known.selection,
        loading: loadingAfter(this.known.loading, update, this.#room, !change),
      };
    }
    const verdict = this.#verdict;
    this.#verdict = undefined;
    if (verdict === undefined) return true;
    for (const row of verdict.outdated) {
      if (rows.get(row.key!) !== row) continue;
      this.patch(row.key!, undefined, true, false);
      outdated.push(row);
    }
    const lacksRow = this.known.lacksRow || verdict.lacksRow;
    this.known = { ...this.known, lacksRow, hasLater: verdict.hasLater };
    return true;
  }

  close(): void {
    this.#endCheck();
    this.#wanted.release();
  }

  #beginCheck(topic: AnyTopic, change: CopyChange, onEnd: () => void): void {
    const { selection } = this.known;
    if (selection.limit === 0 || change.lastOffset < 0) return;
    this.#check = checkStored(this.#room, topic, selection, change, (verdict) => {
      this.#check = undefined;
      this.#verdict = verdict;
      onEnd();
    });
  }

  #endCheck(): void {
    this.#check?.release();
    this.#check = this.#verdict = undefined;
  }

  #set(key: string, row: CopiedRecord | undefined): void {
    if (row?.value) this.rows.set(key, row);
    else this.rows.delete(key);
  }
}
