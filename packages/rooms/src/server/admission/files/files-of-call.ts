/** Finds the references for which the caller of a mutation needs a right. */
import { withVersion } from '@odradek/client/versions';
import type { App } from '../../../app/rules.ts';
import { tableOfRecord } from '../../../app/tables.ts';
import { referencesIn, type FoundReference } from '../../../files/find-references.ts';
import type { Call } from '../../../mutations/call.ts';
import type { Refused } from '../../log/writes/write.ts';
import type { ReadRows } from '../mutations/read-rows.ts';
import type { ChangedRow } from '../mutations/validate-rows.ts';
import { addedReferences, whyTooMany } from './added-references.ts';

/** What the function has taken from a row needs none, because the app's own code has decided to copy it. */
export async function referencesOfRows(
  app: App,
  topic: string,
  call: Call,
  rows: readonly ChangedRow[],
  read: ReadRows,
): Promise<readonly FoundReference[] | Refused> {
  const readRows = read.rows();
  const all: FoundReference[] = [];
  for (const { key, value, version } of rows) {
    const table = tableOfRecord(app, topic, key)!;
    const content = { value, headers: withVersion([], version) };
    let added = addedReferences(table, content, undefined);
    // Most rows have no files, so the replaced row is read only now.
    if ('reason' in added || added.length > 0)
      added = addedReferences(table, content, await read.get(key));
    if ('reason' in added) return added;
    all.push(...added);
  }
  const given = new Set(referencesIn(call.value).map(({ key }) => key));
  if (all.every(({ key }) => given.has(key))) return all;
  const stored = new Set(readRows.flatMap((row) => referencesIn(row.value)).map(({ key }) => key));
  return all.filter(({ key }) => given.has(key) || !stored.has(key));
}

/** The server sees the rows of a database only after their commit, so it judges the arguments. */
export function referencesOfArguments(call: Call): readonly FoundReference[] | Refused {
  const given = referencesIn(call.value);
  return whyTooMany(given) ?? given;
}
