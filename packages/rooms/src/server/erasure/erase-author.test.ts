import { topic } from '@odradek/client';
import { versionOf, withVersion } from '@odradek/client/versions';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp } from '../../app/define-app.ts';
import { table } from '../../queries/table.ts';
import { storedKeyOf } from '../../queries/tables.ts';
import { RESULT_HEADER, VIEW_HEADER } from '../../records/keys.ts';
import { outcomeOf, settle } from '../fake-services.testing.ts';
import { erasedBefore, erasedRows, rewriteIn } from '../log/change-marks.ts';
import { ERASED_ERROR, FAILURES_ROOM, parseFailure } from '../log/handler-rows.ts';
import { textHeader } from '../log/log-record.ts';
import { MemoryLogs, textOf } from '../memory-logs.testing.ts';
import type { AuthoredRow, EraseOptions, RowErasure } from './api.ts';
import { authorEraser } from './erase-author.ts';
import { erasureMarks, requestErasure } from './files.ts';
import { storeEraser } from './stores.ts';
import type { ErasureOfAuthor } from './unfinished.ts';

const cardsTopic = topic('cards', { keep: 'latest' });
const notesTopic = topic('notes', { keep: 'forever' });
const app = defineApp({
  topics: [
    cardsTopic,
    table(cardsTopic, 'likes', {}),
    notesTopic,
    topic('lots', {
      keep: 'latest',
      value: z.object({ price: z.number() }),
      version: 2,
      migrate: { 2: { rename: { cost: 'price' } } },
    }),
  ],
  authenticate: () => undefined,
  rooms: { ':name': { read: () => true } },
});

const ERASE_AGAIN = 'you erase again, because others have just changed a row';
const UPGRADE = 'all brokers are upgraded, and you erase again';
const RESULT = textHeader(RESULT_HEADER, '"text"');

async function start() {
  const logs = await MemoryLogs.open(app, ['foreign']);
  const begun: ErasureOfAuthor[] = [];
  const unfinished = {
    during(erasure: ErasureOfAuthor, work: () => unknown) {
      begun.push(erasure);
      return work();
    },
  };
  const eraseStores = async () => (logs.steps.push('all stores'), { copies: [], remaining: [] });
  const eraser = authorEraser(logs.services(), eraseStores, unfinished as never);
  const cards = logs.partition('cards');
  return {
    ...{ logs, eraser, begun, cards },
    notes: logs.partition('notes'),
    state: logs.partition('state'),
    erase: (options: EraseOptions = {}) => eraser.erase('bob', options),
    /** Writes a row in the name of each author, with the author as its value. */
    write(key: string, ...authors: string[]): void {
      for (const author of authors) cards.put({ key, author, value: `"${author}"` });
    },
  };
}

