import { topic } from '@odradek/client';
import { describe, expect, it, vi } from 'vitest';
import { defineApp } from '../../app/define-app.ts';
import { storedKeyOf } from '../../queries/tables.ts';
import { MORE_HEADER, RESULT_HEADER, SOURCE_HEADER } from '../../records/keys.ts';
import { changeMark, erasureMark, rewriteHeader } from '../log/change-marks.ts';
import { textHeader } from '../log/log-record.ts';
import { MemoryLogs, type NewRecord } from '../memory-logs.testing.ts';
import { inSteps, visitAt } from './steps.ts';
import { surveyOf } from './survey.ts';
import { visitUnlisted } from './unlisted.ts';

const app = defineApp({
  topics: [
    topic('cards', { keep: 'latest' }),
    topic('notes', { keep: 'forever' }),
    { ...topic('texts', { keep: 'latest', merge: 'fields' }), hasSets: true },
  ],
  authenticate: () => undefined,
  rooms: { a: { read: () => true, write: { cards: () => true } } },
});

const MORE = textHeader(MORE_HEADER, '');
const RESULT = textHeader(RESULT_HEADER, '"text"');
const BOB = { key: 'k' };
const ANN = { key: 'k', author: 'ann' };
const DELETION = { ...ANN, value: null };

async function start(name: string, records: readonly NewRecord[] = [], appFields: object = {}) {
  const logs = await MemoryLogs.open(app, ['foreign']);
  const partition = logs.partition(name);
  for (const record of records) partition.put(record);
  const services = logs.services({ app: { ...app, ...appFields } });
  const survey = () => surveyOf(services, { partition } as never, 'bob');
  const room = async () => (await survey()).rooms.get('a')!;
  const doubts = async (): Promise<unknown[]> =>
    [...(await survey()).rooms.values()].flatMap(({ rows }) =>
      Array.from(rows.values(), ({ doubt }) => doubt),
    );
  return { logs, partition, survey, room, doubts };
}

describe('a survey', () => {
  it("counts an author's events and others' edits of them, but not the author's edits of others'", async () => {
    const { partition, survey } = await start('notes');
    const own = partition.put({ key: 'k' });
    const other = partition.put({ room: 'b', author: 'ann' });
    const content = { value: own.value, headers: [] };
    partition.put({ ...changeMark(own, content), author: 'ann' });
    partition.put({ ...changeMark(other, content), room: 'b' });
    partition.put({ ...changeMark(own, { value: null, headers: [] }) });
    const { rooms, ...totals } = await survey();
    expect(totals).toMatchObject({ records: 2, lastOffset: 2, end: 5, hasResults: false });
    expect([...rooms]).toEqual([['a', { keys: new Set(), rows: new Map(), purged: new Map() }]]);
  });

  it.each([
    ['"text"', true],
    ['   ', false],
  ])('takes %j in a record without a value for a result: %s', async (text, hasResults) => {
    const call = { key: 'k', value: null, headers: [textHeader(RESULT_HEADER, text)] };
    const { rooms, ...totals } = await (await start('cards', [call])).survey();
    expect(totals).toMatchObject({ records: 0, lastOffset: -1, hasResults });
    expect(Array.from(rooms.values(), ({ keys }) => keys.size)).toEqual(hasResults ? [0] : []);
  });

  it('repeats what an earlier erasure has asked for', async () => {
    const { room } = await start('cards', [erasureMark(0, [['k', 7]])]);
    expect([...(await room()).purged]).toEqual([['k', 7]]);
  });

  it('ends where the log ended when it began', async () => {
    const { partition, survey } = await start('cards', [BOB]);
    vi.spyOn(partition, 'ask').mockImplementationOnce(async (query) => {
      partition.put(BOB);
      return partition.peek(query);
    });
    const { records, rooms } = await survey();
    expect([records, rooms.get('a')!.rows.get('k')!.offset]).toEqual([1, 0]);
  });

  it('finds versions that the store has never seen, since the last deletion of their room', async () => {
    const unlisted = (record: NewRecord): NewRecord => ({ ...record, isUnlisted: true });
    const { logs, partition, survey } = await start('cards', [
      unlisted({ key: 'k', author: 'cy' }),
      { key: '', value: null, author: null, mark: 'deleted' },
      ...[ANN, BOB, { ...BOB, room: 'elsewhere' }, { ...BOB, room: '' }].map(unlisted),
      unlisted({ ...ANN, room: 'b' }),
      unlisted({ key: 'k', value: null, room: 'c' }),
    ]);
    logs.replicaCounts = [3];
    partition.wholeFrom = partition.nextOffset;
    const { records, rooms } = await survey();
    expect([records, [...rooms.keys()]]).toEqual([1, ['a']]);
    expect([...rooms.get('a')!.rows.get('k')!.authors.keys()]).toEqual(['ann', 'bob']);
  });
});

