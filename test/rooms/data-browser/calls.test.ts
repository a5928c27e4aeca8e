/** The calls of the data browser, against one broker with an app. */
import { topic } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { query } from '@odradek/rooms';
import {
  RoomOperator,
  openRoomData,
  type RecordId,
  type RowsRequest,
} from '@odradek/rooms/operator';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { logRecorder } from '../../support/log-recorder.ts';
import { until } from '../../support/until.ts';
import {
  allRecords,
  app,
  chat,
  comments,
  handled,
  issues,
  member,
  operatorAt,
  prices,
  problemOf,
} from './app.ts';

const logger = logRecorder();
const broker = await startBroker({ app, logger });
const bus = await broker.connect();
const data = operatorAt(broker.brokers);
afterAll(async () => {
  data.cluster.close();
  await bus.close();
  await broker.stop();
});

let rooms = 0;
let room: string;
beforeEach(() => void (room = `team/${rooms++}`));

const put = (table: string, key: string | null, value: unknown, author?: string) =>
  broker.room(room).publish(table, { key, value, author });
const produce = (name: string, key: string, value: string, headers = {}) =>
  bus.send(topic(name, { value: 'string' }), { key: `${room}|${key}`, value, headers });
const all = (table: string, request: Partial<RowsRequest> = {}) =>
  allRecords(data, { room, table, ...request });
const keys = async (table: string, request?: Partial<RowsRequest>) =>
  (await all(table, request)).map(({ key }) => key).join(' ');
const row = async (table: string, key: string) =>
  (await data.record({ room, table, id: { key } }))!;
const edit = (
  table: string,
  id: RecordId | undefined,
  value: unknown,
  expectedOffset: number | null,
) => data.edit({ room, table, id, value, expectedOffset });
const history = async (table: string, id: RecordId) =>
  (await data.history({ room, table, id })).versions.map(({ value }) => value);