describe('the options', () => {
  it.each([
    [null, 'must be an object'],
    [{ dryRun: 1 }, 'true or false'],
    [{ rows: null }, '`rows` must be an object'],
    [{ rows: 1 }, '`rows` must be an object'],
    [{ rows: new Map() }, '`rows` must be an object'],
    [{ except: ['cards/likes'] }, 'whole topics'],
    [{ except: ['card'] }, 'no topic card'],
    [{ except: ['cards'], rows: { 'cards/likes': 'keep' } }, 'not in `except`'],
    [{ rows: { cards: 'Keep' } }, "must be 'keep', 'erase' or a function"],
    [{ rows: { 'cards/like': 'keep' } }, 'no table cards/like'],
  ])('%j are refused, and nothing is changed', async (options, problem) => {
    const { erase, write, cards, begun } = await start();
    write('k', 'bob');
    await expect(erase(options as never)).rejects.toThrow(problem);
    expect([cards.nextOffset, begun]).toEqual([1, []]);
  });

  it.each(['', 7, undefined])('need a user, and not %j', async (author) => {
    const { eraser } = await start();
    await expect(eraser.erase(author as never, {})).rejects.toThrow('the id of a user');
  });

  it("may name a table without rows, and another version's table that has some", async () => {
    const { erase, write } = await start();
    write('own', 'bob');
    write(storedKeyOf('old', 'k'), 'bob');
    const rows = { 'cards/likes': 'keep', 'cards/old': 'keep', foreign: 'erase' } as const;
    expect(await erase({ rows, dryRun: true })).toMatchObject({
      ...{ isErased: false, records: 2, remaining: [] },
      rows: [
        { topic: 'cards', key: 'own', action: 'erase' },
        { topic: 'cards/old', room: 'a', key: 'k', action: 'keep' },
      ],
    });
  });

  it('spare a topic, and are noted with what the author had written', async () => {
    const { erase, write, notes, state, begun, logs } = await start();
    write('k', 'bob', 'bob');
    notes.put();
    const result = await erase({ except: [notesTopic, 'lots'], rows: { cards: 'erase' } });
    expect(result).toEqual({ isErased: true, records: 2, remaining: [] });
    const noted = { except: ['notes', 'lots'], rows: { cards: 'erase' } };
    expect(begun).toEqual([
      { type: 'author', author: 'bob', ...noted, lastOffsets: { 'cards/0': 1 } },
    ]);
    const keysIn = (room: string) => state.log.flatMap((it) => (it.room === room ? it.key : []));
    expect(keysIn('\0erasures')).toEqual(['cards|bob', 'foreign|bob']);
    expect(keysIn('\0row erasures')).toHaveLength(4);
    expect(logs.steps).toEqual(['files cards', 'store cards', 'all stores']);
  });

  it('cannot be noted if any of them is a function', async () => {
    const { erase, begun } = await start();
    await erase({ rows: { cards: 'keep', lots: () => 'keep' } });
    expect(begun[0]!.rows).toBeUndefined();
  });

  it('are asked for with one example of each topic that has unclear rows', async () => {
    const { erase, write } = await start();
    for (const key of ['k', 'l', storedKeyOf('likes', 'm')]) write(key, 'ann', 'bob');
    const error = (await erase().catch((it: unknown) => it)) as Error;
    expect(error.message.split('\n').slice(1, 4)).toEqual([
      '- cards: "k" in a was also written by others',
      '- cards/likes: "m" in a was also written by others',
      "Say what becomes of them, as in { rows: { 'cards': 'keep', 'cards/likes': 'keep' } }.",
    ]);
  });
});

describe('a row', () => {
  it("that is kept is written again with its time and the user's headers, if the author wrote it last", async () => {
    const { erase, write, cards, logs } = await start();
    write('other', 'bob', 'ann');
    const headers = withVersion([textHeader('trace', 'x'), textHeader(VIEW_HEADER, 'x')], 3);
    const old = cards.put({ key: 'k', headers });
    logs.fakes.clock.advance(10);
    await erase({ rows: { cards: 'keep' } });
    expect(cards.since(3)).toEqual(['a k=1', 'a erased']);
    const [row, mark] = [cards.log[3]!, cards.log[4]!];
    expect([row.author, row.acceptedMs, versionOf(row)]).toEqual([null, old.timestampMs, 3]);
    expect(rewriteIn(row)).toEqual({ action: 'keep', offset: 2 });
    const names = row.headers.map(({ key }) => key);
    expect([names.includes('trace'), names.includes(VIEW_HEADER)]).toEqual([true, false]);
    expect([mark.author, erasedBefore(mark), erasedRows(mark)]).toEqual(['bob', 3, []]);
  });

  it.each([
    { answer: 'erase', authors: ['bob', 'ann'], purged: [['k', 2]] },
    { answer: { value: 0 }, authors: ['bob', 'ann'], purged: [['k', 2]] },
    { answer: 'erase', authors: ['ann', 'bob'], purged: [] },
    { answer: 'keep', authors: ['bob', 'ann', 'bob'], purged: [] },
  ])("takes others' versions along if they may have the author's text: %j", async (given) => {
    const { erase, write, cards } = await start();
    write('k', ...given.authors);
    await erase({ rows: { cards: () => given.answer as RowErasure } });
    expect(erasedRows(cards.log.at(-1)!)).toEqual(given.purged);
  });

  it.each([
    { meanwhile: 'bob', policy: undefined, written: ['a erased'], until: undefined },
    { meanwhile: 'nobody', policy: undefined, written: ['a erased'], until: undefined },
    { meanwhile: 'ann', policy: undefined, written: [], until: ERASE_AGAIN },
    { meanwhile: 'ann', policy: 'erase', written: ['a k=null', 'a erased'], until: undefined },
    { meanwhile: 'ann', policy: 'keep', written: ['a erased'], until: undefined },
  ] as const)('is decided again if $meanwhile changes it meanwhile: $policy', async (given) => {
    const { erase, write, cards, logs } = await start();
    write('k', 'bob');
    logs.beforeWrite = ({ key }) => {
      if (key !== 'k' || cards.nextOffset > 1) return;
      if (given.meanwhile === 'nobody') cards.put({ key, value: null, author: null });
      else write('k', given.meanwhile);
    };
    const { remaining } = await erase(given.policy && { rows: { cards: given.policy } });
    expect([cards.since(2), remaining[0]?.until]).toEqual([given.written, given.until]);
  });

  it('that keeps changing is given up after ten rounds, and other rooms are erased', async () => {
    const { erase, write, cards, logs } = await start();
    write('k', 'bob');
    cards.put({ room: 'b', key: 'l' });
    let rounds = 0;
    logs.beforeWrite = ({ key }) => key === 'k' && ++rounds < 20 && write('k', 'ann');
    expect(await erase({ rows: { cards: 'erase' } })).toEqual({
      ...{ isErased: false, records: 2 },
      remaining: [{ topic: 'cards', records: 2, until: ERASE_AGAIN }],
    });
    const marked = cards.log.filter(({ mark }) => mark).map(({ room }) => room);
    expect([rounds, marked]).toEqual([10, ['b']]);
  });

  it.each([
    [{ cards: 'erase' }, 40],
    [{ cards: ({ key }: AuthoredRow) => (key === '0' ? 'erase' : 'keep') }, 32],
  ] as const)(
    'is written with many others at once only if all are deleted: %#',
    async (rows, count) => {
      const { erase, write, cards, logs } = await start();
      for (let key = 0; key < 40; key++) write(String(key), 'bob');
      let begun = 0;
      logs.beforeWrite = (_, name) => name === 'cards' && cards.nextOffset === 40 && begun++;
      await erase({ rows });
      expect(begun).toBe(count);
    },
  );
});

