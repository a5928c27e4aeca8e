/**
 * Migrates an old row for a user who sees only some of its fields. Runs with made-up values in the hidden fields decide
 * whether the user gets the row, and give its shown fields. If the function accepts no made-up value, runs with values
 * near the real ones decide, and the user gets the real result.
 */
import { fieldOf, isPlainObject, isSameValue, type Fields } from '@odradek/client/same-value';
import { changesTo, lifted, versionOf, withChanges } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import { IndexedField } from '../../queries/indexed-field.ts';
import { isWords } from '../../queries/search/hook.ts';
import type { Choice } from './filled-fields.ts';
import { MovedField } from './hidden-names.ts';
import { bytesOf, inputOf, knownPartOf, type KnownRow } from './known-row.ts';
import { isAmong, namesAt, trailOf, versionsWithFunctions } from './migrated-names.ts';
import {
  MigrationTrial,
  afterFunctions,
  differences,
  resultOf,
  without,
} from './migration-trials.ts';
import { fieldsFedBy } from './nearby-trials.ts';
import { listedFields } from './schema-fields.ts';

/** A shorter text can turn up in another field by chance. */
const TELLING_LENGTH_MIN = 6;

export interface MigratedRow {
  /** It may still have the hidden fields. */
  readonly row: KnownRow;
  /** The fields whose real values differ from those of the made-up runs. */
  readonly replaced: readonly string[];
  /** Whether a function has accepted no made-up value, so that its real result was taken. */
  readonly isUntested?: boolean;
}

/** How a view divides the fields of a row at one migration. */
interface Division {
  readonly trial: MigrationTrial;
  /** The fields that get made-up values. */
  readonly hidden: readonly string[];
  /** Whether a field of the result must be independent of the hidden ones. */
  readonly isGuarded: (name: string) => boolean;
}

/** Throws a `MovedField` if the made-up values show that a function computes a shown field from a hidden one. */
export function migratedFor(topic: AnyTopic, row: KnownRow, choice: Choice): MigratedRow {
  const from = versionOf(row.record);
  if (from >= (topic.version ?? 1)) return { row, replaced: [] };
  const versions = versionsWithFunctions(topic).filter((version) => version > from);
  const hidesNothing = choice.kind === 'except' && choice.names.length === 0;
  if (versions.length === 0 || hidesNothing) return { row, replaced: [] };
  const unstable: string[] = [];
  let isUntested = false;
  let value = inputOf(topic, row.record.value!);
  for (let version = from + 1; version <= topic.version!; version++) {
    const changes = changesTo(topic, version);
    const { rename = {}, convert = {} } = changes;
    const input = withChanges(value, { rename, convert });
    if (!versions.includes(version) || !isPlainObject(input)) {
      value = afterFunctions(changes, input);
      continue;
    }
    const { trial, hidden, isGuarded } = divide(topic, version, input, choice);
    const outcome = trial.outcomeWith(hidden);
    if (outcome === undefined) {
      const fed = fieldsFedBy(changes, input, hidden)?.find(isGuarded);
      if (fed !== undefined)
        throw new MovedField(`a migration of ${topic.name} computes ${fed} from a hidden field`);
      isUntested = true;
      value = afterFunctions(changes, input);
      const copy = fieldWithHiddenText(input, Object(value), hidden, isGuarded);
      if (copy !== undefined)
        throw new MovedField(`a migration of ${topic.name} copies a hidden field into ${copy}`);
      continue;
    }
    const shown = outcome.dependent.find(isGuarded);
    if (shown !== undefined)
      throw new MovedField(`a migration of ${topic.name} computes ${shown} from a hidden field`);
    unstable.push(...outcome.unstable);
    value = merged(outcome.result, resultOf(changes, input) ?? {}, isGuarded);
  }
  const tried = bytesOf(topic, value);
  const isSame = tried.length === row.whole.length && tried.every((it, at) => it === row.whole[at]);
  if (isSame) return { row, replaced: [], isUntested };
  const madeUp: Fields = Object(inputOf(topic, tried));
  const real: Fields = Object(inputOf(topic, row.whole));
  const indexed = neededByIndexes(topic, choice, madeUp, real);
  checkIndexed(topic, row, choice, indexed);
  const fields = merged(madeUp, real, (name) => !indexed.includes(name));
  return {
    row: { record: row.record, ...knownFormOf(topic, fields, choice) },
    replaced: differences(madeUp, real).filter((name) => !unstable.includes(name)),
    isUntested,
  };
}

/**
 * Takes the fields that an index needs with their real values, which differ from the made-up ones. That is harmless only
 * for a hidden field, and for one that differs in each run, such as the present time.
 */
