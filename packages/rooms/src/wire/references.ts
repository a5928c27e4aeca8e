/**
 * A reference takes the place of a row in the body of `records`, if the page already has that version of the row in its copy
 * for another `follow`. That other request is the *lender*.
 *
 * A reference is encoded as a record without a value, so it keeps its place among the rows of its frame. Its offset names the
 * lender, and its time is the digest of the row. No other record has such an offset: the lowest is that of a summary, -1.
 *
 * A `follow` can also *offer* rows that the page has only in its storage. A reference to such a row names that request itself.
 */
import { EMPTY_DIGEST, digestTimeOf, toggleRow } from '../records/digest.ts';
import type { RoomRecord } from '../records/room-record.ts';

/** The offset of a reference to the request with the id 0. */
const FIRST_OFFSET = -2;

/** Differs between two versions of a row, and between two forms in which views show one version. */
export const digestOfRow = (row: RoomRecord): number =>
  toggleRow(EMPTY_DIGEST, row.offset, digestTimeOf(row));

export const referenceTo = (row: RoomRecord, lenderId: number): RoomRecord => ({
  offset: FIRST_OFFSET - lenderId,
  timestampMs: digestOfRow(row),
  key: row.key,
  author: null,
  value: null,
  headers: [],
});

/** Undefined if the record is no reference. */
export const lenderIdOf = ({ offset }: RoomRecord): number | undefined =>
  offset <= FIRST_OFFSET ? FIRST_OFFSET - offset : undefined;

export const refersTo = (reference: RoomRecord, row: RoomRecord): boolean =>
  reference.timestampMs === digestOfRow(row);

/** The most rows in an offer. */
export const OFFERED_ROWS_MAX = 1000;
/** What each row adds to an offer: 30 bits of its digest, in base 32. */
export const OFFER_CHARACTERS = 6;

export const offerOf = (rows: readonly RoomRecord[]): string =>
  rows.map((row) => (digestOfRow(row) >>> 2).toString(32).padStart(OFFER_CHARACTERS, '0')).join('');

/** Splits an offer into those of its single rows. */
export const offeredIn = (offer: string): string[] =>
  Array.from({ length: offer.length / OFFER_CHARACTERS }, (_, at) =>
    offer.slice(at * OFFER_CHARACTERS, (at + 1) * OFFER_CHARACTERS),
  );
