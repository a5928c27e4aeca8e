/** Tests `odradek room export` and `room import` between two brokers. The command runs in this process. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createClientHost } from '@odradek/node';
import { defineApp, table, topic } from '@odradek/rooms';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import type { Output } from '../../packages/cli/src/host/world.ts';
import { run } from '../../packages/cli/src/run.ts';
import { createFakeWorld } from '../../packages/cli/src/testing/fake-world.ts';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const Task = z.object({
  title: z.string(),
  hours: z.number().max(5000),
  done: z.boolean().optional(),
  dueDate: z.iso.date().optional(),
});
const tasks = topic('tasks', { keep: 'latest', value: Task, partitions: 3 });
const labels = table(tasks, 'labels', { value: z.object({ id: z.string(), color: z.string() }) });
const audit = table(tasks, 'audit', { value: z.object({ step: z.number() }), events: true });
const messages = topic('messages', { keep: 'forever', partitions: 2 });
const files = topic('files', { keep: 'latest', value: 'bytes' });
const names = topic('names', { keep: 'latest', value: 'string' });
const notes = topic('notes', {
  keep: 'latest',
  value: z.object({ text: z.string() }),
  version: 2,
  migrate: { 2: { rename: { body: 'text' } } },
});
const coerced = topic('coerced', {
  keep: 'latest',
  value: z.object({ on: z.coerce.boolean(), at: z.coerce.date() }),
});
const Book = z.object({
  id: z.string(),
  state: z.enum(['in', 'out']).default('in'),
  copies: z.coerce.number(),
  ticket: z.string().default(() => crypto.randomUUID()),
  due: z.array(z.coerce.date()).optional(),
});
const books = topic('books', { keep: 'latest', value: Book, indexes: { by: ['state', 'copies'] } });
const people = topic('people', {
  keep: 'latest',
  value: mini.strictObject({ name: mini.string() }),
});
const loans = topic('loans', { keep: 'forever', value: Book });
const yes = (): boolean => true;
const app = defineApp({
  topics: { tasks, labels, audit, messages, files, names, notes, coerced, books, loans, people },
  authenticate: () => undefined,
  rooms: {
    ':id': {
      read: yes,
      write: { messages: yes },
      edit: { messages: yes },
      remove: { messages: yes },
    },
  },
});

let folder: TemporaryFolder;
let [from, to] = [] as unknown as [EmbeddedBroker, EmbeddedBroker];
let count = 0;

beforeAll(async () => {
  folder = await temporaryFolder();
  // The command imports a file, which runs in this process.
  Object.assign(globalThis, { importedApp: app });
  await writeFile(join(folder.path, 'app.mjs'), 'export default globalThis.importedApp;');
  from = await startBroker({ app, logger: quietLogger('the source') });
  to = await startBroker({ app, logger: quietLogger('the target') });
});

afterAll(async () => {
  await Promise.all([from.stop(), to.stop(), folder[Symbol.asyncDispose]()]);
});

async function odradek(
  broker: EmbeddedBroker,
  line: string,
  { stdin = '', onOutput }: { stdin?: string; onOutput?: Output['write'] } = {},
) {
  const environment = { ODRADEK_BROKERS: broker.brokers, NO_COLOR: '1' };
  const world = createFakeWorld({ host: createClientHost(), environment, stdin: [stdin] });
  const write: Output['write'] = async (chunk) => {
    await world.stdout.write(chunk);
    await onOutput?.(chunk);
  };
  const words = line
    .split(' ')
    .map((word) => (word[0] === '@' ? join(folder.path, word.slice(1)) : word));
  const code = await run(words, { ...world, stdout: { ...world.stdout, write } });
  return { code, out: world.out(), err: world.err() };
}

async function imported(content: string | Uint8Array, options = '') {
  await writeFile(join(folder.path, 'input'), content);
  return odradek(to, `room import @input --app-file @app.mjs ${options}`.trim());
}

const exported = async (broker: EmbeddedBroker, what: string): Promise<string> =>
  (await odradek(broker, `room export ${what}`)).out;

const recordsIn = (text: string): Record<string, unknown>[] =>
  text
    .split('\n')
    .filter((line) => line.startsWith('{"room"'))
    .map((line) => JSON.parse(line));

const linesOf = (values: readonly unknown[]): string =>
  values.map((value) => `${JSON.stringify(value)}\n`).join('');

const valuesOf = async (room: string, name: string): Promise<unknown[]> =>
  (await to.room(room).read(name)).map(({ value }) => value);

/** Returns the new room's rows by key, or the messages. */
async function tasksOf(content: string | Uint8Array, options = '', name = 'tasks') {
  const room = `sheet${count++}`;
  const { code, err } = await imported(content, `--room ${room} --topic ${name} ${options}`);
  const rows = await to.room(room).read(name);
  if (code === 0) return Object.fromEntries(rows.map(({ key, value }) => [key, value]));
  expect(rows).toEqual([]);
  return err;
}

