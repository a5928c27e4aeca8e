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
import { listedFields } from './schema-fields.ts';
import { refused } from './validate-form.ts';
import type { Sight } from './views.ts';
import { WRITERS } from './writers.ts';

/** Fails as `validate` does. */
export async function validateKeepingHidden(
  origin: Origin,
  table: AnyTopic,
  write: Candidate,
  row: Valued,
  { shown, hides }: Required<Pick<Sight, 'shown' | 'hides'>>,
): Promise<Validated | Refused> {
  if (write.value === null)
    return refused('NotAllowed', 'you may not delete a row of which you see only some fields');
  const visible = await validateWellFormed(WRITERS.user, origin, table, write, shown);
  if ('reason' in visible) return visible;
  const own = presentFields(table, visible.content);
  if (own === undefined) return refused('InvalidRecord', 'the row must stay an object');
  const hidden = namedFields(table, write).filter(hides);
  const named = write.removed ? hidden[0] : firstChosen(table, shown, new Map(own), hidden);
  if (named !== undefined)
    return refused(
      'NotAllowed',
      `you may not write the field ${JSON.stringify(named.slice(0, 200))}`,
    );
  const value = joinFields([
    // A migration may have added a hidden field.
    ...own.filter(([name]) => !hides(name)),
    ...presentFields(table, row)!.filter(([name]) => hides(name)),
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

/**
 * A page publishes the schema's output, with its defaults. Returns the first of the `hidden` fields whose value the user
 * must have chosen. That can be told only if the schema has no default for it, or one that never changes.
 */
function firstChosen(
  table: AnyTopic,
  shown: Valued,
  sent: ReadonlyMap<string, string>,
  hidden: readonly string[],
): string | undefined {
  if (hidden.length === 0) return undefined;
  const output = Object(outputOf(table, shown.value!)) as Fields;
  return hidden.find((name) => {
    const filled = fieldOf(output, name);
    if (filled === undefined) return true;
    const isConstant = isSameValue(filled, listedFields(table)?.get(name)?.default);
    return isConstant && !isSameValue(filled, JSON.parse(sent.get(name) ?? 'null'));
  });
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
