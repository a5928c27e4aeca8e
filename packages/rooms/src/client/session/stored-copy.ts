/**
 * One copy in memory, and the steps that bring the storage up to it. A step is a small transaction, because a `publish`
 * waits for the running one. After each step the stored copy may be old, but is never torn.
 *
 * Rows that need several steps are first stored as a *draft*: numbered lists of edits to the rows' table. An unfinished
 * load stays there. A finished one is *folded* into the table, which any later session can complete.
 *
 * The rows of a topic with queries have no table of their own. Their copy holds them in a row set (row-set.ts).
 */
import { ALL_OF_AUTHOR, editedBy, targetOf } from '../../records/changes.ts';
import type { Position } from '../../records/room-record.ts';
import { tableOfKey } from '../../queries/tables.ts';
import { SUMMARY_KEY } from '../../queries/virtual-topic.ts';
import { bytesOf } from '../record-bytes.ts';
import type { FencedStorage } from '../storage/fenced-storage.ts';
import { COPIES, erase, recordsTableOf } from '../storage/format.ts';
import type { CopiedRecord, CopyHead } from '../storage/format.ts';
import type { HolderState, SharedRow, Stamp } from '../storage/row-set-format.ts';
import type { StorageKey, StorageTransaction } from '../storage/storage.ts';
import { OrderedMap } from '../store/ordered-map.ts';
import type { KeyRange } from '../store/ordered-map.ts';
import { READ_RECORDS, STEP_RECORDS, type Holder, type OpenCopy, type RowSet } from './row-set.ts';

/** Rows by key, or events by offset. */
export type Records = OrderedMap<StorageKey, CopiedRecord>;
type Edit = readonly [key: StorageKey, record: CopiedRecord | undefined, ...unknown[]];
type Step = () => Promise<unknown>;

/** How far the rows that do not count yet have come. */
export interface Load {
  position: Position | undefined;
  ownSequence: number;
  deletedAt: number;
  loaded: number;
  total?: number | undefined;
}

/** A session of an earlier version leaves out `draft` when it changes the copy, which makes the draft void. */
export interface StoredHead extends CopyHead {
  /** Without `load` it is being folded. */
  readonly draft?: { readonly parts: number; readonly bytes: number; readonly load?: Load };
}

/** In front of the kind of a draft's own head, by which earlier versions evict and erase it like any copy. */
export const DRAFT = 'draft of ';
/** The kind in the head of rows that are being folded. It hides them from earlier versions. */
export const FOLDING = 'folding';

const STEP_BYTES = 2 ** 20;
/** About the space that it takes to hold a row of a set. */
const HOLD_BYTES = 40;
const NO_STAMP: Stamp = { connection: 0, offset: -1, ownSequence: 0 };

interface Mixed {
  readonly lacksRow: boolean;
  readonly ownSequence: number;
  /** Set when the storage has lost the copy, and with it the note of which rows it lacks. */
  readonly isDropped?: boolean;
}

/** The place of a copy in a row set. */
export interface Share {
  readonly set: RowSet;
  readonly holder: Holder;
}

export class StoredCopy implements OpenCopy {
  records: Records = new OrderedMap();
  draft: { readonly records: Records; readonly load: Load } | undefined;
  /** Whether the server has events in front of the stored ones. */
  hasOlder: boolean;
  /** The records below this offset are only in the storage. 0 if there are none. */
  floor: number;
  /** The edits, removals and erasures that have yet to reach those. */
  changes: CopiedRecord[] = [];
  /** How many of those are to be pushed out. */
  excess = 0;
  steps: Step[] = [];
  /** Whether the storage has a state that was complete. */
  isSaved: boolean;
  onSaved: (() => void) | undefined;
  /** Of the last change of `records`. */
  stamp = NO_STAMP;
  isLive: () => boolean = () => false;
  readonly differing = new Set<string>();
  /** What reading its rows from a set has found, until the server has brought the copy up to date. */
  mixed: Mixed | undefined;
  #share: Share | undefined;
  /** The stamp with which the differing rows were last offered to the set. */
  #offered = NO_STAMP;
  /** What the steps that are being planned store besides the head. */
  #planned: Omit<HolderState, 'head'> | undefined;
  readonly #storage: FencedStorage;
  readonly #key: string;
  readonly #table: string;
  #rewrites = 0;
  /** This and the following describe the storage after `steps`. */
  #head: StoredHead | undefined;
  #stored: Records = new OrderedMap();
  #bytes: number;
  #drafted: { records: Records; parts: number; bytes: number } | undefined;