describe('reading', () => {
  it('describes the fields of a table', async () => {
    const [work] = await data.tables();
    expect(work!.fields.slice(0, 6)).toMatchObject([
      { name: 'title', kind: 'string', isOptional: false },
      { name: 'state', kind: 'string', isOptional: true, choices: ['open', 'done'] },
      { kind: 'number' },
      { kind: 'boolean' },
      { kind: 'number' },
      { kind: 'date' },
    ]);
  });

  it('sorts, filters, searches and counts the rows of one table', async () => {
    for (const [at, key] of [...'abcde'].entries())
      await put('work', key, {
        title: `Task ${9 - at}`,
        due: new Date(2000 + at, 5),
        ...(at > 0 && { rank: at }),
      });
    await put('work/comments', 'c1', { issue: 'a' });
    expect(await keys('work')).toBe('a b c d e');
    expect(await keys('work', { index: 'byTitle' })).toBe('e d c b a');
    expect(await keys('work', { index: 'byRank', order: 'desc' })).toBe('e d c b');
    expect((await data.rows({ room, table: 'work', index: 'byRank', count: 1 })).notice).toMatch(
      /without rank/,
    );
    expect(await keys('work', { index: 'byRank', where: { rank: { in: [1, 2, 4] } } })).toBe(
      'b c e',
    );
    expect(await keys('work', { filter: { due: { gt: new Date(2003, 0) } } })).toBe('d e');
    expect(await keys('work', { contains: 'tASK 6' })).toBe('d');
    expect(await keys('work', { contains: 'title' })).toBe('');
    expect(await data.counts({ room })).toMatchObject({ work: 5, 'work/comments': 1, chat: 0 });
  });

  it.each(['prices', 'chat'])(
    'reads a page of %s with the same work at any size, and limits a search',
    async (table) => {
      const fill = (from: number, length: number) =>
        Promise.all(
          Array.from({ length }, (_, at) =>
            put(table, `k${100_000 + from + at}`, { cents: 1, name: 'x', text: 'x' }),
          ),
        );
      const scanned = async () =>
        (await data.rows({ room, table, count: 20, order: 'desc' })).scanned;
      await fill(0, 100);
      expect(await scanned()).toBe(21);
      await fill(100, 5400);
      expect(await scanned()).toBe(21);
      const first = await data.rows({ room, table, count: 20, contains: 'k105499' });
      expect(first).toMatchObject({ records: [], next: expect.any(String) });
      expect(await keys(table, { contains: 'k105499' })).toBe('k105499');
    },
  );

  it('shows events as they are now, and changes the revision with each write', async () => {
    const revisions = new Set<string>();
    const noted = async <T>(write: Promise<T>): Promise<T> => {
      await write;
      revisions.add(await data.revision({ room, table: 'chat' }));
      return write;
    };
    const events = [];
    for (const text of 'abcd') events.push(await noted(put('chat', null, { text })));
    await noted(broker.room(room).edit(chat, events[0]!, { text: 'A' }));
    await noted(broker.room(room).remove(chat, events[2]!));
    await noted(broker.room('team/other').publish(chat, { value: { text: 'other' } }));
    expect(revisions.size).toBe(6);
    expect(await all('chat', { order: 'desc' })).toMatchObject(
      [...'dbA'].map((text) => ({ value: { text } })),
    );
    expect(await data.record({ room: 'team/other', table: 'chat', id: events[0]! })).toBeNull();
  });

  it('shows whatever a Kafka program has written', async () => {
    await produce('prices', 'a', '{"cents":1,"label":"old"}');
    await produce('prices', 'b', '{"cents":"x"}');
    await produce('prices', 'c', '{"later":1}', { 'odradek.version': '3' });
    await produce('prices', 'd', '<b>{');
    await produce('prices', 'e', '['.repeat(20_000) + ']'.repeat(20_000));
    const [old, ...unfit] = await all('prices');
    expect([old!.value, old!.problem]).toEqual([{ cents: 1, name: 'old' }, undefined]);
    expect(unfit).toMatchObject([
      { value: { cents: 'x' }, problem: expect.stringContaining('cents') },
      { value: { later: 1 }, problem: expect.stringContaining('newer version') },
      { value: '<b>{', problem: 'The value is not JSON.' },
      { isShortened: true, problem: expect.any(String) },
    ]);
    expect((await data.rows({ room, table: 'prices', index: 'byName', count: 9 })).notice).toMatch(
      /newer version/,
    );
    const value = { cents: 1, name: 'mended' };
    expect(await problemOf(edit('prices', { key: 'c' }, value, unfit[1]!.offset))).toMatch(
      /^NotAllowed: A newer/,
    );
    await edit('prices', { key: 'd' }, value, unfit[2]!.offset);
  });

  it('shortens long values only in a page, and serves the files of a record', async () => {
    const photo = await broker
      .room(room)
      .attach(new Uint8Array(2 ** 20 + 2).fill(7), { name: 'a.png', type: 'image/png' });
    const value = { about: 'x'.repeat(50_000), photo };
    await put('work/people', 'ann', value);
    await put('work/people', 'bob', {});
    expect((await all('work/people'))[0]).toMatchObject({
      isShortened: true,
      value: { about: `${'x'.repeat(500)}…`, photo },
    });
    expect((await row('work/people', 'ann')).value).toEqual(value);
    const part = (key: string, start: number) =>
      data.fileBytes({ room, table: 'work/people', id: { key }, file: photo, start });
    expect((await part('ann', 0)).length).toBe(2 ** 20);
    expect([...(await part('ann', 2 ** 20))]).toEqual([7, 7]);
    expect(await problemOf(part('bob', 0))).toMatch(/does not refer/);
  });

  it('finds declared and likely relations, but none for a rank', async () => {
    await put('work/people', 'ann', { id: 'ann' });
    for (const at of [1, 2]) {
      await put('work/categories', `${at}`, { id: at });
      await put('work', `${at}`, { title: 'x', rank: 3 - at, categoryId: at, lead: 'ann' });
    }
    expect(await data.relations({ room, table: 'work/people' })).toEqual({
      work: [
        { field: 'lead', parentTable: 'work/people' },
        { field: 'categoryId', parentTable: 'work/categories' },
      ],
      'work/comments': [{ field: 'issue', parentTable: 'work', index: 'byIssue' }],
      'work/people': [],
      'work/categories': [],
      'work/activity': [],
    });
  });

  it.each([
    [{ count: 201 }, '`count` must be'],
    [{ room: '\u0000erasures' }, '`room` must be'],
    [{ table: 'odradek.rooms.browsed.state' }, 'no table'],
    [{ table: 'work/none' }, 'no table'],
    [{ index: 'constructor' }, 'no index'],
    [{ filter: { title: { near: 1 } } }, 'a query of work'],
    [{ filter: { title: 'x'.repeat(300_000) } }, 'at most'],
    [{ after: 'x' }, '`after` must be'],
    [{ user: { id: '' } }, '`user` must be'],
    [{ table: 'chat', index: 'x' }, 'has events'],
  ])('refuses malformed request %#', async (fields, text) => {
    expect(await problemOf(data.rows({ room, table: 'work', count: 1, ...fields }))).toMatch(
      new RegExp(`^InvalidRequest: .*${text}`),
    );
  });

  it('queues many calls, and names the remedy for an app that does not run', async () => {
    await Promise.all(Array.from({ length: 50 }, () => data.counts({ room })));
    expect(await problemOf(openRoomData(data.cluster, 'other').tables())).toMatch(
      /^NoServer: .*--app/,
    );
  });
});