function checkIndexed(
  topic: AnyTopic,
  row: KnownRow,
  choice: Choice,
  indexed: readonly string[],
): void {
  const shown = indexed.filter((name) => !isHiddenNow(topic, choice, name));
  if (shown.length === 0) return;
  const { value, headers } = row.record;
  const again = lifted(topic, { value, headers }).value!;
  const unstable = differences(Object(inputOf(topic, row.whole)), Object(inputOf(topic, again)));
  const field = shown.find((name) => !unstable.includes(name));
  if (field !== undefined)
    throw new MovedField(`a migration of ${topic.name} computes ${field} from a hidden field`);
}

/** The first guarded field of a result that contains the text of a hidden field, unless the user sees that text anyway. */
function fieldWithHiddenText(
  input: Fields,
  result: Fields,
  hidden: readonly string[],
  isGuarded: Division['isGuarded'],
): string | undefined {
  const textOf = (value: unknown): string =>
    (JSON.stringify(value) ?? '').replace(/^"|"$/g, '').toLowerCase();
  const seen = textOf(without(input, hidden));
  const secrets = hidden
    .map((name) => textOf(fieldOf(input, name)))
    .filter((text) => text.length >= TELLING_LENGTH_MIN && !seen.includes(text));
  return differences(input, result).find(
    (name) => isGuarded(name) && secrets.some((it) => textOf(fieldOf(result, name)).includes(it)),
  );
}

/**
 * An index has entries only for the real values, and would not find a row that is shown with others. Returns the fields
 * that must keep their real values for the indexes in which the user can find rows.
 */
function neededByIndexes(topic: AnyTopic, choice: Choice, madeUp: Fields, real: Fields): string[] {
  const indexed = Object.values(topic.indexes ?? {})
    .map((names) => names.map((name) => IndexedField.of(topic.value, name)))
    .filter(
      ([first]) =>
        first &&
        (first.effect === 'computed' ||
          isWords(first.name) ||
          !isHiddenNow(topic, choice, first.root)),
    )
    .flat();
  const valuesIn = (row: Fields): unknown[] => indexed.map((field) => field.valueIn(row));
  // The schema may compute an indexed field from other fields, so each field is tried.
  const harmless: string[] = [];
  return differences(madeUp, real).filter((name) => {
    const row = merged(madeUp, real, (it) => it === name || harmless.includes(it));
    const isNeeded = !isSameValue(valuesIn(row), valuesIn(real));
    if (!isNeeded) harmless.push(name);
    return isNeeded;
  });
}

/** A schema may compare a shown field with a hidden one. The row is not hidden just because these two do not fit now. */
function knownFormOf(topic: AnyTopic, fields: Fields, choice: Choice): Omit<KnownRow, 'record'> {
  const formOf = (value: Fields): Omit<KnownRow, 'record'> => {
    const whole = bytesOf(topic, value);
    return { whole, ...knownPartOf(topic, whole) };
  };
  try {
    return formOf(fields);
  } catch {
    const hidden = Object.keys(fields).filter((name) => isHiddenNow(topic, choice, name));
    return formOf(without(fields, hidden));
  }
}

/** Takes the name of a field in the server's version. */
const isHiddenNow = (topic: AnyTopic, { kind, names }: Choice, field: string): boolean =>
  kind === 'only'
    ? !names.includes(field)
    : names.some((name) => name === field || trailOf(topic, name).successors.includes(field));

function divide(topic: AnyTopic, version: number, row: Fields, { kind, names }: Choice): Division {
  const named = names.flatMap((name) => namesAt(trailOf(topic, name), version));
  const isListed = (name: string): boolean => named.includes(name) || isAmong(topic, name, names);
  const isHidden = (name: string): boolean => isListed(name) === (kind === 'except');
  const seen = without(row, Object.keys(row).filter(isHidden));
  const trial = new MigrationTrial(topic, version, seen);
  const missing = trial.missingFields();
  if (kind === 'except') {
    const hidden = [...new Set([...named, ...missing.filter(isHidden)])];
    return { trial, hidden, isGuarded: (name) => !isHidden(name) };
  }
  // A field that the migration brings is exempt: a view that names it in `only` was written for that migration.
  const isOlder = (name: string): boolean => Object.hasOwn(seen, name) || missing.includes(name);
  const isGuarded = (name: string): boolean => !isHidden(name) && isOlder(name);
  const known = new Set([...missing, ...(listedFields(topic)?.keys() ?? [])]);
  return { trial, hidden: [...known].filter(isHidden), isGuarded };
}

/** Takes the guarded fields from `madeUp`, also their order, and the others from `real`. */
function merged(madeUp: Fields, real: Fields, isGuarded: (name: string) => boolean): Fields {
  const fields = Object.keys({ ...madeUp, ...real }).map(
    (name) => [name, fieldOf(isGuarded(name) ? madeUp : real, name)] as const,
  );
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}
