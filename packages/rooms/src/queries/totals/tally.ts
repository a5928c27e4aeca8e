/** Keeps the counts and sums of rows by group. Servers and pages use the same code. */
import { versionOf, type Valued } from '@odradek/client/versions';
import { jsonOf, partOf } from '../index-key.ts';
import { valuesAt } from '../paths.ts';
import { outputOf, type RowsDescription } from '../row-keys.ts';
import type { Groups } from './api.ts';
import { exactOf, roundedOf } from './exact-sum.ts';

export const GROUPS_MAX = 1000;
/** Of the values of all groups together. */
export const GROUP_CHARACTERS_MAX = 64_000;

/** The property of a count's selection that asks for totals. */
export interface Grouping {
  readonly by?: string | undefined;
  readonly sums: readonly string[];
}

type Value = string | number | boolean | null;

/** A group in JSON. The list is empty for the rows without a value. */
export type PackedGroup = readonly [value: readonly Value[], count: number, ...sums: number[]];

interface Entry {
  readonly value: readonly Value[];
  count: number;
  readonly sums: bigint[];
}

const lengthOf = ([value]: readonly Value[]): number => `${value}`.length;

export class Tally {
  characters = 0;
  readonly #table: RowsDescription;
  readonly #grouping: Grouping;
  /** By the part of their value (index-key.ts). */
  readonly #entries = new Map<string, Entry>();
  #packed: PackedGroup[] | undefined;

  constructor(table: RowsDescription, grouping: Grouping, start: readonly PackedGroup[] = []) {
    this.#table = table;
    this.#grouping = grouping;
    for (const [value, count, ...sums] of start) this.#addTo(value, count, sums.map(exactOf));
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Set while it has more than an answer may have. */
  get excess(): string | undefined {
    if (this.size > GROUPS_MAX) return `totals may have ${GROUPS_MAX} groups`;
    if (this.characters <= GROUP_CHARACTERS_MAX) return undefined;
    return `the values of the groups of totals may have ${GROUP_CHARACTERS_MAX} characters together`;
  }

  /** It is the same list until something changes. */
  get packed(): readonly PackedGroup[] {
    return (this.#packed ??= [...this.#entries]
      .filter(([, { count }]) => count > 0)
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .map(([, { value, count, sums }]) => [value, count, ...sums.map(roundedOf)]));
  }

  /** Takes the row as its reader sees it, so a hidden field counts as missing. A row of a later version is left out. */
  add(row: Valued, sign: 1 | -1): void {
    if (versionOf(row) > (this.#table.version ?? 1)) return;
    const { by, sums } = this.#grouping;
    const fields = by === undefined ? sums : [by, ...sums];
    const output = outputOf(this.#table, fields, jsonOf(this.#table, row) ?? {}, row);
    const added = sums.map((field) =>
      valuesAt(output, field)
        .filter(Number.isFinite)
        .reduce<bigint>((sum, it) => sum + exactOf(sign * (it as number)), BigInt(0)),
    );
    const values = by === undefined ? [] : valuesAt(output, by).filter(partOf);
    if (values.length === 0) this.#addTo([], sign, added);
    for (const value of new Set(values)) this.#addTo([value as Value], sign, added);
  }

  #addTo(value: readonly Value[], count: number, sums: readonly bigint[]): void {
    const part = partOf(value[0]) ?? '';
    const known = this.#entries.get(part);
    const entry = known ?? { value, count: 0, sums: sums.map(() => BigInt(0)) };
    entry.count += count;
    for (const [at, sum] of sums.entries()) entry.sums[at]! += sum;
    const isEmpty = entry.count === 0 && !entry.sums.some(Boolean);
    if (isEmpty) this.#entries.delete(part);
    else this.#entries.set(part, entry);
    this.characters += (Number(!isEmpty) - Number(!!known)) * lengthOf(value);
    this.#packed = undefined;
  }
}

export const groupsOf = ({ sums: names }: Grouping, packed: readonly PackedGroup[]): Groups =>
  new Map(
    packed.map(([[value], count, ...sums]) => [
      value,
      { count, sums: Object.fromEntries(names.map((name, at) => [name, sums[at]!])) },
    ]),
  );