describe('history', () => {
  it('has all versions of a row in pages, until the room is deleted', async () => {
    const place = { room, table: 'work/people', id: { key: 'a' } };
    const values = Array.from({ length: 45 }, (_, at) => (at === 30 ? null : { at }));
    for (const value of values) await put(place.table, 'a', value);
    await broker.room('team/other').publish(place.table, { key: 'a', value: {} });
    let page = await data.history(place);
    const pages = [page];
    while (page.older !== undefined)
      pages.push((page = await data.history({ ...place, before: page.older })));
    expect(pages).toHaveLength(3);
    expect(pages.flatMap((it) => it.versions.map(({ value }) => value))).toEqual(
      values.toReversed(),
    );
    await broker.room(room).delete();
    await put(place.table, 'a', { at: 'new' });
    expect(await history(place.table, place.id)).toEqual([{ at: 'new' }]);
  });

  it('lacks the versions of an erased author, and the copies that others have written', async () => {
    for (const table of ['work/people', 'work/categories']) {
      await put(table, 'a', { text: 'secret' }, 'gone');
      await put(table, 'a', { text: 'secret', more: 1 }, 'bob');
    }
    await broker.eraseAuthor('gone', {
      rows: { 'work/people': 'erase', 'work/categories': 'keep' },
    });
    expect(await history('work/people', { key: 'a' })).toEqual([null]);
    expect(await history('work/categories', { key: 'a' })).toEqual([{ text: 'secret', more: 1 }]);
  });

  it('has the edits of an event, until that is erased', async () => {
    const event = await put('chat', null, { text: 'a' });
    await broker.room(room).edit(chat, event, { text: 'b' });
    expect(await history('chat', event)).toEqual([{ text: 'b' }, { text: 'a' }]);
    await broker.room(room).erase(chat, event);
    expect(await history('chat', event)).toEqual([]);
  });
});