describe('the history of a row', () => {
  it.each([
    { records: [BOB, BOB], row: { offset: 1, isCopied: false, doubt: undefined } },
    { records: [ANN, BOB], row: { author: 'bob', isCopied: false, doubt: 'shared' } },
    { records: [BOB, ANN], row: { author: 'ann', isCopied: true, doubt: 'shared' } },
    { records: [BOB, ANN, BOB], row: { isCopied: true } },
    { records: [ANN, DELETION, BOB], row: { doubt: undefined } },
    { records: [ANN, BOB, { ...erasureMark(1), author: 'ann' }], row: { doubt: undefined } },
    { records: [ANN, BOB, { ...erasureMark(0), author: 'ann' }], row: { doubt: 'shared' } },
    { records: [ANN, BOB, { ...erasureMark(2), author: 'cy' }], row: { doubt: 'shared' } },
  ])('has its authors since its creation, without the erased ones: %#', async (given) => {
    const { room } = await start('cards', given.records);
    expect(Object.fromEntries((await room()).rows)).toMatchObject({ k: given.row });
  });

  it.each([
    { records: [BOB, DELETION], purged: [] },
    { records: [BOB, DELETION, ANN], purged: [] },
    { records: [BOB, DELETION, DELETION], purged: [] },
    { records: [BOB, ANN, DELETION], purged: [['k', 3]] },
    { records: [BOB, { ...DELETION, headers: [RESULT] }], purged: [['k', 2]] },
    { records: [BOB, DELETION, ANN, { ...DELETION, headers: [RESULT] }], purged: [] },
  ])("is purged after a deletion if others' records may have the text: %#", async (given) => {
    const { rows, purged, keys } = await (await start('cards', given.records)).room();
    expect([[...keys], rows.size, [...purged]]).toEqual([['k'], 0, given.purged]);
  });

  it.each([
    { action: 'replace', before: [BOB, ANN], offset: 0, rows: 0, purged: [['k', 2]] },
    { action: 'replace', before: [ANN, BOB], offset: 1, rows: 0, purged: [] },
    { action: 'keep', before: [BOB, ANN], offset: 0, rows: 0, purged: [] },
    { action: 'replace', before: [BOB, BOB], offset: 0, rows: 1, purged: [] },
  ] as const)('shows whether an interrupted erasure has dealt with it: %#', async (given) => {
    const rewritten = { key: 'k', author: null, headers: [rewriteHeader(given)] };
    const { rows, purged } = await (await start('cards', [...given.before, rewritten])).room();
    expect([rows.size, [...purged]]).toEqual([given.rows, given.purged]);
  });
});

it('finds the erasure of a former author among many others in the room', async () => {
  const others: NewRecord[] = Array(150).fill({ ...erasureMark(0), author: 'cy' });
  const ofAnn = { ...erasureMark(1), author: 'ann' };
  const { doubts } = await start('cards', [ANN, BOB, ...others, ofAnn, ...others]);
  expect(await doubts()).toEqual([undefined]);
});

it("reads others' records only once when it searches the log", async () => {
  const { logs, partition, survey } = await start('cards', [ANN, ANN]);
  const read = vi.spyOn(partition.client as { read(): unknown }, 'read');
  logs.replicaCounts = [3];
  partition.wholeFrom = partition.nextOffset;
  expect([(await survey()).records, read.mock.calls.length]).toEqual([0, 1]);
});

