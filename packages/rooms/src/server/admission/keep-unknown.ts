/**
 * Validates a user's write to a row under a view. If the row has fields that the schema does not know, the user has not
 * seen them (known-row.ts). So the write is checked against the row without them, and then gets them back.
 */
import { fieldOf, isPlainObject, isSameValue, type Fields } from '@odradek/client/same-value';
import { lifted, withVersion, type Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import type { Refused } from '../log/writes/write.ts';
import { validateWellFormed, whyTooLarge } from './gate.ts';
import type { Candidate, Origin, Validated } from './gate.ts';
import { validateKeepingHidden } from './keep-hidden.ts';
import { bytesOf, inputOf, knownPartOf, type KnownPart, type KnownRow } from './known-row.ts';
import { withUnknownFields } from './merge-unknown.ts';
import { workOf } from './metering.ts';
import { refused } from './validate-form.ts';
import type { Sight } from './views.ts';
import { WRITERS } from './writers.ts';

const PROBES_MAX = 256;
const FIELDS_TRIED_MAX = 64;

/** Fails as `validate` does. */
export async function validateUnderView(
  origin: Origin,
  table: AnyTopic,
  write: Candidate,
  sight: Sight,
): Promise<Validated | Refused> {
  const { hides, row } = sight;
  const validateAgainst = (before: Valued) =>
    hides
      ? validateKeepingHidden(origin, table, write, before, { ...sight, hides })
      : validateWellFormed(WRITERS.user, origin, table, write, before);
  if (row.bytes === row.whole || write.value === null) return validateAgainst(row.record);
  const unknown = new UnknownFields(origin, table, row);
  const verdict = await validateAgainst(unknown.knownRow());
  if ('reason' in verdict || verdict.content.value === null) return verdict;
  const content = unknown.putInto(verdict.content);
  const grows = content.value!.length > row.whole.length;
  if (grows && whyTooLarge(WRITERS.user, origin.services.app, write, content, undefined))
    return refused('RecordTooLarge', 'the write does not fit the rest of the row');
  return { content, seen: verdict.seen };
}

/** The unknown fields of one stored row. */
export class UnknownFields {
  readonly #origin: Origin;
  readonly #table: AnyTopic;
  readonly #row: KnownRow;
  readonly #whole: unknown;
  readonly #known: unknown;

  constructor(origin: Origin, table: AnyTopic, row: KnownRow) {
    this.#origin = origin;
    this.#table = table;
    this.#row = row;
    this.#whole = inputOf(table, row.whole);
    this.#known = inputOf(table, row.bytes);
  }

  knownRow(): Valued {
    const value = bytesOf(this.#table, this.#known, this.#row.record.value!);
    return { value, headers: this.#withVersion([]) };
  }

  /** Takes a valid value. */
  putInto(content: Valued): Valued {
    const table = this.#table;
    const bytes = lifted(table, content).value!;
    const written = inputOf(table, bytes);
    const merged = this.#harmlessPart(
      written,
      withUnknownFields(this.#whole, this.#known, written),
    );
    if (isSameValue(merged, written)) return content;
    const value = bytesOf(table, merged, this.#row.record.value!, content.value!);
    return { value, headers: this.#withVersion(content.headers) };
  }

  /**
   * A write can turn the row into another member of a union, which does read such a field. The user would then get the
   * field, and the rule would not have seen it. So only those are kept that stay unknown.
   */
  #harmlessPart(written: unknown, merged: unknown): unknown {
    const expected = this.#knownInput(written);
    const isHarmless = (value: unknown): boolean =>
      expected !== undefined && isSameValue(this.#knownInput(value), expected);
    if (isSameValue(merged, written) || isHarmless(merged)) return merged;
    this.#warn('a write has dropped an unknown field, which the schema would read in the new row');
    if (!isPlainObject(written) || !isPlainObject(merged)) return written;
    const names = Object.keys(merged).filter(
      (it) => !isSameValue(merged[it], fieldOf(written, it)),
    );
    let kept: Fields = written;
    for (const name of names.slice(0, FIELDS_TRIED_MAX)) {
      const next = { ...kept, [name]: merged[name] };
      if (isHarmless(next)) kept = next;
    }
    return kept;
  }

  #knownInput(input: unknown): unknown {
    const part = this.#knownPart(bytesOf(this.#table, input));
    return part && inputOf(this.#table, part.bytes);
  }

  /** Undefined if the value does not fit the schema. The user is charged for each run of the schema. */
  #knownPart(bytes: Uint8Array): KnownPart | undefined {
    const work = workOf(this.#table, bytes);
    const onProbe = (): void => void this.#origin.allowance?.take('work', work);
    onProbe();
    try {
      return knownPartOf(this.#table, bytes, { probesMax: PROBES_MAX, onProbe });
    } catch {
      return undefined;
    }
  }

  #withVersion(headers: Valued['headers']): Valued['headers'] {
    return withVersion(headers, this.#table.version ?? 1);
  }

  #warn(message: string): void {
    const { name } = this.#table;
    this.#origin.services.warnings.warn(message, { topic: name }, name);
  }
}