describe('editing', () => {
  const id = { key: 'a' };

  it('reaches pages and handlers, converts once, and is logged without the value', async () => {
    const page = query((await broker.connectAs(member('pat'))).room(room), prices);
    onTestFinished(page.subscribe(() => {}));
    const { offset } = await edit('prices', id, { cents: 250, name: 'first' }, null);
    await edit(
      'prices',
      id,
      { ...((await row('prices', 'a')).value as object), name: 'confidential' },
      offset,
    );
    await expect
      .poll(() => page.getSnapshot().rows)
      .toMatchObject([{ value: { cents: 2.5, name: 'confidential' } }]);
    await until(() => handled.includes(room));
    expect(logger.lines.findLast(({ message }) => message.includes('edit'))).toMatchObject({
      level: 'warn',
      fields: { principal: 'User:ANONYMOUS', address: '127.0.0.1', room, key: 'a' },
    });
    expect(JSON.stringify(logger.lines)).not.toContain('confidential');
  });

  it('keeps the author, the headers, long numbers and stored fields that the schema lacks', async () => {
    await produce(
      'prices',
      'a',
      '{"cents":1,"name":"a","serial":12345678901234567891,"legacy":1}',
      { 'odradek.version': '2', source: 'import' },
    );
    const before = await row('prices', 'a');
    await edit('prices', id, { ...(before.value as object), name: 'b' }, before.offset);
    const operator = new RoomOperator(data.cluster, app.name);
    onTestFinished(() => operator.close());
    const [stored] = (await operator.records(room, 'prices', { count: 1 })).records;
    const header = utf8Decode(stored!.headers.find(({ key }) => key === 'source')!.value!);
    const text = utf8Decode(stored!.value!);
    expect([header, text]).toEqual([
      'import',
      '{"cents":1,"name":"b","serial":12345678901234567891,"legacy":1}',
    ]);
    await edit('work', id, { title: 'b' }, (await put('work', 'a', { title: 'a' }, 'ann')).offset);
    expect(await row('work', 'a')).toMatchObject({
      author: 'ann',
      isOfOperator: true,
      value: { title: 'b', state: 'open' },
    });
    const { versions } = await data.history({ room, table: 'work', id });
    expect(versions.map((it) => it.isOfOperator)).toEqual([true, undefined]);
  });

  it('refuses a value that was read before a migration', async () => {
    await put('prices', 'a', { cents: 1, name: 'a' });
    const { value, offset, version } = await row('prices', 'a');
    const save = (expectedVersion: number) =>
      data.edit({ room, table: 'prices', id, value, expectedOffset: offset, expectedVersion });
    expect(await problemOf(save(1))).toMatch(/^Conflict: .*version 2/);
    expect((await save(version)).offset).toBeGreaterThan(offset);
  });

  it('refuses a wrong type, an unknown field and the key of another table', async () => {
    expect(await problemOf(edit('work', id, { title: 1 }, null))).toMatch(
      /^SchemaMismatch: .*title/,
    );
    expect(await problemOf(edit('work', id, { title: '', rnak: 1 }, null))).toMatch(
      /^SchemaMismatch: .*rnak/,
    );
    expect(
      await problemOf(edit('work', { key: '\u001fpeople\u001fa' }, { title: '' }, null)),
    ).toMatch(/^InvalidRequest/);
    expect(await keys('work')).toBe('');
  });

  it('refuses a row that follows a database', async () => {
    const port = broker.bridgePort();
    await port.protectRows({ source: { id: 'shop' } });
    const value = utf8Encode('{"title":"a"}');
    await port.logOf('shop').write(room, 'work', [
      {
        position: 1,
        transaction: '1',
        key: 'a',
        value,
        version: 1,
        author: null,
        isOfTable: true,
        hasMore: false,
      },
    ]);
    const { offset } = await row('work', 'a');
    for (const next of [{ title: 'b' }, null])
      expect(await problemOf(edit('work', id, next, offset))).toMatch(
        /^NotAllowed: .*follows a table/,
      );
  });

  it.each(['work/people', 'work/activity', 'chat'])(
    'stores one of several concurrent edits in %s',
    async (table) => {
      const isRow = table === 'work/people';
      const { offset } = await edit(table, isRow ? id : undefined, { text: '' }, null);
      const target = table === 'chat' ? { offset } : { key: await keys(table) };
      const outcomes = await Promise.all(
        [...'abcd'].map((text) => problemOf(edit(table, target, { text }, offset))),
      );
      expect(outcomes.map((it) => it.split(':')[0]).toSorted()).toEqual([
        'Conflict',
        'Conflict',
        'Conflict',
        'none',
      ]);
      const [now] = await all(table);
      await edit(table, target, null, now!.editOffset ?? now!.offset);
      expect(await all(table)).toEqual([]);
    },
  );
});

