/**
 * A page follows a query as if it were a topic of rows, whose name has the selection. So its session copies, stores and
 * repairs the answer without knowing of queries. docs/internals/queries.md has the rules.
 */
import { serdes } from '@odradek/client/serdes';
import { END_OF_RUN, edgeBehind, isCut } from './cut-keys.ts';
import { ABOVE } from './index-key.ts';
import type { Chain, LinkSummary } from './relations/steps.ts';
import type { Indexing } from './row-keys.ts';
import { wholeTable } from './selection.ts';
import type { Selection } from './selection.ts';
import type { PackedGroup } from './totals/tally.ts';

/** Of the name as JSON in UTF-8. It has room for two bounds as large as a record may be, whose escapes can double them. */
export const nameBytesMaxOf = ({ recordBytes }: { readonly recordBytes: number }): number =>
  Math.max(1024 * 1024, 4 * recordBytes) + 16 * 1024;

/** The answer to a count, or to a query with a limit, has a `Summary` under this key, which no row can have. */
export const SUMMARY_KEY = '';

export interface Summary {
  readonly count?: number;
  /** In place of `count`, for a selection with a `grouping`. */
  readonly groups?: readonly PackedGroup[] | undefined;
  /** If more rows follow the window, the index key of its last row. */
  readonly last?: string;
  /** Only on a server, if the `last` of a sieve has a long text: the `edgeBehind` it, which pages of 0.3.0 can compare with their cut keys. */
  readonly lastRun?: string;
  /** Set if the last row of a window has a long text: its stored key. The server then sends the `edgeBehind` it as `last`. */
  readonly lastKey?: string | undefined;
  /** Of a relation. */
  readonly links?: readonly LinkSummary[];
}

/** A `lastRun` is sent as `last`, and `last` is then sent as `wholeLast`. */
export interface SentSummary extends Summary {
  readonly wholeLast?: string | undefined;
}

/** Takes the value under `SUMMARY_KEY`. */
export const summaryIn = (bytes: Uint8Array): SentSummary =>
  serdes.json.deserialize(bytes) as SentSummary;

/** The `last` of a summary as a page compares it. `placeAt` gives the index key of a row of the answer. */
export function lastIn(
  { last, wholeLast, lastKey }: SentSummary,
  { isDescending }: Selection,
  placeAt?: (storedKey: string) => string | undefined,
): string | undefined {
  if (wholeLast ?? !last) return wholeLast;
  if (lastKey === undefined) return isCut(last!) ? edgeBehind(last!, isDescending) : last;
  // Without that row, the answer proves nothing about its run.
  return placeAt?.(lastKey) ?? (isDescending ? last + END_OF_RUN : `${last!.slice(0, -1)} `);
}

/** Set if the selection stands for a relation (relations/steps.ts). */
export const chainIn = (selection: Selection): Chain | undefined =>
  (selection as { via?: Chain }).via;

/** All that a chain reads: its members, and then the steps of its sieve. */
export const readBy = (chain: Chain): readonly Selection[] => [
  ...chain,
  ...(chain[0].sieve?.steps ?? []),
];

/** Has no rows. It tells how far all of a page's queries of a topic in a room have come. */
export const headOf = (topic: string): string => `${topic}?`;

/** Has no rows either. The server ends it when the user loses a row or a field of the table. Earlier servers refuse this name. */
export const watchOf = (topic: string, table: string): string => `${topic}?!${table}`;

/** Takes the name of any copy. The result has no rows, and the server ends it at an erasure in the room. Earlier servers refuse it. */
export const erasuresOf = (name: string): string => `${name.split('?')[0]}?-`;

/**
 * If a selection has an `indexing`, that follows its fields, behind this name that no field can have. So earlier releases
 * take it for an index that they lack. Any further properties follow as one object, which they refuse.
 */
const END_OF_FIELDS = '';

type Packed = [
  table: string,
  index: readonly unknown[],
  isDescending: number,
  limit: number | null,
  ...ranges: (readonly string[])[],
];

/** All of the topic's own rows have the name of the topic. */
export function nameOf(topic: string, selection: Selection): string {
  const { table, fields, indexing, ranges, isDescending, limit, ...further } = selection;
  if (!table && limit === Infinity) return topic;
  const bounds = ranges.map(([from, to]) => (to === from + ABOVE ? [from] : [from, to]));
  const index: unknown[] = [...fields];
  if (Object.values(further).some(Boolean)) index.push(END_OF_FIELDS, indexing, further);
  else if (indexing) index.push(END_OF_FIELDS, indexing);
  const packed: Packed = [table, index, +isDescending, limit, ...bounds];
  return headOf(topic) + JSON.stringify(packed);
}

/** Takes a result of `nameOf` or of `headOf`. A head and a count have no rows. */
export const hasRows = (name: string): boolean =>
  !name.endsWith('?') && selectionIn(name).limit > 0;

/** Takes a result of `nameOf`, and checks nothing. */
export function selectionIn(name: string): Selection {
  const at = name.indexOf('?') + 1;
  if (at === 0) return wholeTable('');
  const [table, index, isDescending, limit, ...bounds] = JSON.parse(name.slice(at)) as Packed;
  const end = index.includes(END_OF_FIELDS) ? index.indexOf(END_OF_FIELDS) : index.length;
  return {
    ...(index[end + 2] as object | undefined),
    table,
    fields: index.slice(0, end) as string[],
    indexing: (index[end + 1] ?? undefined) as Indexing,
    ranges: bounds.map(([from, to = from + ABOVE]) => [from!, to]),
    isDescending: !!isDescending,
    limit: limit ?? Infinity,
  };
}