describe("the app's function", () => {
  it('cannot decide by the value of a newer version, and nothing is changed', async () => {
    const { erase, logs, begun } = await start();
    logs.partition('lots').put({ key: 'k', value: '{"price":3}', headers: withVersion([], 3) });
    const plain = async (row: AuthoredRow): Promise<RowErasure> => (row.value ? 'erase' : 'keep');
    const catching = (row: AuthoredRow) => plain(row).catch(() => 'keep' as const);
    for (const lots of [plain, catching])
      await expect(erase({ rows: { lots } })).rejects.toThrow('erase with that version');
    expect(begun).toEqual([]);
  });

  it('gets the value in the present version, or none if it cannot be read', async () => {
    const { erase, logs } = await start();
    const lots = logs.partition('lots');
    lots.put({ key: 'old', value: '{"cost":1}' });
    lots.put({ key: 'present', value: '{"price":2}', headers: withVersion([], 2) });
    lots.put({ key: 'newer', value: '{"price":3}', headers: withVersion([], 3) });
    lots.put({ key: 'unfit', value: '{"price":"x"}', headers: withVersion([], 2) });
    lots.put({ key: 'broken', value: '{', headers: withVersion([], 2) });
    const seen: Record<string, unknown> = {};
    const replace = (row: AuthoredRow): RowErasure => {
      if (row.key !== 'newer') seen[row.key] = row.value;
      return { value: { price: 0 } };
    };
    logs.fakes.clock.advance(10);
    await erase({ rows: { lots: replace } });
    expect(seen).toEqual({ old: { price: 1 }, present: { price: 2 } });
    const written = lots.log.slice(5, -1);
    expect(written.map((it) => [textOf(it.value), versionOf(it), it.acceptedMs])).toEqual(
      Array.from({ length: 5 }, () => ['{"price":0}', 2, logs.fakes.clock.wallTimeMs()]),
    );
  });

  it('leaves the digits of a long number that it passes back', async () => {
    const { erase, cards } = await start();
    cards.put({ key: 'k', value: '{"id":12345678901234567891,"name":"bob"}' });
    await erase({ rows: { cards: ({ value }) => ({ value: { ...value!, name: '' } }) } });
    expect(cards.since(1)[0]).toBe('a k={"id":12345678901234567891,"name":""}');
  });

  it.each([
    ['cards', { value: null }],
    ['cards', {}],
    ['cards', null],
    ['foreign', { value: 1 }],
  ])('cannot give a row of %s the answer %j', async (name, answer) => {
    const { erase, logs } = await start();
    logs.partition(name).put({ key: 'k' });
    await expect(erase({ rows: { [name]: () => answer as never } })).rejects.toThrow('must return');
  });
});

