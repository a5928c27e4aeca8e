/** The part of the test in `later-rows.ts` that depends on no row. It is remembered for each topic and verdict of a view. */
import { fieldOf, isSameValue, type Fields } from '@odradek/client/same-value';
import { changesTo, type FieldChanges } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import type { Choice } from './filled-fields.ts';
import { WILDCARD, madeUpFields, sourceOf } from './made-up-values.ts';
import { isAmong, namesAt, trailOf, versionsWithFunctions } from './migrated-names.ts';
import { MigrationTrial, resultOf, without } from './migration-trials.ts';

const VERDICTS_MAX = 256;
const SAMPLE = '7';

const divisionsByTopic = /*@__PURE__*/ new WeakMap<AnyTopic, Map<string, Division[]>>();

/** Whether these values in the hidden fields change a guarded field of the function's result. */
type Reaction = (values: Fields) => boolean;

/** How a verdict divides the fields of later rows at one migration. */
export interface Division {
  readonly version: number;
  readonly changes: FieldChanges;
  /** By the names that the function knows. */
  readonly hidden: readonly string[];
  /** Whether a field of the result must be independent of the hidden ones. */
  readonly isGuarded: (name: string) => boolean;
  /** Leaves out the hidden fields, and those that the migration adds. */
  readonly seenIn: (row: Fields) => Fields;
  /** Whether the function has the name of a hidden field in its source, or asks for one in a made-up row. */
  readonly isNamed: boolean;
  /** Whether a sample value in the hidden fields has an effect in a made-up row. */
  readonly reactsToSample: boolean;
  readonly sample: Fields;
  readonly reactionsOf: (row: Fields) => Reaction;
  /** For a row that has only what the function needs, so that no stored result conceals the effect. */
  readonly bareRowReactsTo: Reaction;
}

/** One for each migration whose function could compute a guarded field from a hidden one. */
export function divisionsOf(topic: AnyTopic, choice: Choice): readonly Division[] {
  let known = divisionsByTopic.get(topic);
  if (known === undefined || known.size >= VERDICTS_MAX) {
    known = new Map();
    divisionsByTopic.set(topic, known);
  }
  const id = choice.kind + JSON.stringify(choice.names);
  if (!known.has(id))
    known.set(
      id,
      versionsWithFunctions(topic).flatMap((it) => divide(topic, it, choice) ?? []),
    );
  return known.get(id)!;
}

function renamedFields(topic: AnyTopic): string[] {
  const names: string[] = [];
  for (let version = 2; version <= (topic.version ?? 1); version++)
    names.push(...Object.keys(changesTo(topic, version).rename ?? {}));
  return names;
}

function divide(topic: AnyTopic, version: number, choice: Choice): Division | undefined {
  const isExcept = choice.kind === 'except';
  // The app may change its array later.
  const names = [...choice.names];
  const changes = changesTo(topic, version);
  const named = names.flatMap((name) => namesAt(trailOf(topic, name), version));
  const aliases = renamedFields(topic).filter((name) => isAmong(topic, name, names));
  const isListed = (name: string): boolean =>
    named.includes(name) || names.includes(name) || aliases.includes(name);
  const isHidden = (name: string): boolean => isListed(name) === isExcept;
  // As for an old row, `only` may list a field that the function brings. One that it asks for is older.
  const asked = new MigrationTrial(topic, version, {}).missingFields();
  const isGuarded = (name: string): boolean =>
    !isHidden(name) && (isExcept || asked.includes(name));
  const hidden = isExcept ? named : asked.filter(isHidden);
  if (!isExcept && (hidden.length === 0 || !asked.some(isGuarded))) return undefined;
  const added = Object.keys(changes.add ?? {});
  const source = sourceOf(changes);
  const sample = Object.fromEntries(hidden.map((name) => [name, SAMPLE]));
  const reactionsOf = (row: Fields): Reaction => {
    const plain = resultOf(changes, row) ?? {};
    const isStable = (name: string): boolean =>
      isSameValue(fieldOf(resultOf(changes, row) ?? {}, name), fieldOf(plain, name));
    return (values) => {
      const result = resultOf(changes, { ...row, ...values }) ?? {};
      const differs = (name: string): boolean =>
        !isSameValue(fieldOf(result, name), fieldOf(plain, name)) &&
        isGuarded(name) &&
        isStable(name);
      return (
        Object.keys(result).some(differs) ||
        Object.keys(plain).some((name) => !Object.hasOwn(result, name) && differs(name))
      );
    };
  };
  const shown = asked.filter((name) => !isHidden(name));
  const rows = madeUpFields(topic, changes, shown);
  const asksForHidden = (row: Fields): boolean =>
    new MigrationTrial(topic, version, row).missingFields().some((name) => hidden.includes(name));
  const needed = resultOf(changes, {}) ? [] : shown;
  return {
    version,
    changes,
    hidden,
    isGuarded,
    seenIn: (row) => without(row, [...Object.keys(row).filter(isHidden), ...added]),
    isNamed: hidden.some((name) => source.includes(name)) || rows.some(asksForHidden),
    reactsToSample: rows.some((row) => reactionsOf(row)(sample)),
    sample,
    reactionsOf,
    bareRowReactsTo: reactionsOf(Object.fromEntries(needed.map((name) => [name, WILDCARD]))),
  };
}