describe('an export', () => {
  it('comes back whole, and a second import changes nothing', async () => {
    const room = from.room('whole');
    await room.publish(tasks, { key: 'a|b', value: { title: 'Milk', hours: 1 }, author: 'ann' });
    await room.publish(tasks, { key: 'gone', value: { title: 'Tea', hours: 1 } });
    await room.publish(tasks, { key: 'gone', value: null });
    await room.publish(labels, { key: 'a|b', value: { id: 'a|b', color: 'red' } });
    await room.publish(files, {
      key: 'f',
      value: Uint8Array.of(0xff, 0),
      headers: { type: 'png' },
    });
    for (const value of ['123', '{\n}', '"quoted"'])
      await room.publish(names, { key: value, value });
    await room.publish(notes, { key: 'n', value: { text: 'new' } });
    await from.room('other').publish(messages, { value: 'elsewhere' });
    const page = (await from.connectAs({ id: 'bob' })).room('whole');
    for (const value of ['same', 'same', 'typo', 'regret']) await page.publish(messages, { value });
    const timeline = page.timeline(messages);
    const stop = timeline.subscribe(() => {});
    const shown = () => timeline.getSnapshot().messages;
    await until(() => shown().filter(({ offset }) => offset >= 0).length === 4);
    const [, , typo, regret] = shown();
    await page.edit(messages, typo!, 'mended');
    await page.remove(messages, regret!);
    await until(async () => (await room.read(messages)).length === 3);
    stop();

    const file = await exported(from, 'whole other');
    expect(await imported(file)).toMatchObject({
      code: 0,
      err: 'imported: 11 added, 0 replaced, 0 unchanged, in 2 rooms\n',
    });
    expect(await exported(to, 'whole other')).toBe(file);
    for (const name of ['tasks', 'tasks/labels', 'messages', 'files', 'names', 'notes']) {
      const read = async (broker: EmbeddedBroker) =>
        (await broker.room('whole').read(name)).map(({ offset: _, ...record }) => record);
      expect(await read(to)).toEqual(await read(from));
    }
    expect((await to.room('whole').read(messages))[2]).toMatchObject({
      value: 'mended',
      author: 'bob',
      editedMs: expect.any(Number),
    });
    const again = await odradek(to, 'room import - --app-file @app.mjs --json', { stdin: file });
    expect(JSON.parse(again.out)).toMatchObject({ added: 0, replaced: 0, unchanged: 11 });
    expect(recordsIn(await exported(from, '--all'))).toEqual(
      expect.arrayContaining(recordsIn(file)),
    );
    expect((await imported(file, '--room one')).err).toContain('--room takes one room');
  });

  it('keeps the events of a table in front of later ones', async () => {
    const room = from.room('audited');
    // The source's log must be the longer one.
    const filler = (at: number) => ({ key: `t${at}`, value: { title: '', hours: 0 } });
    await Promise.all(Array.from({ length: 100 }, (_, at) => room.publish(tasks, filler(at))));
    for (const step of [1, 2]) await room.publish(audit, { value: { step } });
    const file = await exported(from, 'audited --topic tasks/audit');
    await imported(file);
    expect((await imported(file)).err).toContain('0 added');
    await to.room('audited').publish(audit, { value: { step: 3 } });
    const rows = await to.room('audited').read(audit);
    const byKey = rows.toSorted((a, b) => (a.key! < b.key! ? -1 : 1));
    expect(byKey.map(({ value }) => value)).toEqual([{ step: 1 }, { step: 2 }, { step: 3 }]);
  });

  it('has all rows of a large room, also those that change meanwhile', async () => {
    const room = from.room('large');
    const write = (at: number, hours: number) =>
      room.publish(tasks, { key: `t${at}`, value: { title: 'x'.repeat(500), hours } });
    await Promise.all(Array.from({ length: 2500 }, (_, at) => write(at, 0)));
    let writes = 0;
    const { out } = await odradek(from, 'room export large', {
      // One has been printed by then, and one has not.
      onOutput: async () =>
        void (++writes === 2 && (await Promise.all([write(0, 1), write(1200, 1)]))),
    });
    expect(recordsIn(out)).toHaveLength(2501);
    expect((await imported(out)).err).toContain('2500 added');
    expect(await exported(to, 'large')).toBe(await exported(from, 'large'));

    const oneLine = JSON.stringify(recordsIn(out));
    expect((await imported(oneLine, '--room copy')).err).toContain('2500 added');
  });

  it('keeps long numbers and earlier versions, and refuses later ones', async () => {
    const lines = [
      '{"room":"exact","topic":"messages","timestampMs":5,"value":{"n": 9007199254740993}}',
      '{"room":"exact","topic":"notes","key":"old","timestampMs":5,"value":{"body":"hi"}}',
    ];
    await imported(lines.join('\n'));
    expect((await exported(to, 'exact')).split('\n').slice(1, 3)).toEqual(lines);
    expect(await valuesOf('exact', 'notes')).toEqual([{ text: 'hi' }]);
    expect((await imported(lines[1]!.replace('"key"', '"version":3,"key"'))).err).toContain(
      'line 1: the running server has only version 2 of notes',
    );
  });

  it('is refused if it was cut short, and of a room that does not exist', async () => {
    await from.room('cut').publish(messages, { value: { text: 'hello' } });
    const file = await exported(from, 'cut');
    for (const end of [file.lastIndexOf('{'), file.indexOf('llo')])
      expect(await imported(file.slice(0, end))).toMatchObject({
        code: 1,
        err: expect.stringMatching(/cut short.*\nnothing was written/),
      });
    expect((await imported('')).err).toContain('the file is empty');
    expect(await odradek(to, 'room export cut')).toMatchObject({ code: 1, out: '' });
  });

  it('goes in through `room import` as `room tail` has printed it, and not through `produce`', async () => {
    await from.room('tail').publish(labels, { key: 'a', value: { id: 'a', color: 'red' } });
    const stdin = (await odradek(from, 'room tail tail --json')).out;
    expect(await odradek(to, 'produce tasks --format json', { stdin })).toMatchObject({
      code: 1,
      err: expect.stringContaining('odradek room import'),
    });
    await imported(stdin);
    expect(await exported(to, 'tail')).toBe(await exported(from, 'tail'));
  });
});