  constructor(storage: FencedStorage, key: string, head: StoredHead | undefined, share?: Share) {
    this.#storage = storage;
    this.#key = key;
    this.#table = recordsTableOf(key);
    this.#head = head;
    this.isSaved = !!head?.completeAtMs;
    this.#bytes = head?.bytes ?? 0;
    this.hasOlder = head?.hasOlder ?? false;
    this.floor = head ? Number.MAX_SAFE_INTEGER : 0;
    this.#share = share;
    this.stamp = this.#offered = share?.holder.stored?.state.stamp ?? NO_STAMP;
  }

  /** A copy that has a table of its own keeps that until its rows have a stamp, and while it is loading. */
  get mayJoinSet(): boolean {
    return !this.#share && (!this.#head || (this.stamp !== NO_STAMP && !this.draft));
  }

  /** Whether the storage has this version of a row, or will have it after the steps. */
  hasPlanned({ key, offset }: CopiedRecord): boolean {
    return this.#stored.get(key!)?.offset === offset;
  }

  /** If no server has vouched for its rows in this session, they count like preloaded ones. */
  prepareMove({ position, ownSequence = 0 }: CopyHead): void {
    if (this.stamp === NO_STAMP)
      this.stamp = { connection: 0, offset: position?.offset ?? -1, ownSequence };
  }

