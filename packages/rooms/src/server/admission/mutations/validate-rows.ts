/** Takes the rows that a mutation has changed through the gate. */
import { versionOf, withVersion, type Valued } from '@odradek/client/versions';
import { describeExcess } from '@odradek/ports/errors';
import { utf8Length } from '@odradek/protocol/core';
import { tableOf } from '../../../app/tables.ts';
import type { Drafted } from '../../../mutations/draft.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import type { GroupMember } from '../../log/writes/record-group.ts';
import type { Refused } from '../../log/writes/write.ts';
import { FOLLOWS_TABLE } from '../../log/followed-rows.ts';
import { isGuardedRow } from '../basis.ts';
import { isNewer, validate, type Origin } from '../gate.ts';
import { isJson, refused } from '../validate-form.ts';
import { WRITERS } from '../writers.ts';
import { withUnknownFieldsOf } from './keep-unknown-rows.ts';
import { ReadNumbers } from './read-numbers.ts';
import type { ReadRows } from './read-rows.ts';

export interface ChangedRow extends Pick<GroupMember, 'value' | 'version' | 'isAnew'> {
  readonly key: string;
}

/** For tables that the app has. Fails as `validate` does. */
export async function validateRows(
  origin: Origin,
  topic: string,
  room: string,
  { changes, removals, tables }: Drafted,
  read: ReadRows,
): Promise<ChangedRow[] | Refused> {
  const { app, followedRows } = origin.services;
  const { limits } = app;
  const rows: ChangedRow[] = [];
  const views = app.rulesOf(room)?.view;
  const numbers = new ReadNumbers(read.rows());
  const place = { services: origin.services, room, topic };
  let bytes = 0;
  for (const [key, written] of changes) {
    if (followedRows.mayExist && followedRows.has(topic, await read.get(key))) return FOLLOWS_TABLE;
    const table = tableOfKey(key);
    const { version = 1, value: codec } = tables.get(table)!;
    const headers = withVersion([], version);
    const described = tableOf(app, topic, table)!;
    const isEncoded = codec === described.value;
    const value = written && isJson(tables.get(table)!) ? numbers.restore(key, written) : written;
    const write = { topic, room, key, value, headers, isEncoded };
    let verdict =
      value === null ? { content: write } : await validate(WRITERS.mutation, origin, write);
    // The unknown fields that the row has had before may stay. Few rows have any, so it is read only now.
    if ('content' in verdict && verdict.content.value !== value && read.includes(key))
      verdict = await validate(WRITERS.mutation, origin, write, await read.get(key));
    if ('reason' in verdict) return verdict;
    let content: Valued = verdict.content;
    const removed = removals.get(key) ?? [];
    if (views?.has(described.name) && removed !== 'row' && !isNewer(described, content)) {
      const stored = await read.get(key);
      if (stored?.value) content = withUnknownFieldsOf(origin, described, content, stored, removed);
    }
    bytes += utf8Length(key) + (content.value?.length ?? 0);
    if (bytes > limits.recordBytes) {
      // The rows that are not validated yet count as the mutation has written them.
      for (const [laterKey, later] of [...changes].slice(rows.length + 1))
        bytes += utf8Length(laterKey) + (later?.length ?? 0);
      const subject = 'the set of rows that the mutation changes';
      return refused(
        'RecordTooLarge',
        describeExcess(subject, bytes, 'limits.recordBytes', limits.recordBytes),
      );
    }
    const row: ChangedRow = { key, value: content.value, version: versionOf(content) };
    // One record stands for the deletion and the new row, and a late write must not take it for a change (replaced-rows.ts).
    const isAnew = removed === 'row' && row.value !== null && isGuardedRow(place, key);
    rows.push(isAnew ? { ...row, isAnew } : row);
  }
  return rows;
}