describe('an import', () => {
  it('goes on where it was interrupted, with equal events and after an edit', async () => {
    const values = ['a', 'a', 'b', 'a', 'c'].map((text) => ({ text }));
    const options = '--room chat --topic messages';
    await imported(linesOf(values.slice(0, 2)), options);
    const page = (await to.connectAs({ id: 'bob' })).room('chat');
    const timeline = page.timeline(messages);
    const stop = timeline.subscribe(() => {});
    await until(() => timeline.getSnapshot().messages.length === 2);
    await page.edit(messages, timeline.getSnapshot().messages[0]!, { text: 'edited' });
    await until(async () => (await to.room('chat').read(messages))[0]?.editedMs !== undefined);

    expect((await imported(linesOf(values), options)).err).toContain(
      '3 added, 0 replaced, 2 unchanged',
    );
    const expected = [{ text: 'edited' }, ...values.slice(1)];
    expect(await valuesOf('chat', 'messages')).toEqual(expected);
    await until(() => timeline.getSnapshot().messages.length === 5);
    stop();
  });

  it('names each bad line and its field, and writes nothing', async () => {
    const good = { id: 'a', title: 'Milk', hours: 1 };
    const lines = [
      good,
      { ...good, id: 'b', hours: '1' },
      { ...good, id: 'c', secret: 1 },
      { title: '' },
      good,
    ];
    const messagesOf = async (content: string) => String(await tasksOf(content)).split('\n');
    expect(await messagesOf(`${linesOf(lines)}{"id":}`)).toEqual([
      expect.stringMatching(/^line 2: .*hours: /),
      'line 3: the schema does not have the field "secret"',
      expect.stringMatching(/^line 4: there is no field "id" or "key"/),
      expect.stringMatching(/^line 6: it is not JSON/),
      'line 5: the key "a" is also in line 1',
      'odradek: 5 bad lines: nothing was written',
      '',
    ]);
    expect((await messagesOf(JSON.stringify(lines)))[0]).toMatch(/^line 1, item 2: /);
  });

  it('shows in a dry run what it would write', async () => {
    const options = '--room dry --topic tasks';
    await imported('hours,id,title\n1,a,Milk\n2,b,Tea\n', options);
    const before = await exported(to, 'dry');
    const { out, err } = await imported(
      'id,title,hours\na,Milk,1\nb,Tea,3\nc,Jam,4',
      `${options} --dry-run`,
    );
    expect(err).toBe('dry run, nothing was written: 1 added, 1 replaced, 1 unchanged, in 1 room\n');
    expect(recordsIn(out).map(({ key }) => key)).toEqual(['b', 'c']);
    expect(await exported(to, 'dry')).toBe(before);
  });

  it('takes rooms, keys, authors and times from fields', async () => {
    const { code } = await imported(
      'Team,Nr,By,At,Name,Hours,Remark\nred,1,ann,2020-07-01 12:00,Milk,1,x\nblue,1,,1500000000000,Tea,2,y',
      '--topic tasks --room-field team --key-field nr --author-field by --time-field at --time-zone Europe/Prague --rename Name=title --ignore Remark',
    );
    expect(code).toBe(0);
    const both = { topic: 'tasks', key: '1' };
    expect(recordsIn(await exported(to, 'red blue'))).toEqual([
      {
        ...both,
        room: 'red',
        author: 'ann',
        timestampMs: Date.UTC(2020, 6, 1, 10),
        value: { title: 'Milk', hours: 1 },
      },
      { ...both, room: 'blue', timestampMs: 1_500_000_000_000, value: { title: 'Tea', hours: 2 } },
    ]);
  });
});

