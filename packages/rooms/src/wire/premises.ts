/**
 * A *premise* of a write is a pending write of the same browser that has changed one of its rows, or a row to which these
 * refer. If the earlier write makes a row private and is not stored, the later one must not put a secret into that row.
 * Nor must it if the earlier write makes the row public, and is stored although the user has cancelled it.
 */
import { hashOfText } from '../records/digest.ts';

/** The fields of one row that one pending write has changed last. Without any field, it stands for all of them. */
export type RowPremise = readonly [
  sequence: number,
  keyHash: number,
  tableHash: number,
  /** Of the table's schema, in which the fields have these names. */
  version: number,
  ...fieldHashes: number[],
];

/** Takes the place of premises that are too many: all writes to the room and topic from `-first` on, which are `count`. */
export type RangePremise = readonly [first: number, count: number];

/** The row has further, earlier premises. Each of its listed ones has named them too, so it is enough that one of these is stored. */
export type OmittedPremises = readonly [zero: 0, keyHash: number];

export type Premise = RowPremise | OmittedPremises | RangePremise;

/** The sequence number of a write that has failed on the device. */
export const NOT_STORED = 0;

/** No server finds this range stored. */
export const UNCHECKABLE: RangePremise = [-1, Number.MAX_SAFE_INTEGER];

/** A cancelled write that a server may have got. With only its sequence number, it may have changed anything. */
export type Withdrawn = RowPremise | WithdrawnSpan;

/** With `last`, it stands for all writes to the room and topic up to that one, although some may not be cancelled. */
export type WithdrawnSpan = readonly [sequence: number] | readonly [first: number, last: number];

/** So many cancelled writes are named one by one, and a span stands for the later ones. */
export const WITHDRAWN_MAX = 8;

/** Stands for a row's author among its fields. */
export const AUTHOR_FIELD = '\0author';

export const isRange = (premise: Premise): premise is RangePremise => premise[0] < 0;

export const isOfRow = (premise: Premise | Withdrawn): premise is RowPremise => premise.length > 2;

/** A collision only refuses a write needlessly, so short hashes do. */
export const hashOfName = (name: string): number => hashOfText(name) % 1_000_000;
