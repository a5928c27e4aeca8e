/**
 * Under a view, one version of a row has several *forms*, which differ in their fields. So offsets do not tell whether a stored
 * row is as good as a preloaded one. A *claim* is what a preloaded answer tells about the rows that the user may see. Every store
 * of the tab corrects its stored rows by it, until the server has sent them.
 *
 * If both have the same offset, only their times order them, and those of an earlier release are by the device's clock. So a stored row never adds a field to
 * the preloaded form. It takes fields away if the clocks say that it is the later one.
 */
import type { RoomContext } from '../client/front/lazy-store.ts';
import type { Lane } from '../client/front/lanes.ts';
import type { RowsStore } from '../client/front/rows.ts';
import type { Corrections } from '../client/front/shown-offsets.ts';
import type { CopiedRecord } from '../client/storage/format.ts';
import { isSameRecord } from '../client/store/same-record.ts';
import { mayHidePartOf, mayLackFieldOf } from '../records/hidden-fields.ts';
import { STAMPED_MIN } from '../records/room-record.ts';
import { unescaped, type Preloaded, type PreloadedRecord } from './format.ts';

/** For each topic in each room, a tab keeps the latest claims, up to so many and with so many rows. */
const CLAIMS_MAX = 16;
const ROWS_MAX = 20_000;

export interface Claim {
  /** The name of the topic or the query. */
  readonly name: string;
  readonly user: string;
  readonly offset: number;
  readonly atMs: number;
  readonly rows: Map<string, CopiedRecord>;
  /** Whether the user could see no other row of the topic. For a query or a table, the floors tell that (floors.ts). */
  isWhole: boolean;
  /** The keys of the rows that the server has sent since, about which it no longer says anything. */
  readonly settled: Set<string>;
  /** Whether the tab has met a later form of one of its rows that lacks a field. */
  isContradicted: boolean;
}

class Claims implements Corrections {
  /** The latest first. */
  #all: Claim[] = [];
  readonly #user: RoomContext['user'];

  constructor(user: RoomContext['user']) {
    this.#user = user;
  }

  /** Returns the claim that the tab has already, if it has met the same answer before. */
  add(claim: Claim): Claim {
    const known = this.#all.find(
      ({ name, offset, atMs }) =>
        name === claim.name && offset === claim.offset && atMs === claim.atMs,
    );
    if (known) return known;
    let size = 0;
    this.#all = [claim, ...this.#all]
      .sort((one, other) => other.offset - one.offset || other.atMs - one.atMs)
      .filter(({ rows }, at) => at < CLAIMS_MAX && (size += rows.size) <= ROWS_MAX);
    return claim;
  }

  correct(row: CopiedRecord, offset: number, atMs: number): CopiedRecord | undefined {
    const user = this.#user()?.id;
    let corrected: CopiedRecord | undefined = row;
    let isDecided = false;
    for (const claim of this.#all) {
      if (!concerns(claim, row) || (user ?? claim.user) !== claim.user) continue;
      const claimed = claim.rows.get(row.key!);
      const isLater = offset > claim.offset || (offset === claim.offset && atMs > claim.atMs);
      const isSameVersion = claimed?.offset === row.offset;
      const isOtherForm = isSameVersion && !isSameRecord(claimed, row);
      const lacksField = isOtherForm && mayHidePartOf(row, claimed);
      if (isLater && lacksField) claim.isContradicted = true;
      if (isDecided || offset > claim.offset) continue;
      isDecided = true;
      // Until the user is known, only the store of `preloadedRows` shows what those add.
      const mayAdd = !isLater && !claim.isContradicted && (user !== undefined || !claim.isWhole);
      if (isOtherForm && (!lacksField || mayAdd)) corrected = claimed;
      else if (!claimed || (!isSameRecord(claimed, row) && mayLackFieldOf(claimed, row)))
        corrected = undefined;
    }
    return corrected;
  }

  settle(row: CopiedRecord, offset: number): void {
    for (const claim of this.#all) {
      if (!concerns(claim, row)) continue;
      const claimed = claim.rows.get(row.key!);
      if (isSameRecord(claimed, row)) continue;
      claim.settled.add(row.key!);
      if (offset >= claim.offset && claimed?.offset === row.offset) claim.isContradicted = true;
    }
  }

  settleAll(): void {
    for (const claim of this.#all) {
      claim.rows.clear();
      claim.settled.clear();
      claim.isWhole = false;
    }
  }
}

const concerns = (claim: Claim, { key, offset }: CopiedRecord): boolean =>
  offset >= 0 &&
  offset <= claim.offset &&
  (claim.isWhole || claim.rows.has(key!)) &&
  !claim.settled.has(key!);

/** The tab begins to show these preloaded rows. The result is undefined if no view has made them. */
export function addClaim(
  { room, lane }: { readonly room: RoomContext; readonly lane: Lane },
  preloaded: Preloaded,
  records: readonly PreloadedRecord[],
  isWhole: boolean,
): Claim | undefined {
  const last = records.at(-1);
  if (last === undefined || last.timestampMs < STAMPED_MIN) return undefined;
  const { shownOffsets, mirror, user } = room;
  const claims = (shownOffsets.correctionsOf(lane) as Claims | undefined) ?? new Claims(user);
  shownOffsets.setCorrections(lane, claims);
  const claim = claims.add({
    name: preloaded.topic,
    user: unescaped(preloaded.user),
    offset: last.offset,
    atMs: preloaded.atMs ?? 0,
    rows: new Map(records.flatMap((row) => (row.key && row.value ? [[row.key, row]] : []))),
    isWhole,
    settled: new Set(),
    isContradicted: false,
  });
  for (const store of mirror.lanes.watchersOf(lane))
    (store as Partial<RowsStore<unknown>>).review?.();
  return claim;
}