describe('viewing as a user', () => {
  const VIEW = "rooms['team/:id'].view.issues";
  const connect = async (id: string, ...roles: string[]) => {
    const client = await broker.connectAs(member(id, ...roles));
    onTestFinished(() => client.close());
    await until(async () => (await data.user({ id })) !== null);
    return { client, user: (await data.user({ id }))! };
  };
  beforeEach(async () => {
    await put('work', 'a', { title: 'open', salary: 900 }, 'bob');
    await put('work', 'b', { title: 'of ann', isPrivate: true, salary: 100 }, 'ann');
    await put('work', 'c', { title: 'of bob', isPrivate: true }, 'bob');
    for (const issue of 'abcx') await put('work/comments', `on-${issue}`, { issue });
  });

  it.each([
    ['ann', 'writer'],
    ['dora', 'boss'],
  ])('agrees with a page of %s', async (id, role) => {
    const { client, user } = await connect(id, role);
    for (const [table, options] of [
      [issues, {}],
      [issues, { index: 'bySalary' }],
      [issues, { filter: { salary: 900 } }],
      [comments, {}],
    ] as const) {
      const page = query(client.room(room), table as typeof issues, options as {});
      onTestFinished(page.subscribe(() => {}));
      await until(() => page.getSnapshot().isComplete);
      const browsed = await all(table.name, { ...options, user });
      expect(browsed.map((it) => [it.key, it.hidden?.seen ?? it.value])).toEqual(
        page.getSnapshot().rows.map((it) => [it.key, it.value]),
      );
    }
  });

  it('names the rule that hides a field, a row, a child or the room', async () => {
    const { user } = await connect('ann');
    const hidden = async (table: string, as = user) =>
      (await all(table, { user: as, withHidden: true })).map((it) => it.hidden);
    const [a, , c] = await hidden('work');
    expect(a).toMatchObject({ verdict: { rule: VIEW }, fields: ['salary'] });
    expect(c).toEqual({ verdict: { rule: VIEW, outcome: 'refused' } });
    expect((await hidden('work/comments')).map((it) => it?.verdict.reason)).toEqual([
      undefined,
      undefined,
      `its parent c is hidden by ${VIEW}`,
      'its parent in work does not exist',
    ]);
    expect(await keys('work', { user, contains: '900' })).toBe('');
    const read = { rule: "rooms['team/:id'].read", outcome: 'refused', reason: 'eve has left' };
    expect(await keys('work', { user: { id: 'eve' } })).toBe('');
    expect((await hidden('work', { id: 'eve' }))[0]).toEqual({ verdict: read });
    expect((await data.access({ room, user })).tables[0]).toMatchObject({ view: VIEW });
    expect((await data.access({ room: 'nowhere', user })).read.outcome).toBe('missing');
  });

  it('tries writes without storing them', async () => {
    const { user: writer } = await connect('ann', 'writer');
    const { user: reader } = await connect('carl');
    const event = await put('chat', null, { text: 'a' }, 'ann');
    const before = [await all('work'), await all('chat')];
    const tried = async (table: string, id: RecordId, value: unknown, user = writer) =>
      Object.values(await data.tryWrite({ room, table, id, value, user, expectedOffset: 0 })).join(
        ' ',
      );
    const a = { key: 'a' };
    expect(await tried('work', a, { title: 'x', salary: 900 })).toMatch(/write.issues allowed$/);
    expect(await tried('work', a, { title: 'x', salary: 1 })).toMatch(
      /view.issues refused.*salary/,
    );
    expect(await tried('work', a, { title: 'x' }, reader)).toMatch(
      /write.issues refused only writers$/,
    );
    expect(await tried('work', a, { title: 1 })).toMatch(/^the schema of work refused/);
    expect(await tried('work', { key: 'c' }, { title: 'x' })).toMatch(/view.issues refused/);
    expect(await tried('work/people', a, {})).toMatch(/write.people missing/);
    expect(await tried('chat', event, { text: 'b' })).toMatch(/edit.chat allowed$/);
    expect(await tried('chat', event, { text: 'b' }, reader)).toMatch(/edit.chat refused/);
    expect([await all('work'), await all('chat')]).toEqual(before);
  });

  it('reports rules that throw to the operator alone, and logs the visit once', async () => {
    const failures = async () =>
      (await broker.metrics()).match(/^odradek_rooms_(rule_failures|refusals).*/gm)!.join();
    const before = await failures();
    const place = { room, table: 'work', user: { id: 'typed' } };
    const failed = { outcome: 'failed', reason: expect.stringContaining("reading 'has'") };
    expect((await data.record({ ...place, id: { key: 'a' } }))!.hidden!.verdict).toMatchObject(
      failed,
    );
    expect(
      await data.tryWrite({
        ...place,
        id: { key: 'new' },
        value: { title: '' },
        expectedOffset: null,
      }),
    ).toMatchObject(failed);
    expect(await failures()).toBe(before);
    expect(logger.lines.filter(({ fields }) => fields['room'] === room)).toMatchObject([
      { message: 'an operator views a room as a user', fields: { user: 'typed' } },
    ]);
  });
});

it('counts a row that does not fit the schema as hidden from a user', async () => {
  await produce('prices', 'unfit', '{"cents":"many"}', { 'odradek.version': '2' });
  await put('prices', 'fit', { cents: 1, name: 'a' });
  const user = { id: 'ann' };
  expect(await keys('prices', { user })).toBe('fit');
  const [, unfit] = await all('prices', { user, withHidden: true });
  expect(unfit!.hidden?.verdict.rule).toBe('the schema of prices');
});