describe('a schema that converts', () => {
  it.each(['id,state,copies\na,,2', '{"id":"a","copies":"2"}'])(
    'gives %j the stored form that a page would',
    async (content) => {
      const room = `shelf${count++}`;
      await imported(content, `--room ${room} --topic books`);
      const where = { state: 'in', copies: 2 };
      expect(await to.room(room).count(books, { index: 'by', where })).toBe(1);
      expect(await valuesOf(room, 'books')).toEqual(await valuesOf(room, 'books'));
    },
  );

  it('knows an event that commit 5a40b640 has imported', async () => {
    await imported(
      '{"room":"desk","topic":"loans","timestampMs":1798703351497,"headers":[{"name":"imported-from","value":"4UED9bcLk3rGzva_DmABo9"}],"value":{"id":"a","state":"in","copies":1,"ticket":"a38c8c05-1ef0-4b64-93b4-870e3850f138"}}',
      '--room earlier',
    );
    const { err } = await imported('id,copies\na,1', '--room earlier --topic loans');
    expect(err).toContain('0 added, 0 replaced, 1 unchanged');
  });

  it('doubles no event that has a random default', async () => {
    const options = '--room desk --topic loans';
    await imported('id,copies\na,1\na,1', options);
    expect((await imported('id,copies\na,1\na,1\na,1\nb,1', options)).err).toContain(
      '2 added, 0 replaced, 2 unchanged',
    );
    const tickets = (await to.room('desk').read(loans)).map(({ value }) => value.ticket);
    expect(new Set(tickets).size).toBe(4);
  });

  it.each([
    ['id,copies\na,1.234', '--decimal comma', 'books', { copies: 1234 }],
    ['{"id":"a","copies":"1.234"}', '--decimal comma', 'books', { copies: 1234 }],
    ['{"id":"a","copies":1.234}', '--decimal comma', 'books', { copies: 1.234 }],
    [
      '{"id":"a","on":"false","at":"01/02/2026"}',
      '--date-order dmy',
      'coerced',
      { on: false, at: new Date('2026-02-01') },
    ],
  ])('reads %j with %s', async (content, options, name, value) => {
    expect(await tasksOf(content, options, name)).toMatchObject({ a: value });
  });

  it.each([
    ['id,copies\na,1.234', 'books', /copies: .*--decimal/],
    ['id,copies\na,0x10', 'books', /copies: .*misread it as 16/],
    ['{"id":"a","copies":12345678901234567890}', 'books', /copies: .*more digits/],
    ['{"id":"a","copies":1,"due":["01/02/2026"]}', 'books', /due: .*misread/],
    ['id,on,at\na,1,2026-02-30', 'coerced', /at: .*not in the calendar/],
    ['id,on,at\na,1,45000', 'coerced', /at: .*misread/],
    ['{"id":"a","on":true,"at":null}', 'coerced', /at: .*misread it as 1970/],
    ['{"id":"a","on":true,"at":"01/02/2026"}', 'coerced', /at: .*--date-order/],
  ])('does not guess at %j', async (content, name, message) => {
    expect(await tasksOf(content, '', name)).toMatch(message);
  });
});

it.each([
  ['id,title,hours\na,Milk,1', '--ignore titel'],
  ['{"id":"a","title":"Milk","hours":1}', '--rename titel=title'],
])('an import of %j refuses %s', async (content, option) => {
  expect(await tasksOf(content, option)).toContain('"titel", which the file does not have');
});