  /** Reads up to `count` more events, or none if they change meanwhile. */
  async readEvents(count: number): Promise<void> {
    const { floor } = this;
    if (!floor) return;
    count = Math.min(count, READ_RECORDS - 1);
    let rewrites;
    const page = await this.#storage.transact('read', (it) => {
      rewrites = this.#rewrites;
      return this.#list(it, count + 1, { before: floor, isReversed: true });
    });
    if (floor !== this.floor || rewrites !== this.#rewrites) return;
    this.floor = page.splice(count).length && page.at(-1)!.offset;
    for (const stored of page) {
      const event = this.changes.reduce(changedBy, stored);
      this.records.set(stored.offset, event);
      this.#stored.set(stored.offset, event);
    }
  }

  async readRows(): Promise<void> {
    if (!this.floor) return;
    const { draft } = this.#head!;
    const stored = await (this.#share ? this.#readShared(this.#share) : this.#readOwn());
    const records = stored.snapshot();
    let parts = 0;
    for (; draft && parts < draft.parts; parts++) {
      const edits = await this.#storage.transact('read', (it) =>
        it.get(recordsTableOf(DRAFT + this.#key), parts),
      );
      for (const [key, row] of (edits ?? []) as Edit[]) records.set(key, row);
    }
    if (!this.floor) return;
    this.floor = 0;
    this.#stored = stored;
    this.#bytes = stored.scan().reduce((sum, row) => sum + bytesOf(row), 0);
    this.#drafted = draft && { records, parts, bytes: draft.bytes };
    this.draft = draft?.load && { records: records.snapshot(), load: { ...draft.load } };
    this.records = (this.draft ? stored : records).snapshot();
  }

  async #readOwn(): Promise<Records> {
    const stored: Records = new OrderedMap();
    for (let after: string | undefined; ;) {
      const page = await this.#storage.transact('read', (it) =>
        this.#list(it, READ_RECORDS, { after }),
      );
      for (const row of page) stored.set((after = row.key!), row);
      if (page.length < READ_RECORDS) return stored;
    }
  }

  /** The set may have later versions than the copy has got. The digest in `live` finds out whether those are right. */
  async #readShared({ set, holder }: Share): Promise<Records> {
    const stored: Records = new OrderedMap();
    let lacksRow = false;
    let hasNewer = false;
    let hasLaterConnection = false;
    let ownSequence = 0;
    stored.set(SUMMARY_KEY, holder.stored?.state.summary);
    await set.read(holder, (rows) => {
      for (const shared of rows) {
        const { key, row } = shared;
        const isHeld = shared.holders.includes(holder.id);
        if (!isHeld && !this.#isAddedLater(shared, holder)) continue;
        stored.set(key, row);
        if (row === undefined || !isHeld) this.differing.add(key);
        hasLaterConnection ||= shared.connection > this.stamp.connection;
        if (row === undefined) lacksRow = true;
        else if (row.offset > this.stamp.offset) {
          hasNewer = true;
          ownSequence = Math.max(ownSequence, shared.ownSequence);
        }
      }
    });
    // A version from after a restore can have a low offset, so the tab cannot tell that it has replaced the copy's own.
    if (holder.stored?.isMixed && hasLaterConnection && !hasNewer) lacksRow = true;
    if (this.floor) this.mixed = { lacksRow, ownSequence };
    return stored;
  }

  /** Whether a query has got a row that is newer than this copy of its whole table. */
  #isAddedLater({ key, row, connection }: SharedRow, { selection }: Holder): boolean {
    const isLater =
      row !== undefined && row.offset > this.stamp.offset && connection >= this.stamp.connection;
    return isLater && selection.limit === Infinity && tableOfKey(key) === selection.table;
  }

  /** The storage loses the copy. What is in memory stays. */
  dropped(): void {
    this.#share = undefined;
    this.mixed &&= { ...this.mixed, isDropped: true };
    this.differing.clear();
    this.hasOlder ||= this.floor > 0;
    this.floor = this.excess = this.#bytes = 0;
    this.#head = this.#drafted = undefined;
    this.#stored = new OrderedMap();
    this.isSaved = false;
    this.changes = [];
    this.steps = [];
  }

  /** Adds the steps to the present state, and returns the head that they end with. With `joined`, they move the rows there. */
  plan(latest: CopyHead, joined?: Share): StoredHead {
    const { draft, hasOlder, stamp } = this;
    const records = this.records.snapshot();
    const edits = records.diff(this.#stored);
    for (const [, record, earlier] of edits) this.#bytes += sizeOf(record) - sizeOf(earlier);
    const share = (this.#share ??= joined);
    const bytes = share ? HOLD_BYTES * records.size : this.#bytes;
    let head: StoredHead = { ...latest, hasOlder, bytes };
    if (this.mixed?.lacksRow && this.mixed.isDropped) head = { ...head, completeAtMs: undefined };
    if (share) {
      const summary =
        share.holder.selection.limit < Infinity ? records.get(SUMMARY_KEY) : undefined;
      this.#planned = { stamp, summary, rowBytes: this.#bytes };
      if (stamp !== this.#offered)
        for (const key of this.differing) edits.push([key, records.get(key), undefined]);
      this.#offered = stamp;
    }
    for (const change of this.changes) this.#planChange(change);
    if (head.kind === 'events') this.#planEvents(head, edits);
    else if (joined && this.#head) this.#planMove(head, records);
    else if (edits.length > 0 || !draft) this.#planRows(head, edits, records);
    this.#stored = records;
    if (draft) {
      const load = { ...draft.load };
      const size = this.#planDraft({ ...head, position: load.position }, draft.records.snapshot());
      head = { ...head, draft: { ...size, load } };
      this.#planEdits([], head);
    }
    if (head.completeAtMs && !this.isSaved)
      this.steps.push(async () => {
        this.isSaved = true;
        this.onSaved?.();
      });
    return (this.#head = head);
  }

  /** Events grow from the stored ones outwards, so no step leaves a gap. */
  #planEvents(head: CopyHead, edits: Edit[]): void {
    let position = this.#head?.position;
    const first = this.#stored.scan({}, 1)[0]?.offset ?? (position?.offset ?? -1) + 1;
    const older = edits.filter(([offset]) => (offset as number) < first).reverse();
    const parts = split([...older, ...edits.slice(older.length)]);
    const last = parts.pop()!;
    for (const part of parts) {
      for (const [, event] of part)
        if (event && event.offset > (position?.offset ?? -1)) position = positionOf(event);
      this.#planEdits(part, { ...head, position, hasOlder: true });
    }
    this.#planEdits(last, head);
    for (; this.excess > 0; this.excess -= Math.min(this.excess, STEP_RECORDS)) {
      const count = Math.min(this.excess, STEP_RECORDS);
      this.steps.push(async () => {
        const range = (): KeyRange => ({ before: this.floor });
        if ((await this.#rewrite(count, range, () => undefined)).length < count) this.floor = 0;
      });
    }
  }

  #planChange(change: CopiedRecord): void {
    const { steps, changes } = this;
    let range = rangeOf(change);
    const step: Step = async () => {
      const page = await this.#rewrite(
        STEP_RECORDS,
        () => range,
        (event) => changedBy(event, change),
      );
      range = { ...range, after: page.at(-1)?.offset };
      if (page.length < STEP_RECORDS) changes.shift();
      else steps.unshift(step);
    };
    steps.push(step);
  }

  #planRows(head: CopyHead, edits: Edit[], records: Records): void {
    const parts = split(edits);
    const last = parts.pop()!;
    const draft = parts.length > 0 && this.#planDraft(head, records);
    for (const part of parts)
      this.#planEdits(part, { ...head, kind: FOLDING, draft }, (transaction) =>
        transaction.put(COPIES, DRAFT + this.#key, { ...head, kind: DRAFT + head.kind, draft }),
      );
    this.#planEdits(last, head, this.#drafted && ((it) => erase(it, DRAFT + this.#key)));
    this.#drafted = undefined;
  }

  /** The copy's own table counts until the last step. */
  #planMove(head: CopyHead, records: Records): void {
    const parts = split(records.diff(new OrderedMap()));
    const last = parts.pop()!;
    for (const part of parts) this.#planShared(part, head, { isVoid: true });
    this.#planEdits(last, head, (transaction) => {
      erase(transaction, this.#key);
      erase(transaction, DRAFT + this.#key);
    });
    this.#drafted = undefined;
  }

  #planDraft(head: CopyHead, records: Records): { parts: number; bytes: number } {
    const key = DRAFT + this.#key;
    let { parts = 0, bytes = 0 } = this.#drafted ?? {};
    for (const part of split(records.diff(this.#drafted?.records ?? this.#stored))) {
      if (part.length === 0 && parts > 0) break;
      const at = parts++;
      for (const [, row] of part) bytes += sizeOf(row);
      this.#planWrite((transaction) => {
        const edits = part.map((edit) => edit.slice(0, 2));
        transaction.put(recordsTableOf(key), at, edits);
        transaction.put(COPIES, key, { ...head, kind: DRAFT + head.kind, bytes });
      });
    }
    this.#drafted = { records, parts, bytes };
    return { parts, bytes };
  }

  #planEdits(edits: Edit[], head: object, also?: (transaction: StorageTransaction) => void): void {
    if (this.#share) return this.#planShared(edits, head as CopyHead, { also });
    this.#planWrite((transaction) => {
      for (const [key, record] of edits) this.#put(transaction, key, record);
      transaction.put(COPIES, this.#key, head);
      also?.(transaction);
    });
  }

  #planShared(edits: Edit[], head: CopyHead, options: Parameters<RowSet['write']>[3]): void {
    const { set, holder } = this.#share!;
    const state = { ...this.#planned!, head };
    const rows = new Map(edits.map(([key, row]) => [key as string, row]));
    this.steps.push(() => set.write(holder, rows, state, options));
  }

  #planWrite(work: (transaction: StorageTransaction) => void): void {
    this.steps.push(() => this.#storage.transact('relaxed', work));
  }

  /** Changes events that are not in memory, and returns those that it has looked at. */
  async #rewrite(
    count: number,
    range: () => KeyRange,
    change: (event: CopiedRecord) => CopiedRecord | undefined,
  ): Promise<CopiedRecord[]> {
    let bytes = 0;
    const page = await this.#storage.transact('relaxed', async (transaction) => {
      this.#rewrites++;
      const events = await this.#list(transaction, count, range());
      for (const event of events) {
        const changed = change(event);
        if (changed !== event) this.#put(transaction, event.offset, changed);
        if (event.offset < this.floor) bytes += sizeOf(changed) - sizeOf(event);
      }
      return events;
    });
    if (this.#head) this.#bytes += bytes;
    return page;
  }

  #put(transaction: StorageTransaction, key: StorageKey, record: CopiedRecord | undefined): void {
    if (record) transaction.put(this.#table, key, record);
    else transaction.delete(this.#table, key);
  }

  #list(transaction: StorageTransaction, count: number, range: KeyRange): Promise<CopiedRecord[]> {
    return transaction.list(this.#table, count, range) as Promise<CopiedRecord[]>;
  }
}