describe('the result', () => {
  it.each([
    { features: ['author'], has: 'an event', until: undefined },
    { features: ['row'], has: 'an event', until: UPGRADE },
    { features: ['author'], has: 'a result', until: UPGRADE },
    { features: ['author'], has: 'a copied row', until: UPGRADE },
    { features: ['row'], has: 'a copied row', until: undefined },
  ])('says whether brokers that erase $features are enough for $has', async (given) => {
    const { erase, write, cards, notes, logs } = await start();
    logs.features = given.features;
    if (given.has === 'an event') notes.put();
    else cards.put({ room: 'b', key: 'plain' });
    if (given.has === 'a result') cards.put({ key: 'k', value: null, headers: [RESULT] });
    if (given.has === 'a copied row') write('k', 'bob', 'ann');
    const { isErased, remaining } = await erase({ rows: { cards: 'erase' } });
    expect([isErased, remaining[0]?.until]).toEqual([given.until === undefined, given.until]);
  });

  it.each([
    [{ 'cleanup.policy': 'compact' }, 'compaction removes them'],
    [{ 'cleanup.policy': 'delete', 'retention.ms': '86400000' }, 'their retention ends'],
    [{ 'cleanup.policy': 'delete', 'retention.ms': '-1' }, 'you delete the topic'],
  ])('says how long a cluster that cannot erase keeps the records: %j', async (config, until) => {
    const { erase, notes, logs } = await start();
    Object.assign(logs.config, config);
    logs.refusing = ['notes'];
    notes.put();
    expect((await erase()).remaining).toEqual([
      { topic: 'notes', records: 1, until: expect.stringContaining(until) },
    ]);
  });

  it('is an error if the request for erasure fails for another reason', async () => {
    const { logs } = await start();
    vi.spyOn(logs.steps, 'push').mockImplementation(() => {
      throw new Error('the controller is away');
    });
    await expect(requestErasure(logs.cluster as never, 'notes')).rejects.toThrow('is away');
  });
});

it("takes the handlers' errors that may quote the author, and no others", async () => {
  const { erase, write, notes, state, logs } = await start();
  write('own', 'bob');
  write('own', 'ann');
  write('other', 'ann');
  for (const author of ['bob', 'ann', 'ann', 'ann']) notes.put({ author });
  notes.lose(2);
  const quoting = {
    author: { topic: 'notes', authors: ['ann', 'bob'] },
    row: { topic: 'cards', authors: ['ann'], key: 'own' },
    // Earlier versions have stored neither the authors nor the topic.
    'notes/own': { offset: 0 },
    'notes/gone': { offset: 2 },
    'cards/own': { offset: 1 },
    'unknown/0': { offset: 0 },
  };
  const others = {
    otherAuthor: { topic: 'notes', authors: ['ann'] },
    otherRow: { topic: 'cards', authors: ['ann'], key: 'other' },
    otherRoom: { topic: 'cards', authors: ['ann'], key: 'own', room: 'b' },
    otherTopic: { topic: 'unknown', authors: ['ann'], key: 'own' },
    spared: { topic: 'lots', authors: ['bob'] },
    'notes/other': { offset: 1 },
    'cards/other': { offset: 2 },
  };
  const room = `${FAILURES_ROOM}mail`;
  for (const [id, fields] of Object.entries({ ...quoting, ...others })) {
    const value = JSON.stringify({ id, room: 'a', error: 'text', ...fields });
    state.put({ room, key: id, value, author: null });
  }
  state.put({ room, key: 'discarded', value: null, author: null });
  const earlier = JSON.stringify({ id: 'notes/earlier', offset: 0, error: ERASED_ERROR });
  state.put({ room, key: 'earlier', value: earlier, author: null });
  state.put({ room: '\u0000handlers', key: 'progress', value: 'no JSON', author: null });
  logs.features = ['author'];
  const { remaining } = await erase({ except: ['lots'], rows: { cards: 'keep' } });
  expect(remaining).toEqual([{ topic: 'state', records: 6, until: UPGRADE }]);
  const mark = state.log.at(-1)!;
  expect([erasedBefore(mark), erasedRows(mark)]).toEqual([
    0,
    Object.keys(quoting).map((id) => [id, mark.offset - 6]),
  ]);
  expect(parseFailure((await state.row(room, 'row'))!.value!)).toEqual({
    ...{ id: 'row', room: 'a', error: ERASED_ERROR },
    ...quoting.row,
  });
  expect(logs.steps.slice(-2)).toEqual(['store state', 'all stores']);
});

