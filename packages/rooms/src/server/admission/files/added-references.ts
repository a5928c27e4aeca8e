/** Checks a value against the `files` of its topic, and finds the references that it adds. */
import type { Valued } from '@odradek/client/versions';
import { describeExcess } from '@odradek/ports/errors';
import { declaresFiles } from '../../../app/check-files.ts';
import type { AnyTopic } from '../../../app/rules.ts';
import {
  jsonIn,
  mayHaveReferences,
  referencesIn,
  type FoundReference,
} from '../../../files/find-references.ts';
import { isFileRef } from '../../../files/reference.ts';
import { valuesAt } from '../../../queries/paths.ts';
import { ACTOR_TOPICS } from '../../../records/actors.ts';
import type { Refused } from '../../log/writes/write.ts';
import { refused } from '../validate-form.ts';
import { liftedValue } from './visible-files.ts';

/** Each costs entries in the store whenever its record is written. */
const REFERENCES_MAX = 500;
const PATH_LENGTH_MAX = 200;

const placeOf = ({ key, path }: FoundReference): string => key + path;

export function whyTooMany({ length }: readonly FoundReference[]): Refused | undefined {
  if (length <= REFERENCES_MAX) return undefined;
  const reason = describeExcess('the record', length, 'the fixed limit', REFERENCES_MAX, 'files');
  return refused('RecordTooLarge', reason);
}

/** What `replaced` has in the same field passes, so that a row stays writable whatever server code has put into it. */
export function addedReferences(
  table: AnyTopic,
  content: Valued,
  replaced: Valued | undefined,
): readonly FoundReference[] | Refused {
  if (!declaresFiles(table) && !mayHaveReferences(content.value)) return [];
  const value = liftedValue(table, content);
  const unfit = unfitField(table, value, replaced);
  if (unfit !== undefined)
    return refused('SchemaMismatch', `${unfit} must be a result of attach(), or null`);
  const present = referencesIn(value);
  const stored = value === content.value ? present : referencesIn(content.value);
  if (present.length + stored.length === 0) return [];

  const known = new Set(referencesIn(liftedValue(table, replaced)).map(placeOf));
  const added = present.filter((it) => !known.has(placeOf(it)));
  const undeclared = added.find(({ path }) => !table.files?.includes(path));
  if (undeclared !== undefined && table.name.startsWith(ACTOR_TOPICS))
    return refused('SchemaMismatch', 'actors cannot have files: keep the reference in a row');
  if (undeclared !== undefined)
    return refused(
      'SchemaMismatch',
      `${undeclared.path.slice(0, PATH_LENGTH_MAX) || 'the value'} refers to a file, but is not in the \`files\` of ${table.name}`,
    );
  if (stored !== present) {
    // A migration may drop a reference, which the store still finds in the stored bytes.
    const keys = new Set([...present, ...referencesIn(replaced?.value)].map(({ key }) => key));
    for (const it of stored) if (!keys.has(it.key)) added.push(it);
  }
  return added.length === 0 ? added : (whyTooMany(stored) ?? added);
}

/** A declared field that has got something else than a reference. */
function unfitField(
  table: AnyTopic,
  value: Uint8Array | null,
  replaced: Valued | undefined,
): string | undefined {
  const othersAt = (json: unknown, path: string): string[] =>
    valuesAt(json, path)
      .filter((it) => it !== undefined && it !== null && !isFileRef(it))
      .map((it) => JSON.stringify(it));
  const json = jsonIn(value);
  return table.files?.find((path) => {
    const others = othersAt(json, path);
    if (others.length === 0) return false;
    const known = new Set(othersAt(jsonIn(liftedValue(table, replaced)), path));
    return others.some((it) => !known.has(it));
  });
}
