/** Turns the conditions of one query into ranges of parts (index-key.ts), and checks them against the schema. */
import { INDEX_TYPES, problemOfType, type IndexValue, type RowFormat } from './field-types.ts';
import { ABOVE, TEXT_GOES_ON, cutPartOf, partOf, partOfKey, valueOfPart } from './index-key.ts';
import { IndexedField, orderedValueOf } from './indexed-field.ts';
import type { IndexRange } from './ranges.ts';
import type { Indexing } from './row-keys.ts';

/** Of one `in`, and of all combinations of the lists in one `where`. */
export const VALUES_MAX = 1000;

export interface Compared {
  readonly ranges: readonly IndexRange[];
  /** Whether each range stands for one value. */
  readonly isEqual: boolean;
}

const isDate = (value: unknown): value is { toJSON(): string | null } => 'toJSON' in Object(value);

/** Whether a condition is a value, and not an object with operators. */
export const isValue = (condition: unknown): boolean =>
  !condition || typeof condition !== 'object' || isDate(condition);

// oxlint-disable-next-line no-restricted-globals -- it parses a text, and reads no clock
const DATE = Date;
const ISO_DATE = /^(\d{4}|[+-]\d{6})-\d\d-\d\d(T|$)/;

export const problemOfValue = (
  format: RowFormat | undefined,
  indexing: Indexing,
  field: string,
  value: IndexValue,
): string | undefined =>
  problemOfType(
    format,
    field,
    value,
    indexing === 'output' && IndexedField.of(format, field).isConverted,
  );

export class Conditions {
  /** Set if the index cannot work, or if a value has a type that cannot match any row. */
  mismatch: string | undefined;
  indexing: Indexing;
  /** Whether a filter's test for equality takes the cut part of a long text (cut-keys.ts), which is as good, and short. */
  cuts: boolean | undefined;
  readonly format: RowFormat | undefined;
  readonly #name: string;

  /** `name` is that of the topic or the table. */
  constructor(name: string, format: RowFormat | undefined) {
    this.#name = name;
    this.format = format;
  }

  check(isRight: unknown, problem: string): void {
    if (!isRight) throw new RangeError(`a query of ${this.#name}: ${problem}`);
  }

  /** The form in which an index has a value of this field. Undefined if it has no order. */
  partOf(field: string, value: unknown): string | undefined {
    if (this.indexing !== 'output') return partOf(isDate(value) ? (value.toJSON() ?? NaN) : value);
    const isTextOfDate =
      typeof value === 'string' &&
      ISO_DATE.test(value) &&
      IndexedField.of(this.format, field).holdsDates &&
      DATE.parse(value) >= -Infinity;
    return partOf(orderedValueOf(isTextOfDate ? new DATE(value) : value));
  }

  /** Without a field, the condition is for the key. */
  compare(field: string | undefined, condition: unknown, mayCut?: boolean): Compared {
    const name = field ?? 'key';
    const types = new Set<string>();
    const isEqual = isValue(condition) || Object.hasOwn(condition as object, 'in');
    const equal = (value: unknown): IndexRange => {
      const part = (
        field
          ? (mayCut && this.cuts && isEqual && cutPartOf(value)) || this.partOf(field, value)
          : typeof value === 'string' && partOfKey(value)
      ) as string;
      if (!part)
        this.check(
          0,
          `${name} cannot be compared with ${String(value)}, of the type ${typeof value}`,
        );
      // A server of 0.3.0 would compare it with cut keys. It refuses this indexing, which has the same rows here.
      if (part.includes(TEXT_GOES_ON)) this.indexing ??= 'stored';
      const type = INDEX_TYPES[Number(part[0])]!;
      if (field && !types.has(type))
        this.mismatch ??= problemOfValue(this.format, this.indexing, field, valueOfPart(part));
      types.add(type);
      return [part, part + ABOVE];
    };
    if (isValue(condition)) return { ranges: [equal(condition)], isEqual };
    const ranges = rangesOf(condition as object, equal);
    this.check(
      ranges,
      `${name} takes gt, gte, lt and lte, or \`in\` with at most ${VALUES_MAX} values`,
    );
    if (types.size > 1 && !isEqual)
      this.mismatch ??= `the bounds of ${name} must have one type, but have ${[...types].join(' and ')}`;
    return { ranges: ranges!, isEqual };
  }
}

/** Undefined if the condition is invalid. */
function rangesOf(
  condition: object,
  equal: (value: unknown) => IndexRange,
): IndexRange[] | undefined {
  const bounds: [string, unknown][] = Object.entries(condition);
  const froms = [''];
  const tos = [ABOVE];
  for (const [bound, value] of bounds) {
    if (bound === 'in' && bounds.length === 1 && Array.isArray(value) && value.length <= VALUES_MAX)
      return [...new Map(value.map(equal))].sort(([one], [other]) => (one < other ? -1 : 1));
    if (!/^[gl]te?$/.test(bound)) return undefined;
    if (value === undefined) continue;
    const [at, behind] = equal(value);
    const type = +at[0]!;
    froms.push(bound === 'gt' ? behind : bound === 'gte' ? at : `${type}`);
    tos.push(bound === 'lt' ? at : bound === 'lte' ? behind : `${type + 1}`);
  }
  const from = froms.sort().at(-1)!;
  const to = tos.sort()[0]!;
  return Array.isArray(condition) ? undefined : from < to ? [[from, to]] : [];
}
