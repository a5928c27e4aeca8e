/**
 * A write stores the result of a migration as ordinary fields. So a row that was written after a migration is tested, too.
 * It stands in for one that the migration's function could have got.
 */
import { fieldOf, isSameValue, type Fields } from '@odradek/client/same-value';
import { versionOf, type FieldChanges } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import type { Choice } from './filled-fields.ts';
import { MovedField, isCurrent } from './hidden-names.ts';
import { inputOf, type KnownRow } from './known-row.ts';
import { divisionsOf, type Division } from './later-divisions.ts';
import { WILDCARD, madeUpFields } from './made-up-values.ts';
import { namesAt, trailOf } from './migrated-names.ts';
import { FIELDS_TRIED_MAX, MigrationTrial, differences } from './migration-trials.ts';
import { resultOf, without, type Outcome } from './migration-trials.ts';
import { fieldsFedBy, fieldsFedInLaterRow } from './nearby-trials.ts';

const REMEMBERED_MAX = 256;

/** By topic, and by a version with its hidden fields. No row has a part in these. */
const outcomesByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, Map<string, Outcome | undefined>>();

/** One migration, and how a view divides a later row for it. */
interface Case {
  readonly topic: AnyTopic;
  readonly version: number;
  readonly changes: FieldChanges;
  /** The row as it is stored. */
  readonly fields: Fields;
  /** The row without the hidden fields, and without those that the migration adds. */
  readonly seen: Fields;
  /** By the names that the function knows. */
  readonly hidden: readonly string[];
  /** Whether a field of the result must be independent of the hidden ones. */
  readonly isGuarded: (name: string) => boolean;
}

/**
 * Throws if a migration that the row has passed computes a shown field from a hidden one. Returns false if a function
 * accepts no made-up value. `stored` has the names of the row's known fields.
 */
export function checkLaterRow(
  topic: AnyTopic,
  row: KnownRow,
  stored: readonly string[],
  choice: Choice,
): boolean {
  const { kind, names } = choice;
  if (names.length === 0 || (topic.version ?? 1) === 1) return true;
  const written = versionOf(row.record);
  const divisions = divisionsOf(topic, choice).filter((it) => it.version <= written);
  if (divisions.length === 0) return true;
  const fields: Fields = Object(inputOf(topic, row.record.value!));
  const retired =
    kind === 'only' ? [] : names.filter((name) => !isCurrent(topic, row, stored, name));
  let isTested = true;
  for (const division of divisions) {
    const { version, changes, hidden, isGuarded } = division;
    const seen = division.seenIn(fields);
    const it = { topic, version, changes, fields, seen, hidden, isGuarded };
    if (kind === 'only') {
      testedOutcome(it);
      continue;
    }
    const earlier = retired.flatMap((name) => namesAt(trailOf(topic, name), version));
    if (earlier.length > 0 && !checkRetired({ ...it, hidden: earlier })) isTested = false;
    if (!checkExcept(it, division, earlier.length > 0)) isTested = false;
  }
  return isTested;
}

/**
 * For the hidden fields that the schema no longer has. The function may have moved them, so the row's other values are tried
 * in them. Returns false if the function accepts nothing that is tried.
 */
function checkRetired(it: Case): boolean {
  const { topic, changes, fields, hidden, isGuarded } = it;
  const { trial, outcome } = trialOf(it);
  if (outcome !== undefined) {
    const fed = [...outcome.dependent, ...hidden.flatMap((name) => trial.destinationsOf(name))];
    refuse(topic, fed.find(isGuarded));
    return true;
  }
  const asked = trial.missingFields().filter((name) => hidden.includes(name));
  const shown = without(
    fields,
    Object.keys(fields).filter((name) => !isGuarded(name)),
  );
  const fed = fieldsFedInLaterRow(changes, shown, asked);
  const gone = fed ? undefined : asked.find((name) => !Object.hasOwn(fields, name));
  if (gone !== undefined)
    throw new MovedField(
      `a migration of ${topic.name} may have moved ${gone}, which this row lacks: if the field is gone, take it out of the view`,
    );
  refuse(topic, fed?.find(isGuarded));
  return fed !== undefined;
}

/** Hides a row only if a run shows that a guarded field depends on a hidden one. Returns false as `checkLaterRow` does. */
function checkExcept(it: Case, division: Division, hasRetired: boolean): boolean {
  const { topic, version, changes, seen, hidden, isGuarded } = it;
  const values = realValuesOf(it);
  if (!division.isNamed && !division.reactsToSample && !hasRetired) {
    // The function seems only to pass the hidden fields on, which a few runs with the row's own values confirm.
    const reactsTo = division.reactionsOf(seen);
    if (reactsTo(values) || division.bareRowReactsTo(values))
      refuse(topic, fieldFromRealValues(it, seen));
    // A helper may use them only in rows like this one, and a write may have changed them since.
    const isAsked = new MigrationTrial(topic, version, seen).asksFor(hidden);
    if (!isAsked && !reactsTo(division.sample)) return true;
  }
  if (testedOutcome(it) !== undefined) return true;
  const real = { ...seen, ...values };
  const result = resultOf(changes, real) ?? {};
  // `fieldsFedBy` suspects each changed field of having a dropped one, which is no evidence.
  const kept = hidden.filter((name) => fieldOf(result, name) !== undefined);
  refuse(topic, fieldsFedBy(changes, real, kept)?.find(isGuarded));
  return !division.isNamed;
}

