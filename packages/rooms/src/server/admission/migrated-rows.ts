/**
 * Migrates an old row for a user who sees only some of its fields. The user gets what the functions of the migrations
 * make of these fields, so neither the values nor the absence of the row can tell of the hidden ones.
 */
import { fieldOf, isPlainObject, type Fields } from '@odradek/client/same-value';
import { changesTo, versionOf, withChanges } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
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
import { listedFields } from './schema-fields.ts';

export interface MigratedRow {
  /** It still has the hidden fields. */
  readonly row: KnownRow;
  /** The fields whose real values differ from those of the made-up runs. `row` has a real one only if an index needs it. */
  readonly replaced: readonly string[];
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
  const versions = versionsWithFunctions(topic).filter((version) => version > from);
  const hidesNothing = choice.kind === 'except' && choice.names.length === 0;
  if (versions.length === 0 || hidesNothing) return { row, replaced: [] };
  const unstable: string[] = [];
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
      const real = resultOf(changes, input) ?? {};
      const untouched = resultOf({ remove: changes.remove ?? [] }, input)!;
      if (differences(untouched, real).some(isGuarded))
        throw new MovedField(
          `a migration of ${topic.name} accepts no made-up value for the hidden fields: let it pass a row without them, or change them with \`convert\``,
        );
      value = real;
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
  if (isSame) return { row, replaced: [] };
  const madeUp: Fields = Object(inputOf(topic, tried));
  const real: Fields = Object(inputOf(topic, row.whole));
  const differing = differences(madeUp, real);
  // An index has the real values, and would not find a row that is shown with others.
  const indexed = Object.values(topic.indexes ?? {}).flat();
  const whole = differing.some((name) => indexed.includes(name))
    ? bytesOf(
        topic,
        merged(madeUp, real, (name) => !indexed.includes(name)),
      )
    : tried;
  return {
    row: { record: row.record, whole, ...knownPartOf(topic, whole) },
    replaced: differing.filter((name) => !unstable.includes(name)),
  };
}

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
