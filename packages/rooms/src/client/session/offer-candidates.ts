/** Reads the stored rows that a new copy may offer (offering-copy.ts). Its `follow` waits for that, so the read is always short. */
import { isSameIndex, mayHaveRowsOf } from '../../queries/overlap.ts';
import type { Selection } from '../../queries/selection.ts';
import { tableOfKey } from '../../queries/tables.ts';
import { SUMMARY_KEY, headOf, selectionIn } from '../../queries/virtual-topic.ts';
import { OFFERED_ROWS_MAX } from '../../wire/references.ts';
import type { Want } from '../link.ts';
import { copyKeyOf, type CopiedRecord, type CopyName } from '../storage/format.ts';
import type { SharedRow } from '../storage/row-set-format.ts';
import type { Cache } from './cache.ts';
import type { Holder, RowSet } from './row-set.ts';
import { baseOf } from './row-sets.ts';

/** If the device has no more than this of a topic in a room, all rows of the table are candidates. */
const PASS_BYTES_MAX = 256 * 1024;
/** So many such passes run at once, because a page may open a query for each line of a list. */
const PASSES_MAX = 8;
/** Otherwise only a few of the latest answers from the same index are read. */
const NEAR_BYTES_MAX = 64 * 1024;
const NEAR_SOURCES_MAX = 4;

interface Candidate {
  readonly row: CopiedRecord;
  /** A live copy has it, so the server refers to it without an offer. It still takes a place in the window. */
  readonly isLent: boolean;
}

/** By key. */
export type Candidates = Map<string, Candidate>;

/** A stored copy that may have rows for the new one. */
interface Source {
  readonly key: string;
  /** Undefined if it is in no row set. */
  readonly holder: Holder | undefined;
  readonly selection: Selection;
  readonly bytes: number;
  readonly usedAtMs: number;
}

const passCounts = /*@__PURE__*/ new WeakMap<Cache, number>();

/** Undefined if nothing is worth reading, as on a first visit. A window needs `picks`, which is as in its want. */
export function readCandidates(
  cache: Cache,
  { room, topic }: CopyName,
  picks: Want<'rows'>['picks'],
): Promise<Candidates> | undefined {
  const base = baseOf(topic);
  const set = cache.sets.of(room, base);
  const hasRows =
    set || (topic !== base && cache.heads.has(copyKeyOf({ kind: 'rows', room, topic: base })));
  if (!hasRows || topic === headOf(base)) return undefined;
  const wanted = selectionIn(topic);
  if (wanted.limit < Infinity && picks === undefined) return undefined;
  const sources = sourcesOf(cache, room, base, wanted);
  if (sources.length === 0) return undefined;
  const reader = new CandidateReader(cache, set, wanted.table);
  if (picks?.keys) return reader.byKeys(sources, picks.keys);
  const bytes = sources.reduce((sum, it) => sum + (it.holder ? 0 : it.bytes), set?.bytes ?? 0);
  const passCount = passCounts.get(cache) ?? 0;
  if (bytes <= PASS_BYTES_MAX && passCount < PASSES_MAX) {
    passCounts.set(cache, passCount + 1);
    return reader.all(sources).finally(() => passCounts.set(cache, passCounts.get(cache)! - 1));
  }
  const near = nearestOf(sources, wanted);
  return near.length > 0 ? reader.byHolders(near) : undefined;
}

function sourcesOf(cache: Cache, room: string, base: string, wanted: Selection): Source[] {
  const sources: Source[] = [];
  const queryPrefix = `${base}?[`;
  for (const [key, head] of cache.heads) {
    const isOfTopic = head.topic === base || head.topic.startsWith(queryPrefix);
    if (head.kind !== 'rows' || head.room !== room || !isOfTopic) continue;
    // The server knows the rows of an open copy that it has vouched for.
    const isLender = cache.verified.has(key) && !cache.spare.has(key);
    if (isLender || head.draft || head.completeAtMs === undefined) continue;
    const holder = cache.sets.shares.get(key)?.holder;
    const selection = holder?.selection ?? selectionIn(head.topic);
    if (!mayHaveRowsOf(wanted, selection)) continue;
    const bytes = holder?.stored?.state.rowBytes ?? head.bytes;
    sources.push({ key, holder, selection, bytes, usedAtMs: head.usedAtMs });
  }
  return sources;
}

function nearestOf(sources: readonly Source[], wanted: Selection): Source[] {
  const near: Source[] = [];
  let bytes = 0;
  const alike = sources.filter(
    ({ selection }) => wanted.limit === Infinity || isSameIndex(wanted, selection),
  );
  for (const source of alike.sort((one, other) => other.usedAtMs - one.usedAtMs)) {
    if (bytes + source.bytes > NEAR_BYTES_MAX) continue;
    bytes += source.bytes;
    if (near.push(source) === NEAR_SOURCES_MAX) break;
  }
  return near;
}

class CandidateReader {
  readonly #cache: Cache;
  readonly #set: RowSet | undefined;
  readonly #table: string;
  readonly #found: Candidates = new Map();

  constructor(cache: Cache, set: RowSet | undefined, table: string) {
    this.#cache = cache;
    this.#set = set;
    this.#table = table;
  }

  async byKeys(sources: readonly Source[], keys: readonly string[]): Promise<Candidates> {
    this.#addShared((await this.#set?.get(keys)) ?? []);
    return this.#withRowsOutsideSet(sources, keys);
  }

  async all(sources: readonly Source[]): Promise<Candidates> {
    await this.#set?.scan(this.#table, (rows) => this.#addShared(rows));
    return this.#withRowsOutsideSet(sources);
  }

  async byHolders(sources: readonly Source[]): Promise<Candidates> {
    await Promise.all(
      sources.map(
        ({ holder }) => holder && this.#set!.read(holder, (rows) => this.#addShared(rows)),
      ),
    );
    return this.#withRowsOutsideSet(sources);
  }

  /** These are the rows of copies that have tables of their own, or that have yet to be stored. */
  async #withRowsOutsideSet(
    sources: readonly Source[],
    keys?: readonly string[],
  ): Promise<Candidates> {
    for (const { key, holder } of sources) {
      const unsaved = this.#cache.unsavedCopy(key)?.records;
      let rows: readonly (CopiedRecord | undefined)[] = [];
      if (unsaved) rows = keys?.map((it) => unsaved.get(it)) ?? unsaved.scan({}, OFFERED_ROWS_MAX);
      else if (!holder) rows = await this.#cache.readOwnRows(key, keys);
      for (const row of rows) this.#add(row, false);
    }
    return this.#found;
  }

  #addShared(rows: readonly SharedRow[]): void {
    const isLive = (id: number): boolean => this.#set!.holders.get(id)?.copy?.isLive() ?? false;
    for (const { row, holders } of rows) this.#add(row, holders.some(isLive));
  }

  #add(row: CopiedRecord | undefined, isLent: boolean): void {
    if (!row?.value || row.key === SUMMARY_KEY || tableOfKey(row.key) !== this.#table) return;
    const known = this.#found.get(row.key!);
    if (known === undefined || known.row.offset < row.offset)
      this.#found.set(row.key!, { row, isLent });
  }
}
