/**
 * Validates a user's write to a row of which a view shows that user only some fields. It is checked against the row as
 * shown, so that no reason can quote the rest, and then gets the hidden fields back.
 */
import { fieldOf, isSameValue, type Fields } from '@odradek/client/same-value';
import { lifted, withVersion, type Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../app/rules.ts';
import { fieldsOf, joinFields } from '../../records/patch.ts';
import { liftedUpdate } from '../../records/updates.ts';
import type { Refused } from '../log/writes/write.ts';
import { parse } from './decode.ts';
import { withNumbersOf } from './exact-numbers.ts';
import { validateWellFormed, type Candidate, type Origin, type Validated } from './gate.ts';
import { outputOf } from './known-row.ts';
import { defaultedFields } from './page-defaults.ts';
import { listedFields } from './schema-fields.ts';
import { refused } from './validate-form.ts';
import type { Sight } from './views.ts';
import { WRITERS } from './writers.ts';

const IGNORED =
  'a write has a value for a hidden field, which is taken for a default and ignored: its page does not name its defaults';

/** Fails as `validate` does. */
export async function validateKeepingHidden(
  origin: Origin,
  table: AnyTopic,
  write: Candidate,
  row: Valued,
  { shown, hides, hidesRenamed, replaced = [] }: Sight & Required<Pick<Sight, 'hides'>>,
): Promise<Validated | Refused> {
  if (write.value === null)
    return refused('NotAllowed', 'you may not delete a row of which you see only some fields');
  const visible = await validateWellFormed(WRITERS.user, origin, table, write, shown);
  if ('reason' in visible) return visible;
  const own = presentFields(table, visible.content);
  if (own === undefined) return refused('InvalidRecord', 'the row must stay an object');
  const isHidden = (name: string): boolean =>
    hides(name) ||
    (hidesRenamed === true && !(name in Object(visible.seen)) && !fieldsOf(shown.value!).has(name));
  const hidden = namedFields(table, write).filter(isHidden);
  const named = write.removed ? hidden[0] : firstChosen(origin, table, write, own, hidden);
  if (named !== undefined)
    return refused(
      'NotAllowed',
      `you may not write the field ${JSON.stringify(named.slice(0, 200))}`,
    );
  const untouched = untouchedOf(table, write, replaced, shown, visible.content);
  const value = joinFields([
    // A migration may have added a hidden field.
    ...own.filter(([name]) => !isHidden(name) && !untouched.includes(name)),
    ...presentFields(table, row)!.filter(([name]) => hides(name) || untouched.includes(name)),
  ]);
  const headers = withVersion(write.headers, table.version ?? 1);
  const whole = { topic: write.topic, room: write.room, key: write.key, value, headers };
  const verdict = await validateWellFormed(WRITERS.user, origin, table, whole, row);
  if ('content' in verdict) return verdict;
  origin.services.warnings.warn('a write does not fit the fields that its author cannot see', {
    topic: table.name,
    room: write.room,
    reason: verdict.reason,
  });
  return refused(verdict.errorName, 'the write does not fit the rest of the row');
}

/** The `replaced` fields that a write leaves as its author has seen them. They keep their real values. */
function untouchedOf(
  table: AnyTopic,
  write: Candidate,
  replaced: readonly string[],
  shown: Valued,
  written: Valued,
): string[] {
  if (replaced.length === 0) return [];
  const named = write.removed ? namedFields(table, write) : [];
  const before = shown.value!;
  const after = lifted(table, written).value!;
  const [seen, sent] = [outputOrNothing(table, before), outputOrNothing(table, after)];
  // The write may have stored a default or a conversion, so the schema's output decides if it has the field.
  const isSame = (name: string): boolean =>
    Object.hasOwn(sent, name)
      ? isSameValue(fieldOf(seen, name), sent[name])
      : fieldsOf(before).get(name) === fieldsOf(after).get(name);
  return replaced.filter((name) => !named.includes(name) && isSame(name));
}

/** A page publishes the schema's output, with its defaults. Returns the first of the `hidden` fields whose value the user has chosen. */
function firstChosen(
  origin: Origin,
  table: AnyTopic,
  write: Candidate,
  own: readonly [string, string][],
  hidden: readonly string[],
): string | undefined {
  const defaulted = defaultedFields(table, write);
  const doubted = hidden.filter((name) => !defaulted.includes(name));
  if (doubted.length === 0) return undefined;
  const sent = new Map(own);
  const output = outputOrNothing(table, joinFields(own.filter(([name]) => !hidden.includes(name))));
  const others = doubted.filter(
    (name) => !isSameValue(fieldOf(output, name), JSON.parse(sent.get(name) ?? 'null')),
  );
  if (write.defaults !== undefined) return others[0];
  // A page of an earlier release does not name its defaults, so any value may be one that its schema has computed.
  const chosen = others.find((name) => {
    const filled = fieldOf(output, name);
    return filled === undefined || isSameValue(filled, listedFields(table)?.get(name)?.default);
  });
  if (chosen === undefined && others.length > 0) {
    origin.services.warnings.warn(IGNORED, { topic: table.name, field: others[0] }, table.name);
    origin.onLeftOut?.(others);
  }
  return chosen;
}

function outputOrNothing(table: AnyTopic, bytes: Uint8Array): Fields {
  try {
    return Object(outputOf(table, bytes)) as Fields;
  } catch {
    return {};
  }
}

/** Undefined if the value is no object. */
function presentFields(table: AnyTopic, record: Valued): [string, string][] | undefined {
  try {
    return [...fieldsOf(withNumbersOf(record.value!, lifted(table, record).value!))];
  } catch {
    return undefined;
  }
}

/** By their names in the server's version, unless a migration needs whole rows. */
function namedFields(table: AnyTopic, { value, headers, removed = [] }: Candidate): string[] {
  try {
    const update = liftedUpdate(table, { value, headers, removed }, table.version ?? 1);
    return [...fieldsOf(update.value!).keys(), ...update.removed];
  } catch {
    return [...Object.keys(Object(parse(value))), ...removed];
  }
}