export const positionOf = ({ offset, timestampMs }: Position): Position => ({
  offset,
  timestampMs,
});

/** The offsets of the events that an edit, a removal or an erasure may concern. */
export function rangeOf(change: CopiedRecord): KeyRange<number> {
  const offset = Number.parseInt(targetOf(change)!);
  return offset >= 0
    ? { after: offset - 1, before: offset + 1 }
    : { after: -1, before: change.offset };
}

export function changedBy(
  event: CopiedRecord | undefined,
  change: CopiedRecord,
): CopiedRecord | undefined {
  const target = targetOf(change)!;
  const isHit =
    target === ALL_OF_AUTHOR
      ? event?.author === change.author
      : event?.offset === Number.parseInt(target);
  return isHit ? (change.value ? editedBy(event!, change) : undefined) : event;
}

const sizeOf = (record: CopiedRecord | undefined): number => (record ? bytesOf(record) : 0);

/** Returns at least one part. */
function split(edits: readonly Edit[]): Edit[][] {
  const parts: Edit[][] = [[]];
  let bytes = 0;
  for (const edit of edits) {
    if (parts.at(-1)!.length >= STEP_RECORDS || bytes >= STEP_BYTES) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)!.push(edit);
    bytes += sizeOf(edit[1]);
  }
  return parts;
}