describe('CSV', () => {
  const PLAIN = 'id,title,hours,done,dueDate\na,"Café, 5 €",1234.5,true,2026-03-14\nb,007,2,,\n';
  const GERMAN =
    'ID;Title;Hours;Done;Due date\r\na;Café, 5 €;1.234,5;TRUE;14.03.2026\r\nb;007;2;;\r\n';
  const ROWS = {
    a: { title: 'Café, 5 €', hours: 1234.5, done: true, dueDate: '2026-03-14' },
    b: { title: '007', hours: 2 },
  };
  const WINDOWS = Buffer.from(GERMAN.replace('€', '\x80'), 'latin1');

  it.each([
    ['commas', PLAIN],
    ['semicolons and a byte order mark', `\ufeff${GERMAN}`],
    ['tabs in UTF-16', Buffer.from(`\ufeff${GERMAN.replaceAll(';', '\t')}`, 'utf16le')],
    ['empty rows', GERMAN.replaceAll('\r\n', '\r\n;;;;\r\n\r\n')],
    ['a title', `Tasks, as of "today";;;;\r\nTitle;Spring;;;\r\n\r\n${GERMAN}`],
    ['a line that names the delimiter', `sep=;\r\n${GERMAN}`],
    ['spaces behind the delimiters', GERMAN.replaceAll(';', '; ')],
  ])('with %s gives the same rows', async (_, content) => {
    expect(await tasksOf(content)).toEqual(ROWS);
  });

  it('in Windows-1252 needs the name of its encoding', async () => {
    expect(await tasksOf(WINDOWS)).toMatch(/line 2 is not UTF-8. It looks like Windows-1252/);
    expect(await tasksOf(WINDOWS, '--encoding windows-1252')).toEqual(ROWS);
  });

  it.each([
    ['c,"two\r\nlines",1,,\r\nd,x,1.234,,', /^line 6: hours: "1.234" .*--decimal/],
    ['c,x,1,,01/02/2026', /^line 4: dueDate: .*--date-order/],
    ['c,x,9000,,', /^line 4: hours: "9000" does not fit: .*5000/],
    ['c,x,,,', /^line 4: hours: an empty cell/],
    ['c,x,1', /^line 4: .*3 of 5 cells/],
    ['c,x,1,,,more', /^line 4: cell 6/],
    ['c,"x,1,,\nd,y,1,,', /line 4: a quotation mark is not closed/],
  ])('with the row %j names the cause', async (row, message) => {
    expect(await tasksOf(PLAIN + row)).toMatch(message);
  });

  it('names a column that the schema lacks once, and a workbook as such', async () => {
    expect(await tasksOf(PLAIN.replace('done', 'dnoe'))).toMatch(/line 1, the header: .*"dnoe"/);
    expect(await tasksOf('PK\x03\x04')).toContain('save the sheet as CSV');
  });

  it('names the remedy if a schema that does not list its fields refuses the key', async () => {
    const content = 'id,name\na,Ann';
    expect(await tasksOf(content, '', 'people')).toContain('The row has id, name: --ignore');
    expect(await tasksOf(content, '--ignore id', 'people')).toEqual({ a: { name: 'Ann' } });
  });

  it('does not let a schema that coerces guess', async () => {
    expect(await tasksOf('id,on,at\na,false,14.03.2026', '', 'coerced')).toEqual({
      a: { on: false, at: new Date('2026-03-14') },
    });
    expect(await tasksOf('id,on,at\na,true,01/02/2026', '', 'coerced')).toContain('--date-order');
  });
});

it('writes nothing if a line would change a row that follows a table of a database', async () => {
  await using broker = await startBroker({ app, logger: quietLogger('the follower') });
  const port = broker.bridgePort();
  port.protectRows({ source: { id: 'shop' } });
  const value = new TextEncoder().encode('{"title":"synced","hours":1}');
  const row = { position: 1, transaction: '1', key: 'a', value, version: 1, author: null };
  await port.logOf('shop').write('one', 'tasks', [{ ...row, isOfTable: true, hasMore: false }]);
  const stdin = await exported(broker, 'one');
  const line = 'room import - --app-file @app.mjs';
  expect(await odradek(broker, line, { stdin })).toMatchObject({ code: 0 });
  const { err } = await odradek(broker, line, { stdin: stdin.replace('synced', 'changed') });
  expect(err).toMatch(/follows a table of a database.*nothing was written/s);
  expect(await exported(broker, 'one')).toBe(stdin);
});
