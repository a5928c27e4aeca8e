/** Tests `odradek room export` and `room import` between two brokers. The command runs in this process. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createClientHost } from '@odradek/node';
import { defineApp, mutation, sharedIdOf, table, topic } from '@odradek/rooms';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import type { Output } from '../../packages/cli/src/host/world.ts';
import { run } from '../../packages/cli/src/run.ts';
import { createFakeWorld } from '../../packages/cli/src/testing/fake-world.ts';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { RoomProvider, yjsTopic } from '../../packages/yjs/src/entry.ts';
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
const lenient = topic('lenient', {
  keep: 'latest',
  value: z.object({
    stock: z.number().max(100).catch(0).optional(),
    active: z.boolean().catch(false).optional(),
    seen: z
      .number()
      .catch(() => Math.random())
      .optional(),
    sizes: z.array(z.object({ mm: z.number().catch(0) })).optional(),
    tags: z
      .string()
      .transform((text) => text.split(' ').join('+'))
      .catch('')
      .optional(),
  }),
});
const contacts = topic('contacts', {
  keep: 'latest',
  value: z.object({
    name: z.string(),
    note: z.string().nullable().optional(),
    code: z.string().optional(),
    amount: z.number().optional(),
    at: z.iso.datetime().optional(),
    tags: z.array(z.string()).optional(),
    sizes: z.array(z.number()).optional(),
  }),
});
const todos = topic('todos', {
  keep: 'latest',
  value: z.object({ title: z.string(), done: z.boolean(), owner: z.string().nullable() }),
});
const states = topic('states', {
  keep: 'latest',
  value: z.object({
    isOpen: z.preprocess((text) => text === 'open', z.boolean()),
    owner: z.string().nullable().default('ann'),
  }),
});
const guarded = topic('guarded', {
  keep: 'latest',
  value: z.object({ name: z.string(), stock: z.number() }).catch({ name: '', stock: 0 }),
});
const thread = table(tasks, 'thread', {
  value: z.object({ text: z.string(), likes: z.number().default(0) }),
  events: true,
});
const loose = topic('loose', {
  keep: 'latest',
  value: z.object({
    notify: z.boolean().default(true),
    meta: z.json().optional(),
    extra: z.any().optional(),
    either: z.union([z.string(), z.array(z.number())]).optional(),
    text: z.string().optional(),
  }),
});
const words = topic('words', { keep: 'forever', value: z.object({ text: z.string() }) });
const stocks = topic('stocks', {
  keep: 'latest',
  value: z.object({ count: z.number().catch(7), limit: z.number().nullable().catch(9) }),
});
const tidied = topic('tidied', {
  keep: 'latest',
  value: z.object({
    mail: z.string().trim().toLowerCase().optional(),
    whole: z.number().transform(Math.round).optional(),
    parts: z.array(z.object({ unit: z.string().default('mm') })).optional(),
    note: z.string().nullable().default(null),
  }),
});
const pruned = topic('pruned', {
  keep: 'latest',
  value: z
    .object({ name: z.string(), draft: z.string().optional() })
    .transform(({ name }) => ({ name })),
});
const texts = yjsTopic('texts');
const log = mutation('log', {
  topic: tasks,
  args: z.number(),
  run: (tx, step) => void tx.append(audit, { step }),
});
const reword = mutation('reword', {
  topic: tasks,
  args: z.string(),
  run: (tx, key) => tx.table(thread).update(key, { text: 'edited' }),
});
const yes = (): boolean => true;
const app = defineApp({
  topics: {
    tasks,
    labels,
    audit,
    messages,
    files,
    names,
    notes,
    coerced,
    books,
    loans,
    people,
    lenient,
    contacts,
    todos,
    states,
    guarded,
    thread,
    loose,
    words,
    stocks,
    tidied,
    pruned,
    texts,
  },
  authenticate: () => undefined,
  rooms: {
    ':id': {
      read: yes,
      write: { messages: yes, texts: yes },
      mutations: [log, reword],
      presence: true,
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
  const parts = line
    .split(' ')
    .map((word) => (word[0] === '@' ? join(folder.path, word.slice(1)) : word));
  const code = await run(parts, { ...world, stdout: { ...world.stdout, write } });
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

  it("keeps the keys of a table's events, in front of later ones", async () => {
    const room = from.room('audited');
    // The source's log must be the longer one.
    const filler = (at: number) => ({ key: `t${at}`, value: { title: '', hours: 0 } });
    await Promise.all(Array.from({ length: 100 }, (_, at) => room.publish(tasks, filler(at))));
    for (const step of [1, 2]) await room.publish(audit, { value: { step } });
    const file = await exported(from, 'audited --topic tasks/audit');
    await imported(file);
    expect((await imported(file)).err).toContain('0 added');
    expect(await exported(to, 'audited')).toBe(file);
    await to.room('audited').publish(audit, { value: { step: 3 } });
    await to.room('audited').mutate(log, 4);
    await imported('{"step":5}', '--room audited --topic tasks/audit');
    await to.room('audited').publish(audit, { value: { step: 6 } });
    const rows = await to.room('audited').read(audit);
    const byKey = rows.toSorted((a, b) => (a.key! < b.key! ? -1 : 1));
    expect(byKey.map(({ value }) => value!.step)).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it('keeps the ids that pages see, also through an edit', async () => {
    const watch = async (broker: EmbeddedBroker, user: string) => {
      const page = (await broker.connectAs({ id: user })).room('thread');
      const timeline = page.timeline(messages);
      const stop = timeline.subscribe(() => {});
      const shown = () => timeline.getSnapshot().messages;
      await until(() => shown().length === 2);
      return { page, shown, ids: () => shown().map(({ id }) => id), [Symbol.dispose]: stop };
    };
    for (const value of ['gone', 'question', 'answer'])
      await from.room(value === 'gone' ? 'before' : 'thread').publish(messages, { value });
    await to.room('before').publish(messages, { value: 'shifts the offsets' });
    using source = await watch(from, 'cy');
    const file = await exported(from, 'thread');
    await imported(file);
    using target = await watch(to, 'cy');
    expect(target.ids()).toEqual(source.ids());
    expect(target.shown()[0]!.offset).not.toBe(source.shown()[0]!.offset);

    await target.page.edit(messages, target.shown()[0]!, 'better');
    await until(async () => (await to.room('thread').read(messages))[0]!.value === 'better');
    using later = await watch(to, 'di');
    expect(later.ids()).toEqual(source.ids());
    expect((await imported(file)).err).toContain('0 added');
    expect((await imported(file.replace('question', 'other'))).err).toMatch(
      /line 2: the room has this event with another value.*\n.*0 added/,
    );
  });

  it("keeps the shared id that the writer's own page has for an event", async () => {
    const open = async (broker: EmbeddedBroker) => {
      const page = (await broker.connectAs({ id: 'cy' })).room('own');
      const timeline = page.timeline(messages);
      const ids = () => timeline.getSnapshot().messages.map(sharedIdOf);
      return { page, ids, [Symbol.dispose]: timeline.subscribe(() => {}) };
    };
    using writer = await open(from);
    void writer.page.publish(messages, { value: 'question' });
    expect(writer.ids()).toEqual([undefined]);
    await until(() => writer.ids()[0] !== undefined);
    await imported(await exported(from, 'own'));
    for (const broker of [from, to]) {
      using reader = await open(broker);
      await until(() => reader.ids().length === 1);
      expect(reader.ids()).toEqual(writer.ids());
    }
  });

  it('reads the id of an event as commit 3b86c551 has exported and stored it', async () => {
    const line = '{"room":"first","topic":"messages","id":"7@5","timestampMs":5,"value":{"n":1}}';
    await imported(`{"odradek":"rooms","format":1}\n${line}\n{"odradek":"end"}\n`);
    const tail = await odradek(to, 'room tail first --json');
    expect(recordsIn(await exported(to, 'first'))).toEqual([JSON.parse(line)]);
    expect(JSON.parse(tail.out).headers).toContainEqual({ name: 'odradek.id', value: '7@5' });
    await imported(tail.out, '--room second');
    expect(recordsIn(await exported(to, 'second'))).toMatchObject([{ id: '7@5' }]);
  });

  it('doubles no event that came without its id, and gives none the id of another', async () => {
    const line = (text: string, id?: string): string =>
      linesOf([{ room: 'ids', topic: 'messages', id, timestampMs: 5, value: { text } }]);
    await imported(line('a'));
    expect((await imported(line('a', '900@5') + line('b', '901@5'))).err).toContain('1 added');
    expect((await imported(line('c', '901@5'))).err).toMatch(/line 1: another event.*\n.*1 added/);
    expect((await imported(line('c', '901@5'))).err).toContain('0 added');
    expect(new Set(recordsIn(await exported(to, 'ids')).map(({ id }) => id)).size).toBe(3);
    expect((await imported(line('d', '1@1') + line('e', '1@1'))).err).toContain('line 2: another');
    expect((await imported(line('d', 'w:1'))).err).toContain('line 1: id: ');
  });

  it('is merged into a Yjs document whose rows have been used again', async () => {
    const open = async (room: string) => {
      const provider = new RoomProvider((await to.connectAs({ id: 'ann' })).room(room), texts);
      await provider.ready();
      return { provider, text: provider.doc.getText(), [Symbol.dispose]: () => provider.destroy() };
    };
    using writer = await open('doc');
    writer.text.insert(0, 'Agenda.');
    await writer.provider.flush();
    const file = await exported(to, 'doc');
    writer.text.insert(7, ' Budget.');
    await writer.provider.flush();
    expect((await imported(file)).err).toContain('0 added, 0 replaced');

    await imported(file, '--room fork');
    using forked = await open('fork');
    forked.text.insert(0, 'Monday: ');
    await forked.provider.flush();
    const [, { key }] = recordsIn(file) as [unknown, { key: string }];
    const fork = (await exported(to, 'fork')).replaceAll(/"key":"\d+"/g, `"key":"${key}"`);
    await imported(fork, '--room doc');
    using reader = await open('doc');
    expect(String(reader.text)).toBe('Monday: Agenda. Budget.');
    expect((await imported(fork, '--room doc')).err).toContain('0 added, 0 replaced');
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
      '{"room":"exact","topic":"messages","id":"7@5","timestampMs":5,"value":{"n": 9007199254740993}}',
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

  it('knows the events whose empty text release 0.3.0 has left out', async () => {
    const options = '--room former --topic messages';
    await imported(linesOf([{ text: 'a' }, { text: 'b' }]), options);
    const { err } = await imported('text,note\na,""\nb, \nc,""', options);
    expect(err).toMatch(/line 2: .*another value.*also in line 3.*1 added/s);
  });

  it('warns of an event without an id that may be a changed line of an earlier import', async () => {
    const options = '--room mended --topic words';
    expect((await imported('text\na\nb', options)).err).toMatch(/^imported: 2 added/);
    expect((await imported('text\na\nb\nc', options)).err).toMatch(/^imported: 1 added/);
    const { err } = await imported('text\na\nB\nc', options);
    expect(err).toMatch(/^warning: line 3: the event has no id.*1 added/s);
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

describe('a table of events', () => {
  const FIRST = 'id,text\n1,question\n2,answer';
  const into = async (room: string, content: string, options = '--key-field id') => {
    const { err } = await imported(
      content,
      `--room ${room} --topic tasks/thread ${options}`.trim(),
    );
    return err.replace(/^.* likes: the file has no such field.*\n/m, '');
  };
  const textsIn = async (room: string) =>
    (await to.room(room).read(thread)).map(({ value }) => value!.text);
  const keyOf = async (room: string, text: string) =>
    (await to.room(room).read(thread)).find(({ value }) => value!.text === text)!.key!;

  it('gives an event a new key if another has its own, and only once', async () => {
    const second = 'id,text\n1,unrelated\n3,answer';
    const line = linesOf([
      { room: 'clash', topic: 'tasks/thread', key: '2', value: { text: 'x' } },
    ]);
    await into('clash', FIRST);
    expect(await into('clash', second)).toMatch(/line 2: another event.*2 added, 0 replaced/s);
    expect((await imported(line)).err).toMatch(/line 1: another event.*1 added, 0 replaced/s);
    expect(await textsIn('clash')).toEqual(['question', 'answer', 'unrelated', 'answer', 'x']);

    await to.room('clash').mutate(reword, await keyOf('clash', 'unrelated'));
    await to.room('clash').publish(thread, { key: '1', value: null });
    expect(await into('clash', second)).toMatch(/^imported: 0 added, 0 replaced/);
    expect((await imported(line)).err).toMatch(/^imported: 0 added, 0 replaced/);
    expect(await into('clash', FIRST)).toContain('1 added, 0 replaced, 1 unchanged');
    expect(await keyOf('clash', 'question')).toBe('1');
  });

  it('tells events with one key apart by their times', async () => {
    const options = '--key-field id --time-field at';
    await into('times', 'id,text,at\n1,login,1500000000000', options);
    expect(await into('times', 'id,text,at\n1,login,1600000000000', options)).toContain('1 added');
  });

  it.each(['--key-field id', '--ignore id'])('keeps a later edit, with %s', async (options) => {
    const room = `edits${count++}`;
    await into(room, FIRST, options);
    const file = await exported(to, room);
    await to.room(room).mutate(reword, await keyOf(room, 'answer'));
    expect(await into(room, FIRST, options)).toContain('0 added, 0 replaced');
    expect((await imported(file)).err).toContain('0 added, 0 replaced');
    expect(await textsIn(room)).toEqual(['question', 'edited']);
  });

  it('knows the events that release 0.3.0 has imported', async () => {
    const stored = (key: string, text: string) => ({
      ...{ room: 'old', topic: 'tasks/thread', key },
      value: { text, likes: 0 },
    });
    await imported(linesOf([stored('1', 'question'), stored('0000000000a0myg8vdpl', 'keyless')]));
    expect(await into('old', 'id,text\n1,question')).toMatch(/^imported: 0 added, 0 replaced/);
    expect(await into('old', '{"text":"keyless","likes":0}', '')).toContain('0 added');
  });

  /** Fills a room as release 0.3.0 did from a file without keys, and edits the last event. */
  async function editedSinceRelease(...given: string[]): Promise<string> {
    const room = `release${count++}`;
    const lines = given.map((text, at) => ({
      ...{ room, topic: 'tasks/thread', key: `0000000000${at}000000000` },
      value: { likes: 0, text },
    }));
    await imported(linesOf(lines));
    await to.room(room).mutate(reword, lines.at(-1)!.key);
    return room;
  }

  it('asks before it doubles an edited event that release 0.3.0 has imported', async () => {
    const room = await editedSinceRelease('a', 'b');
    const file = 'text,likes\na,0\nb,0';
    expect(await into(room, file, '')).toMatch(/^line 3: .*--maybe-edited skip.*nothing was/s);
    expect(await into(room, file, '--maybe-edited skip')).toContain('0 added');
    expect(await into(room, 'text,likes\nc,0\na,0\nb,0', '')).toMatch(/^line 2: .*\nline 4: /);
    const rest = 'text,likes\nc,0\na,0';
    expect(await into(room, rest, '--maybe-edited add')).toMatch(/^imported: 1 added/);
    expect(await into(room, rest, '')).toMatch(/^imported: 0 added/);
    expect(await textsIn(room)).toEqual(['a', 'edited', 'c']);
    expect(await into(await editedSinceRelease('a'), 'text,likes\na,0', '')).toMatch(/^line 2: /);
  });

  it('adds another file beside the edited events of release 0.3.0, with a warning', async () => {
    const room = await editedSinceRelease('a', 'b');
    expect(await into(room, 'text,likes\nc,0', '')).toMatch(/^warning: line 2: .*1 added/s);
  });

  it('asks about an edited event of an export, whose key release 0.3.0 has lowered', async () => {
    const line = (key: string): string =>
      linesOf([{ room: 'lowered', topic: 'tasks/thread', key, value: { text: 'a', likes: 0 } }]);
    await imported(line('000000000010myg8vdpl'));
    await to.room('lowered').mutate(reword, '000000000010myg8vdpl');
    expect((await imported(line('000000000zz0myg8vdpl'))).err).toMatch(/^line 1: .*--maybe/s);
    expect((await imported(line('000000000zz0aaaaaaaa'))).err).toMatch(/^imported: 1 added/);
  });

  it('knows an edited event by the key that commit d90f59c8 has given it', async () => {
    const key = '000000000053o290i6a0';
    await imported(
      linesOf([{ room: 'digest', topic: 'tasks/thread', key, value: { text: 'edited' } }]),
    );
    expect(await into('digest', '{"text":"first","likes":0}', '')).toContain('0 added');
  });

  it('says that the keys of a file do not follow the order, and how to get it', async () => {
    const content = 'id,text\n1,a\n2,b\n10,c';
    expect(await into('order', content, '--key-field id --dry-run')).toMatch(
      /line 2: .*order.*leave out --key-field.*also in lines 3, 4/,
    );
    expect(await into('order', content, '--ignore id')).toMatch(/^imported/);
    await to.room('order').publish(thread, { value: { text: 'new' } });
    const rows = await to.room('order').query(thread);
    expect(rows.map(({ value }) => value!.text)).toEqual(['a', 'b', 'c', 'new']);
  });

  it("warns of Firebase's keys only if they are out of order", async () => {
    const content = '{"-Na":{"text":"a"},\n"-Nc":{"text":"c"},\n"-Nb":{"text":"b"}}';
    expect(await into('pushed', content, '--rows-at /')).toMatch(/^warning: line 3: .*order/);
  });

  it("asks what mongoexport's _id is for", async () => {
    const content = '{"_id":{"$oid":"65f1c2a4b7e8d90012345678"},"text":"a"}';
    expect(await into('mongo', content, '')).toMatch(/line 1: .*--ignore _id.*--key-field _id/);
    expect(await into('mongo', content, '--ignore _id')).toMatch(/^imported: 1 added/);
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
  await port.protectRows({ source: { id: 'shop' } });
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

it('refuses the same for a row that a bridge has adopted in a topic with a handler', async () => {
  const handlers = { tasks: { topic: 'tasks', handle() {} } };
  const handling = defineApp({
    topics: [tasks],
    authenticate: () => undefined,
    rooms: { one: { read: () => true } },
    handlers,
  });
  await using broker = await startBroker({ app: handling, logger: quietLogger('the follower') });
  const port = broker.bridgePort();
  await port.protectRows({ source: { id: 'shop' } });
  const value = new TextEncoder().encode('{"title":"synced","hours":1}');
  const row = { position: 1, transaction: '1', key: 'a', value, version: 1, author: null };
  const log = port.logOf('shop');
  await log.write('one', 'tasks', [{ ...row, isOfTable: false, hasMore: false }]);
  await log.effectsOf('one', 'tasks', [{ ...row, isOfTable: true, hasMore: false }]);
  const stdin = (await exported(broker, 'one')).replace('synced', 'changed');
  const { err } = await odradek(broker, 'room import - --app-file @app.mjs', { stdin });
  expect(err).toContain('follows a table');
});

/** Returns the new room's rows by key, and the warnings. */
async function outcomeOf(name: string, content: string, options = '') {
  const room = `sheet${count++}`;
  const { code, err } = await imported(content, `--room ${room} --topic ${name} ${options}`);
  const rows = await to.room(room).read(name);
  const said = err.replace(/^imported: .*\n/m, '');
  return { code, said, rows: Object.fromEntries(rows.map(({ key, value }) => [key, value])) };
}

describe('no value changes in silence', () => {
  const OID = '65f1c2a4b7e8d90012345678';
  const MILK = { title: 'Milk', done: true, owner: null };

  it.each<[string, string, string, object]>([
    ['lenient', 'id,stock,active,seen\na,5,true,7', '', { a: { stock: 5, active: true, seen: 7 } }],
    ['lenient', 'id,stock,active,tags\na,0,f,x', '', { a: { stock: 0, active: false, tags: 'x' } }],
    ['guarded', 'id,name,stock\na,tap,5', '', { a: { name: 'tap', stock: 5 } }],
    [
      'tasks/labels',
      `{"_id":{"$oid":"${OID}"},"color":"red"}`,
      '',
      { [OID]: { id: OID, color: 'red' } },
    ],
    ['lenient', '{"id":"a","stock":"5"}', '', { a: { stock: 5 } }],
    [
      'contacts',
      'id,name,note\na,"5"" pipe",""\nb,"best" 5" pump,',
      '',
      { a: { name: '5" pipe', note: '' }, b: { name: '"best" 5" pump' } },
    ],
    [
      'contacts',
      'id§name§note\r\na§"x\r\ny"§""\r\n"b"§z§""',
      '--delimiter §',
      { a: { name: 'x\r\ny', note: '' }, b: { name: 'z', note: '' } },
    ],
    ['contacts', '"id","name","code"\n"a","Ann",""', '', { a: { name: 'Ann' } }],
    ['contacts', 'id,name,note\na,Ann,', '--empty null', { a: { name: 'Ann', note: null } }],
    [
      'contacts',
      'id,name,amount\na,Ann,1.1%',
      '--percent fraction',
      { a: { name: 'Ann', amount: 0.011 } },
    ],
    [
      'todos',
      'id,title,done,owner\n1,Milk,t,\n2,"",f,""',
      '',
      { 1: MILK, 2: { title: '', done: false, owner: '' } },
    ],
    [
      'todos',
      '1\tMilk\tt\t\\N\n2\ta\\tb\\\\\tf\t\n',
      '--format postgres --columns id,title,done,owner',
      { 1: MILK, 2: { title: 'a\tb\\', done: false, owner: '' } },
    ],
    ['todos', '1,Milk,t,', '--columns id,title,done,owner', { 1: MILK }],
    [
      'contacts',
      'id,name,at,tags,sizes\na,Ann,2026-03-01 10:00:00+01,"{x,""y, z""}","{1,2.125}"\nb,Bo,,{},',
      '',
      {
        a: { name: 'Ann', at: '2026-03-01T09:00:00.000Z', tags: ['x', 'y, z'], sizes: [1, 2.125] },
        b: { name: 'Bo', tags: [] },
      },
    ],
    [
      'contacts',
      `{"_id":{"$oid":"${OID}"},"name":"Ann","at":{"$date":{"$numberLong":"-1000"}},"amount":{"$numberDecimal":"12.50"},"code":{"$numberLong":"9007199254740993"}}`,
      '',
      {
        [OID]: {
          name: 'Ann',
          at: '1969-12-31T23:59:59.000Z',
          amount: 12.5,
          code: '9007199254740993',
        },
      },
    ],
    [
      'todos',
      JSON.stringify({ '-Nx1aB': MILK, '-Nx1aC': MILK }, null, 2),
      '--rows-at /',
      { '-Nx1aB': MILK, '-Nx1aC': MILK },
    ],
    [
      'todos',
      JSON.stringify({ users: { todos: [1] }, todos: [null, MILK], z: 1 }),
      '--rows-at /todos',
      { 1: MILK },
    ],
    [
      'todos',
      '\ufeffTitle,Done,Owner\nMilk,checked,\nTea,,',
      '--key-field Title',
      { Milk: MILK, Tea: { ...MILK, title: 'Tea', done: false } },
    ],
    [
      'contacts',
      'Name,Tags,At\nAnn,"x,y","March 14, 2026 2:05pm"',
      '--key-field name --time-zone UTC',
      { Ann: { name: 'Ann', tags: ['x', 'y'], at: '2026-03-14T14:05:00.000Z' } },
    ],
    ['loose', 'id,notify\na,checked\nb,', '', { a: { notify: true }, b: { notify: false } }],
    [
      'loose',
      'id,notify,extra,text\na,t,checked,checked\nb,t,,',
      '',
      { a: { notify: true, extra: 'checked', text: 'checked' }, b: { notify: true } },
    ],
    [
      'loose',
      'id,notify,meta,extra,text\na,t,"{""a"": 1}",[2],[3]\nb,t,{oops,plain,4',
      '',
      {
        a: { notify: true, meta: { a: 1 }, extra: [2], text: '[3]' },
        b: { notify: true, meta: '{oops', extra: 'plain', text: '4' },
      },
    ],
    ['loose', 'id,notify,extra,text\na,,,', '--empty false', { a: { notify: false } }],
    ['loose', 'id,notify\na,', '--empty missing', { a: { notify: true } }],
    ['tidied', 'id,mail,whole,note\na,ann,2,', '', { a: { mail: 'ann', whole: 2, note: null } }],
    ['loose', '{"id":"a","notify":true,"meta":"[1]"}', '', { a: { notify: true, meta: '[1]' } }],
    ['contacts', '"id","name"\n"",""\n"a","Ann"', '', { a: { name: 'Ann' } }],
  ])('%s takes %j %s', async (name, content, options, rows) => {
    expect(await outcomeOf(name, content, options)).toEqual({ code: 0, said: '', rows });
  });

  it.each<[string, string, string, RegExp]>([
    ['lenient', 'id,stock\na,many', '--allow-fallbacks', /line 2: stock: .*replaces "many" with 0/],
    ['states', 'id,isOpen\na,shut', '', /line 2: isOpen: .*replaces "shut" with false/],
    ['states', 'id,isOpen,owner\na,open,', '', /line 2: owner: .*--empty/],
    ['todos', 'id,title,done,owner\n1,,t,""', '', /line 2: title: null becomes empty text/],
    [
      'contacts',
      'id,name,code\na,Ann,1.23E+11\nb,Bo,"4,5E+12"',
      '',
      /line 2: code: .*cut.*also in line 3/,
    ],
    ['contacts', 'id,name\n4111111111111110,Ann', '', /line 2: id: .*cut/],
    [
      'contacts',
      'id,name,code\na,A,10115\nb,B,1067\nc,C,80331',
      '',
      /line 3: code: .*leading zeros/,
    ],
    ['contacts', 'id,name,amount\na,Ann,007', '', /line 2: amount: .*leading zeros/],
    ['contacts', 'id,name,amount\na,Ann,0.12345678901234567890', '', /line 2: amount: .*rounded/],
    ['contacts', '{"id":"a","name":"","amount":1e-400}', '', /line 1: amount: .*rounded to 0/],
    ['contacts', 'id,name,amount\na,Ann,$12.50', '', /line 2: amount: .*read as 12.5/],
    [
      'contacts',
      'id,name,at\na,Ann,2026-03-01 10:00:00.123456+00',
      '',
      /line 2: at: .*milliseconds/,
    ],
    ['contacts', 'name,amount\nAnn,1\nTotal,1', '--key-field name', /line 3: "Total" looks like/],
    ['contacts', 'id,name,note\na,"Ann,x\nb,pipe 5",y', '', /line 2: name: .*quotation mark/],
    ['contacts', 'id,name\na,\\N', '', /line 2: name: .*--format postgres/],
    ['contacts', 'id,name\na,Café', '--encoding windows-1252', /line 2: this looks like UTF-8/],
    ['messages', '{"-Nx1aB0123456789abcd":{"text":"hi"}}', '', /line 1: .*--rows-at/],
    ['loose', 'id,meta\na,5\nb,"""x"""', '', /line 2: meta: "5" stays text.*also in line 3/],
    ['loose', 'id,either\na,[1]', '', /line 2: either: .*stays text/],
    ['loose', 'id,notify,text\na,,checked', '', /line 2: notify: .*checkbox/],
    ['loose', 'id,notify\na,\nb,', '', /line 2: notify: .*--empty false.*also in line 3/],
    ['loose', '{"id":"a"}', '', /line 1: notify: .*no such field.* true/],
    ['loose', 'id,text\na,x', '', /line 2: notify: .*no such field.* true/],
    ['stocks', 'id,count,limit\na,,1', '', /line 2: count: .*empty cell with 7.*write the value/],
    ['stocks', 'id,count,limit\na,,1', '--empty missing', /line 2: count: .*empty cell with 7/],
    ['stocks', 'id,count,limit\na,,', '--empty null', /^[^\n]*line 2: count: .* 7.*\n$/],
    ['stocks', 'id,count,limit\na,1,', '', /line 2: limit: .* 9.*--empty null/],
    ['lenient', 'id,tags\na,x y', '', /line 2: tags: .*changes 'x y' to 'x\+y'/],
    ['tidied', 'id,mail\na,Ann', '', /line 2: mail: .*changes 'Ann' to 'ann'/],
    ['tidied', '{"id":"a","whole":2.5}', '', /line 1: whole: .*changes 2.5 to 3/],
    ['tidied', '{"id":"a","parts":[{"unit":"m"},{}]}', '', /line 1: parts: 1.unit: .*'mm'/],
    ['pruned', 'id,name,draft\na,Ann,x', '--ignore id', /line 2: draft: .*leaves out 'x'/],
    ['words', 'text\na\n\nb', '', /line 3: .*empty row/],
    ['words', '"text"\n"a"\n""', '', /line 3: .*empty row/],
    ['contacts', 'id,name\na,Ann\n"",""', '', /line 3: .*empty row/],
  ])('%s warns of %j %s', async (name, content, options, warning) => {
    const said = expect.stringMatching(warning);
    expect(await outcomeOf(name, content, options)).toMatchObject({ code: 0, said });
  });

  it('warns of a checkbox whose first tick comes late', async () => {
    const rows = Array.from({ length: 60 }, (_, at) => `r${at},\n`).join('');
    const { said } = await outcomeOf('loose', `id,notify\n${rows}z,checked`, '--dry-run');
    expect(said).toMatch(/line 2: notify: .*checkbox/);
  });

  it.each([
    ['text\na\n""\nb\n', ''],
    ['a\n\nb\n', '--format postgres --columns text'],
  ])('keeps the empty text in the one column of %j', async (content, options) => {
    const room = `column${count++}`;
    await imported(content, `--room ${room} --topic words ${options}`);
    expect(await valuesOf(room, 'words')).toEqual([{ text: 'a' }, { text: '' }, { text: 'b' }]);
  });

  it('names the lines of an export that pages would read differently, and stores them', async () => {
    const at = '2026-01-01T00:00:00.000Z';
    const lines = [
      { topic: 'lenient', key: 'a', value: { stock: 'n/a' } },
      { topic: 'lenient', key: 'b', value: { stock: 0, sizes: [{ mm: 1 }] } },
      { topic: 'coerced', key: 'a', value: { on: 'false', at: null } },
      { topic: 'coerced', key: 'b', value: { on: false, at } },
      { topic: 'books', key: 'a', value: { id: 'a', copies: '1.234' } },
    ].map((line) => ({ room: 'restored', ...line }));
    expect((await imported(linesOf(lines))).err.split('\n')).toEqual([
      "warning: line 1: stock: pages will read 'n/a' as 0",
      "warning: line 3: on: pages will read 'false' as true",
      'warning: line 3: at: pages will read null as 1970-01-01T00:00:00.000Z',
      "warning: line 5: copies: pages will read '1.234' as 1.234",
      'imported: 5 added, 0 replaced, 0 unchanged, in 1 room',
      '',
    ]);
    expect(recordsIn(await exported(to, 'restored --topic lenient'))).toMatchObject(
      lines.slice(0, 2),
    );
  });

  const DEEP = '['.repeat(200_000);
  it.each<[string, string, RegExp]>([
    ['lenient', 'id,stock\na,500', /line 2: stock: .*replace it with 0.*--allow-fallbacks/],
    ['lenient', 'id,seen\na,never', /line 2: seen: .*replace/],
    ['lenient', '{"id":"a","sizes":[{"mm":1},{"mm":"x"}]}', /line 1: sizes: .*replace/],
    ['guarded', '{"id":"a","name":"tap","stock":null}', /line 1: .*replace/],
    ['books', 'id,copies\na,t', /line 2: copies: /],
    [
      'contacts',
      'id,name\na,"best pump\nb,valve\nc,"hose"\n',
      /line 2: a quotation mark is not closed/,
    ],
    ['todos', 'id,title,done,owner\n1,Milk,t,\n2,Tea,,', /line 3: done: an empty cell/],
    ['contacts', 'id,name,sizes\na,Ann,[9007199254740993]', /line 2: sizes: .*more digits/],
    ['contacts', 'id,name,amount\na,Ann,50%', /line 2: amount: .*--percent/],
    ['contacts', '{"id":"a","name":"Ann","name":"Bo"}', /line 1: .*two fields/],
    ['contacts', `id,name,tags\na,Ann,${DEEP}`, /line 2: tags: JSON may be nested/],
    ['messages', `{}\n{"a":${DEEP}${']'.repeat(DEEP.length)}}`, /line 2: JSON may be nested/],
    ['messages', '[1,2]\n[3,4]', /line 2: .*several lists/],
    ['todos', JSON.stringify({ '-Nx1aB': MILK }), /line 1: .*\n.*--rows-at/],
    ['todos', '1\tMilk\tt\t\\N', /--columns.*--format postgres/],
    ['todos', ' id | title\n----+------\n  1 | Milk\n(1 row)', /line 2: .*csv header/],
  ])('%s refuses file %#', async (name, content, message) => {
    const said = expect.stringMatching(message);
    expect(await outcomeOf(name, content)).toEqual({ code: 1, said, rows: {} });
  });
});