describe('an interrupted erasure', () => {
  const noteOf = (lastOffsets: Record<string, number>): ErasureOfAuthor => ({
    ...{ type: 'author', author: 'bob', except: ['cards'], rows: {} },
    lastOffsets,
  });

  it.each([
    { isWanted: true, written: ['a erased'] },
    { isWanted: false, written: [] },
  ])('is finished with its options if it is still wanted: $isWanted', async (given) => {
    const { eraser, write, notes, cards } = await start();
    write('k', 'bob');
    notes.put();
    const result = await eraser.finish(noteOf({ 'notes/0': 0 }), async () => given.isWanted);
    expect(result).toEqual({
      isErased: given.isWanted,
      records: given.written.length,
      remaining: [],
    });
    expect([notes.since(1), cards.since(1)]).toEqual([given.written, []]);
  });

  it('spares what the author has written since, in any partition', async () => {
    const { eraser, notes, logs } = await start();
    notes.put();
    notes.put();
    logs.partition('foreign').put({ key: 'k' });
    await eraser.finish(noteOf({ 'notes/0': 0 }), async () => true);
    expect(notes.since(2)).toEqual(['a removed', 'a purged']);
    expect(notes.peek(({ events }) => events.valueAt('a', 1))).toBe(1);
    expect(logs.partition('foreign').since(1)).toEqual([]);
  });
});

it.each([
  [0, [0]],
  [64, [64]],
  [129, [64, 64, 1]],
])('divides %i rows among marks', (count, expected) => {
  const rows = Array.from({ length: count }, (_, at) => [`k${at}`, at] as const);
  const named = erasureMarks(5, new Map(rows)).map((mark) => erasedRows(mark as never));
  expect([named.map(({ length }) => length), named.flat()]).toEqual([expected, rows]);
});

describe('the stores of peers', () => {
  async function startPeer() {
    const { logs, cards } = await start();
    let serve!: (request: object) => Promise<unknown>;
    const calls = {
      serve: (_: string, procedure: typeof serve) => (serve = procedure),
      servers: () => ['peer'],
      call: (_: string, request: object) => serve(request),
    };
    const shares = { unlessDiskHangs: (work: Promise<void>) => work };
    return {
      logs,
      cards,
      eraseStores: storeEraser(logs.services({ calls, shares }), Promise.resolve()),
    };
  }

  it.each([
    [undefined, 5],
    ['a', 5],
    ['elsewhere', 0],
  ])('are waited for if they may have the room %s', async (room, count) => {
    const { logs, eraseStores } = await startPeer();
    await eraseStores(room === undefined ? {} : { room });
    expect(new Set(logs.steps).size).toBe(count);
  });

  it('fail the erasure, unless the peer has left the partition', async () => {
    const { cards, eraseStores } = await startPeer();
    vi.spyOn(cards, 'whenErased').mockRejectedValue(new Error('the disk is full'));
    await expect(eraseStores({})).rejects.toThrow('the disk is full');
    cards.changes.close();
    await expect(eraseStores({})).resolves.toEqual({ copies: [], remaining: [] });
  });

  it('are not waited for by a server without peers', async () => {
    const { logs } = await start();
    await storeEraser(logs.services(), Promise.resolve())({});
    expect(logs.steps).toEqual([]);
  });
});

it.each([
  { options: { dryRun: true }, isApproved: false },
  { options: { rows: { 'cards/like': 'keep' } }, isApproved: false },
  { options: {}, isApproved: true },
])('lets the owner of each partition go on after %j', async ({ options, isApproved }) => {
  const { logs, write } = await start();
  write('k', 'bob');
  const procedures = new Map<string, (request: object) => Promise<unknown>>();
  const answers: ReturnType<typeof outcomeOf>[] = [];
  const calls = {
    serve: procedures.set.bind(procedures),
    call(name: string, request: object) {
      const answer = procedures.get(name)!(request);
      if (name === 'erase author') answers.push(outcomeOf(answer));
      return answer;
    },
  };
  const unfinished = { during: (_: unknown, work: () => unknown) => work() };
  const eraser = authorEraser(
    logs.services({ calls }),
    async () => ({ copies: [], remaining: [] }),
    unfinished as never,
  );
  await eraser.erase('bob', options as EraseOptions).catch(() => {});
  await settle();
  expect(answers.map(({ state, result }) => [state, result !== undefined])).toEqual(
    [isApproved, false, false, false].map((isErased) => ['resolved', isErased]),
  );
});

it('also takes an event that arrives before the mark is written', async () => {
  const { erase, notes } = await start();
  notes.put();
  vi.spyOn(notes, 'despiteDamage').mockImplementationOnce((work) =>
    work().finally(() => notes.put()),
  );
  await erase();
  expect(erasedBefore(notes.log[2]!)).toBe(2);
});