/** Throws if a guarded field depends on a hidden one. Undefined if the function accepts nothing that is tried. */
function testedOutcome(it: Case): Outcome | undefined {
  const outcome = trialOf(it).outcome ?? outcomeWithoutRow(it);
  if (outcome === undefined) return undefined;
  refuse(it.topic, outcome.dependent.find(it.isGuarded) ?? fieldFromRealValues(it, outcome.input));
  return outcome;
}

function trialOf({ topic, version, seen, hidden }: Case): {
  trial: MigrationTrial;
  outcome: Outcome | undefined;
} {
  const first = new MigrationTrial(topic, version, seen);
  const outcome = first.outcomeWith(hidden);
  if (outcome !== undefined) return { trial: first, outcome };
  // The function may need fields that only earlier rows have.
  const missing = first.missingFields().filter((name) => !hidden.includes(name));
  const earlier = Object.fromEntries(missing.map((name) => [name, WILDCARD]));
  const trial = new MigrationTrial(topic, version, { ...seen, ...earlier });
  return { trial, outcome: trial.outcomeWith(hidden) };
}

/** For a function that refuses the shown fields in their later form. They get made-up values, too. */
function outcomeWithoutRow({ topic, version, changes, hidden }: Case): Outcome | undefined {
  const outcomes = outcomesByTopic.get(topic) ?? new Map<string, Outcome | undefined>();
  outcomesByTopic.set(topic, outcomes);
  const id = JSON.stringify([version, hidden]);
  if (outcomes.has(id)) return outcomes.get(id);
  const asked = new MigrationTrial(topic, version, {}).missingFields();
  const shown = asked.filter((name) => !hidden.includes(name));
  let outcome: Outcome | undefined;
  for (const row of madeUpFields(topic, changes, shown))
    outcome ??= new MigrationTrial(topic, version, row).outcomeWith(hidden);
  if (outcomes.size >= REMEMBERED_MAX) outcomes.clear();
  outcomes.set(id, outcome);
  return outcome;
}

function realValuesOf({ topic, fields, hidden }: Case): Fields {
  const isStored = (name: string): boolean => Object.hasOwn(fields, name);
  let values: Fields = {};
  for (const name of hidden) {
    const stored = isStored(name) ? name : trailOf(topic, name).successors.find(isStored);
    if (stored !== undefined) values = { ...values, [name]: fields[stored] };
  }
  return values;
}

/**
 * Finds a guarded field that the function sets for the row's own hidden values, although no made-up one has that effect. The
 * row may have the result already, so each field is also left out in turn. `input` is a row that the function accepts.
 */
function fieldFromRealValues(it: Case, input: Fields): string | undefined {
  const real = realValuesOf(it);
  if (Object.keys(real).length === 0) return undefined;
  const shown = without(input, it.hidden);
  const madeUp = without(input, Object.keys(shown));
  const names = Object.keys(shown).slice(0, FIELDS_TRIED_MAX);
  const runs = [shown, ...names.map((name) => without(shown, [name]))].flatMap((row) => {
    const result = resultOf(it.changes, { ...row, ...madeUp, ...real });
    const other = result && resultOf(it.changes, { ...row, ...madeUp });
    return other ? [{ row, result: result!, changed: differences(result!, other) }] : [];
  });
  // If the function always gives one value, and the row has another, the row tells nothing of the hidden fields.
  const isOverwritten = (name: string): boolean => {
    const values = runs.map(({ result }) => fieldOf(result, name));
    const isConstant = values.every((value) => isSameValue(value, values[0]));
    const hasIt = [name, ...trailOf(it.topic, name).successors].some((stored) =>
      isSameValue(fieldOf(it.fields, stored), values[0]),
    );
    return isConstant && !hasIt;
  };
  // A clock may have moved between two runs.
  const changesAgain = (row: Fields, name: string): boolean => {
    const [before, result, after] = [{}, real, {}].map((values) =>
      fieldOf(resultOf(it.changes, { ...row, ...madeUp, ...values }) ?? {}, name),
    );
    return isSameValue(before, after) && !isSameValue(before, result);
  };
  return runs
    .flatMap(({ row, changed }) =>
      changed.filter((name) => it.isGuarded(name) && changesAgain(row, name)),
    )
    .find((name) => !isOverwritten(name));
}

function refuse(topic: AnyTopic, field: string | undefined): void {
  if (field !== undefined)
    throw new MovedField(`a migration of ${topic.name} computes ${field} from a hidden field`);
}
