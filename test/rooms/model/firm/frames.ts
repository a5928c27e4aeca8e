/**
 * Judges the frames of answers by what they tell. A page filters the rows that it gets, and soon replaces a wrong number, so
 * its stores would not show such a leak.
 */
import { FrameReader, decodeRecords, lenderIdOf } from '@odradek/rooms/wire';
import type { FromPage, FromServer } from '@odradek/rooms/wire';
import { splitSieve } from '../../../../packages/rooms/src/queries/relations/sieve-plan.ts';
import type { Root } from '../../../../packages/rooms/src/queries/relations/steps.ts';
import { wholeTable } from '../../../../packages/rooms/src/queries/selection.ts';
import { chainIn, selectionIn } from '../../../../packages/rooms/src/queries/virtual-topic.ts';
import type { Summary } from '../../../../packages/rooms/src/queries/virtual-topic.ts';
import { keyInTable } from '../../../../packages/rooms/src/queries/tables.ts';
import { valuesOf, type Row } from '../questions.ts';
import type { Tables } from '../relations.ts';
import { hasWord } from '../words.ts';
import { TABLES, orders } from './app.ts';
import { optionsOf } from './asking.ts';
import { TRACED, keysInSum, tablesOf, type Firm, type Question } from './model.ts';
import { passesSieve, testsIn, witnessesOf, type Sieve } from './sieves.ts';

type Selection = ReturnType<typeof selectionIn>;

/** What the user may know. */
interface Visible {
  readonly states: readonly Tables[];
  /** The sieves of the page's questions, by `sieveNameOf`. Those that differ only in tests of the row's own fields can have one name. */
  readonly sieves: ReadonlyMap<string, readonly Sieve[]>;
}

/** How the name of an answer has the question's sieve. */
export function sieveNameOf(question: Question): string {
  const [, plan] = splitSieve(orders as never, optionsOf(question, TABLES).query, undefined);
  return JSON.stringify(plan({ ...wholeTable(''), limit: 1 }).sieve);
}

/** Each version of the wanted rows of its table that the user may have got, and that may pass its sieve. The table without a name has the orders. */
function versionsOf(
  { table, sieve }: Root,
  { states, sieves }: Visible,
  isWanted: (row: Row) => boolean,
): Row[] {
  const rows = states.flatMap((it) => [...it[table || 'orders']!.rows].filter(isWanted));
  if (sieve === undefined) return rows;
  const meant = sieves.get(JSON.stringify(sieve))!;
  return rows.filter((row) => meant.some((it) => passesSieve(row, it, states)));
}

function* leaksOfWitness(selection: Selection, key: string, visible: Visible): Iterable<string> {
  const [root, ...steps] = chainIn(selection)!;
  if (!root.sieve?.steps.some((it) => JSON.stringify([it]) === JSON.stringify(steps))) return;
  const tests = visible.sieves.get(JSON.stringify(root.sieve))!.flatMap(testsIn);
  const table = selection.table;
  const alone = visible.states.map((it): Tables => {
    const rows = new Map([...it[table]!.rows].filter(([other]) => other === key));
    return { [table]: { ...it[table]!, rows } };
  });
  const isWitnessFor = (row: Row): boolean =>
    alone.some((tables) =>
      tests.some((test) => test.table === table && witnessesOf(row, test, tables).length > 0),
    );
  if (versionsOf(root, visible, isWitnessFor).length === 0)
    yield `${key}, which is a witness only by a hidden field`;
}

function* leaksOfRow(selection: Selection, key: string, visible: Visible): Iterable<string> {
  const chain = chainIn(selection);
  const own = chain?.at(-1) ?? selection;
  const versions = versionsOf(own, visible, ([it]) => it === key);
  if (versions.length === 0) return yield `${key}, which is hidden or passes by hidden data`;
  if ('field' in own) yield* leaksOfLink(selection, key, visible);
  if (chain) yield* leaksOfWitness(selection, key, visible);

  const { filter } = own;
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
  if (versionsOf(above, visible, leadsThere).length === 0) yield `the hidden link ${link}`;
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
    const rows = versionsOf(selection, visible, ([, row]) => valuesOf(row, field!)[0] === link);
    if (count > new Map(rows).size) yield `${count} children of ${link}, with hidden ones`;
  }
  for (const [, , ...sums] of groups)
    for (const [at, field] of selection.grouping!.sums.entries())
      for (const key of TRACED.includes(field) ? keysInSum(sums[at]!) : [])
        if (versionsOf(selection, visible, ([it, row]) => it === key && field in row).length === 0)
          yield `a sum with the hidden ${field} of ${key}`;
}

/** For one connection. `states` returns all that the user has been allowed to see since the page last caught up. */
export function watchFrames(
  states: () => readonly Firm[],
  sieves: Visible['sieves'],
  onLeak: (leak: string) => void,
): Record<'sent' | 'received', (bytes: Uint8Array) => void> {
  const names = new Map<number, string>();

  function see(message: FromPage | FromServer, body?: Uint8Array): void {
    if (message.type === 'hello') for (const it of message.early ?? []) see(it);
    if (message.type === 'follow') names.set(message.id, message.topic);
    if (message.type !== 'records') return;
    const name = names.get(message.id)!;
    if (!name.includes('?[')) return;
    const selection = selectionIn(name);
    if (selection.table === 'parts' || selection.table === 'audit') return;
    const visible = { states: states().map(tablesOf), sieves };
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