describe('a row is in doubt', () => {
  const OF_CALL = { key: 'other', author: 'ann', headers: [MORE] };
  const OF_BRIDGE = { ...OF_CALL, headers: [MORE, textHeader(SOURCE_HEADER, 'db:1')] };
  const PLAIN = { key: 'other', author: 'ann' };

  it.each([
    { records: [{ ...BOB, headers: [RESULT] }, BOB], doubt: 'mutated' },
    { records: [OF_CALL, BOB], doubt: 'mutated' },
    { records: [OF_BRIDGE, BOB], doubt: undefined },
    { records: [{ ...PLAIN, headers: [RESULT] }, BOB], doubt: undefined },
    { records: [OF_CALL, PLAIN, BOB], doubt: undefined },
    { records: [OF_CALL, PLAIN, BOB], lost: [1], doubt: 'mutated' },
    { records: [PLAIN, OF_CALL, PLAIN, PLAIN, BOB], lost: [2, 3], doubt: 'mutated' },
    { records: [OF_CALL, PLAIN, PLAIN, BOB], lost: [2], doubt: undefined },
  ])('if the record in front shows that a mutation has written it: %#', async (given) => {
    const { partition, doubts } = await start('cards', given.records);
    for (const offset of given.lost ?? []) partition.lose(offset);
    expect(await doubts()).toEqual([given.doubt]);
  });

  it('if only mutations can write it', async () => {
    const records = [BOB, { key: storedKeyOf('likes', 'k') }, { ...BOB, room: 'b' }];
    const { doubts } = await start('cards', records, { mutatedTopics: new Set(['cards']) });
    expect(await doubts()).toEqual([undefined, 'mutated', 'mutated']);
    const ofOldApp = await start('cards', records, { mutatedTopics: undefined });
    expect(await ofOldApp.doubts()).toEqual([undefined, undefined, undefined]);
  });

  it.each([
    ['texts', '1000', 'sets'],
    ['cards', '0', undefined],
    ['foreign', '0', 'sets'],
    ['foreign', undefined, 'sets'],
    ['foreign', '1000', undefined],
  ])('if it is part of a document: %s with a lag of %s', async (name, lag, doubt) => {
    const { logs, doubts } = await start(name, [BOB, { key: storedKeyOf('likes', 'k') }]);
    if (lag === undefined) delete logs.config['min.compaction.lag.ms'];
    else logs.config['min.compaction.lag.ms'] = lag;
    expect(await doubts()).toEqual([doubt, undefined]);
  });

  it.each([
    { ageMs: 1000, gap: 'between', expected: [undefined, 'compacted'] },
    { ageMs: 999, gap: 'between', expected: [undefined, undefined] },
    { ageMs: 1000, gap: 'at the start', expected: ['compacted', 'compacted'] },
    { ageMs: 1000, gap: 'nowhere', expected: [undefined, undefined] },
  ])('if it is old enough for compaction and behind a gap: $ageMs ms, $gap', async (given) => {
    const records = [PLAIN, BOB, PLAIN, { key: 'l' }, BOB];
    const { logs, partition, doubts } = await start('cards', records);
    if (given.gap === 'between') partition.lose(2);
    if (given.gap === 'at the start') partition.logStart = 1;
    logs.fakes.clock.advance(given.ageMs);
    expect(await doubts()).toEqual(given.expected);
  });
});

it.each([
  { replicaCounts: [1, 3], expected: [1, 2] },
  { replicaCounts: [1, 1], expected: [] },
  { end: 2, expected: [1] },
  { wholeFrom: 1, expected: [] },
  { wholeFrom: 1, prunedTo: 4, expected: [1, 2, 3] },
  { name: 'notes', expected: [] },
])('searches the log only where replicas may have compacted differently: %j', async (given) => {
  const { logs, partition } = await start(given.name ?? 'cards', Array(5).fill(BOB));
  const history = { prunedTo: given.prunedTo ?? 0 };
  vi.spyOn(partition, 'ask').mockImplementation(async (query) => query({ history } as never));
  logs.replicaCounts = given.replicaCounts ?? [3];
  partition.logStart = 1;
  partition.wholeFrom = given.wholeFrom ?? 3;
  const visited: number[] = [];
  await visitUnlisted(partition as never, given.end ?? 5, ({ offset }) => visited.push(offset));
  expect(visited).toEqual(given.expected);
});

it('visits the records that the log still has, in their order', async () => {
  const { partition } = await start('cards', Array(5).fill(BOB));
  partition.logStart = 1;
  partition.lose(2);
  const visited: number[] = [];
  await visitAt(partition as never, new Set([4, 0, 2, 1]), (it) => void visited.push(it.offset));
  expect(visited).toEqual([1, 4]);
});

it.each([
  [undefined, 32],
  [5, 5],
])('works on each item once, in steps of %s', async (size, expected) => {
  const items = Array.from({ length: 70 }, (_, at) => at);
  const done: number[] = [];
  let openMax = 0;
  const work = async (item: number): Promise<void> => {
    openMax = Math.max(openMax, item + 1 - done.length);
    await undefined;
    done.push(item);
  };
  await inSteps(items, work, size);
  expect([done, openMax]).toEqual([items, expected]);
});
