/**
 * Judges the frames of answers by what they tell. A page filters the rows that it gets, and soon replaces a wrong number, so
 * its stores would not show such a leak.
 */
import { FrameReader, decodeRecords, lenderIdOf } from '@odradek/rooms/wire';
import type { FromPage, FromServer } from '@odradek/rooms/wire';
import { chainIn, selectionIn } from '../../../../packages/rooms/src/queries/virtual-topic.ts';
import type { Summary } from '../../../../packages/rooms/src/queries/virtual-topic.ts';
import { keyInTable } from '../../../../packages/rooms/src/queries/tables.ts';
import { valuesOf, type Row } from '../questions.ts';
import { hasWord } from '../words.ts';
import { TRACED, keysInSum, tablesOf, type Firm } from './model.ts';

type Selection = ReturnType<typeof selectionIn>;

/** Each version of each row of a table that the user may have got. The table without a name has the orders. */
type Visible = (table: string) => Row[];

function* leaksOfRow(selection: Selection, key: string, visible: Visible): Iterable<string> {
  const versions = visible(selection.table).filter(([it]) => it === key);
  if (versions.length === 0) return yield `the hidden row ${key}`;
  if (chainIn(selection)?.at(-1)?.fields.length === 0) yield* leaksOfLink(selection, key, visible);

  const { filter } = selection;
  const test = filter?.[0] === 'and' ? filter[1] : filter;
  if (test?.[0] !== 'words') return;
  const [, field, ...needles] = test;
  const paths = decodeURIComponent(/\((.*)\)/.exec(field)![1]!).split(',');
  const isFound = ([, row]: Row): boolean => {
    const texts = paths.flatMap((path) => valuesOf(row, path)) as string[];
    return needles.every((it) => hasWord(texts, it.trim(), !it.endsWith(' ')));
  };
  if (!versions.some(isFound)) yield `${key}, which has the words only in a hidden text`;
}

/** A link is the key of a row for its children, or the value of a field for its parent. */
function* leaksOfLink(selection: Selection, link: string, visible: Visible): Iterable<string> {
  const [above, { field }] = chainIn(selection)!.slice(-2) as [Selection, { field?: string }];
  const leadsThere = ([key, row]: Row): boolean =>
    link === (field === undefined ? key : valuesOf(row, field)[0]);
  if (!visible(above.table).some(leadsThere)) yield `the hidden link ${link}`;
}

function* leaksOfSummary(
  selection: Selection,
  { links = [], groups = [] }: Summary,
  visible: Visible,
): Iterable<string> {
  for (const [link, count] of links) {
    yield* leaksOfLink(selection, link, visible);
    if (typeof count !== 'number') continue;
    const [field] = chainIn(selection)!.at(-1)!.fields;
    const rows = visible(selection.table).filter(([, row]) => valuesOf(row, field!)[0] === link);
    if (count > new Map(rows).size) yield `${count} children of ${link}, with hidden ones`;
  }
  for (const [, , ...sums] of groups)
    for (const [at, field] of selection.grouping!.sums.entries())
      for (const key of TRACED.includes(field) ? keysInSum(sums[at]!) : [])
        if (!visible('').some(([it, row]) => it === key && field in row))
          yield `a sum with the hidden ${field} of ${key}`;
}

/** For one connection. `states` returns all that the user has been allowed to see since the page last caught up. */
export function watchFrames(
  states: () => readonly Firm[],
  onLeak: (leak: string) => void,
): Record<'sent' | 'received', (bytes: Uint8Array) => void> {
  const names = new Map<number, string>();
  const visible: Visible = (table) =>
    states().flatMap((it) => [...tablesOf(it)[table || 'orders']!.rows]);

  function see(message: FromPage | FromServer, body?: Uint8Array): void {
    if (message.type === 'hello') for (const it of message.early ?? []) see(it);
    if (message.type === 'follow') names.set(message.id, message.topic);
    if (message.type !== 'records') return;
    const name = names.get(message.id)!;
    if (!name.includes('?[')) return;
    const selection = selectionIn(name);
    if (selection.table === 'parts' || selection.table === 'audit') return;
    for (const record of decodeRecords(body!)) {
      const { key, value } = record;
      if (key === null || (value === null && lenderIdOf(record) === undefined)) continue;
      const leaks = key
        ? leaksOfRow(selection, keyInTable(key), visible)
        : leaksOfSummary(selection, JSON.parse(Buffer.from(value!).toString()), visible);
      for (const leak of leaks) onLeak(`${leak}, for ${name}`);
    }
  }

  function reader(): (bytes: Uint8Array) => void {
    const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
    return (bytes) => {
      frames.add(bytes, false);
      for (let frame; (frame = frames.next());) see(frame.message as FromPage, frame.body);
    };
  }
  return { sent: reader(), received: reader() };
}
