import { topic } from '@odradek/client';
import { withVersion } from '@odradek/client/versions';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { childOf } from '../../app/child-of.ts';
import { defineApp } from '../../app/define-app.ts';
import { table } from '../../queries/table.ts';
import { storedKeyOf } from '../../queries/tables.ts';
import { ACTOR_VERSION_HEADER } from '../../records/actors.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import { ServerOutdated, type Accepted } from '../log/writes/write.ts';
import { MemoryLogs, textOf } from '../memory-logs.testing.ts';
import { Rights } from '../streams/rights.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import { authorizeChange } from './authorize-change.ts';
import { authorizeWrite } from './authorize-write.ts';
import { workOf } from './metering.ts';
import { ReadRows } from './mutations/read-rows.ts';
import { tablesBelow, wouldAdoptAny } from './orphans.ts';
import { planOf } from './write-plan.ts';

const Text = z.strictObject({ text: z.string() });
const notes = topic('notes', { keep: 'forever', value: Text });
const cards = topic('cards', { keep: 'latest', value: Text, version: 2, migrate: { 2: {} } });
const free = topic('free', { keep: 'latest' });
const issues = topic('issues', { keep: 'latest' });
const comments = table(issues, 'comments', { indexes: { byIssue: ['issue'] } });
const posts = table(issues, 'posts', { events: true });
const replies = table(issues, 'replies', { indexes: { byPost: ['post'] } });

const DIRECTOR = 'director';
const staff = topic('staff', {
  keep: 'latest',
  value: z.object({ name: z.string(), floor: z.number().default(0), grade: z.string().optional() }),
  version: 2,
  migrate: { 2: (row) => (row.grade === DIRECTOR ? { ...row, floor: 9 } : row) },
});

const NOT_ALLOWED = { errorName: 'NotAllowed' };
const NEWER = withVersion([], 9);
const COMMENT = storedKeyOf('comments', 'c');
const bytesOf = (text: string | null): Uint8Array | null =>
  text === null ? null : utf8Encode(text);

type Rule = (user: unknown, subject: Record<string, unknown>) => boolean;

async function start(quotas?: object) {
  const rule = vi.fn<Rule>(() => true);
  const changeRule = vi.fn<Rule>(() => true);
  const write = { notes: rule, cards: rule, free: rule, issues: rule, comments: rule };
  const children = { comments: childOf(issues, 'issue'), replies: childOf(posts, 'post') };
  const isPublic = (_: unknown, { value }: { value: unknown }): boolean => value !== 'hidden';
  const app = defineApp({
    topics: { notes, cards, free, issues, comments, posts, replies, staff },
    authenticate: () => undefined,
    rooms: {
      a: {
        ...{ read: () => true, write, view: { ...children, issues: isPublic }, streams: {} },
        ...{ edit: { notes: changeRule }, remove: { notes: changeRule } },
      },
      'open/:id': { read: () => true, write, view: children },
      firm: {
        read: () => true,
        write: { staff: rule },
        view: { staff: () => ({ except: ['grade'] }) },
      },
      closed: { read: () => true },
    },
  } as never);
  const logs = await MemoryLogs.open(app);
  const services = logs.services({ quotas });
  const work: number[] = [];
  const allowance = { take: (_: string, amount: number) => work.push(amount) };
  const sender = {
    services,
    allowance,
    who: 'ann',
    writer: { key: 'ann|w' },
    user: () => ({ id: 'ann' }),
    onReserved() {},
  };
  const planFor = (name: string, room: string, key: string | null) =>
    planOf(services, room, app.topics.get(name)!, key);
  async function put(
    name: string,
    key: string | null,
    text: string | null,
    fields = {},
    planned = {},
  ) {
    const sent = { topic: name, room: 'a', key, value: bytesOf(text), headers: [], ...fields };
    const row = key === null ? undefined : await logs.partition(name).row(sent.room, key);
    return authorizeWrite(
      sender as never,
      { ...planFor(name, sent.room, key), ...planned },
      sent,
      row,
    );
  }
  function change(event: LogRecord, text: string | null, fields = {}) {
    const sent = { topic: 'notes', room: event.room, value: bytesOf(text), headers: [], ...fields };
    const aimed = { ...sent, target: { position: event } };
    return authorizeChange(sender as never, planFor('notes', event.room, null), aimed as never);
  }
  const subjects = (): unknown[] => rule.mock.calls.map(([, subject]) => subject);
  return { logs, services, allowance, rule, changeRule, work, put, change, subjects };
}

describe('a write', () => {
  it('without a rule is refused, unless it or its row is of a newer version', async () => {
    const { logs, put } = await start();
    const room = 'closed';
    expect(await put('cards', 'k', '{}', { room })).toMatchObject(NOT_ALLOWED);
    await expect(put('cards', 'k', '{}', { room, headers: NEWER })).rejects.toThrow(ServerOutdated);
    logs.partition('cards').put({ room, key: 'k', headers: NEWER });
    await expect(put('cards', 'k', '{}', { room })).rejects.toThrow(ServerOutdated);
  });

  it("is shown to the rule without the version's header, and with parameters of its own", async () => {
    const { put, subjects } = await start();
    const trace = textHeader('trace', 'x');
    await put('cards', 'k', '{"text":"x"}', { room: 'open/1', headers: withVersion([trace], 2) });
    const place = { room: 'open/1', params: { id: '1' }, key: 'k' };
    expect(subjects()).toEqual([{ ...place, value: { text: 'x' }, headers: [trace] }]);
  });

  it.each([
    { name: 'cards', stored: '{"text":"old"}', value: { text: 'old' }, isFit: true },
    { name: 'cards', stored: '{"text":1}', value: { text: 1 }, isFit: false },
    { name: 'cards', stored: '{', value: {}, isFit: false },
    { name: 'free', stored: '1', value: 1, isFit: true },
    { name: 'free', stored: 'null', value: {}, isFit: false },
  ])('shows the rule the row $stored, and whether it fits', async (given) => {
    const { logs, put, rule } = await start();
    const { timestampMs } = logs.partition(given.name).put({ key: 'k', value: given.stored });
    await put(given.name, 'k', '{"text":"x"}');
    const { problem, value, ...rest } = rule.mock.calls[0]![1]['previous'] as Record<
      string,
      unknown
    >;
    expect([value, rest]).toEqual([given.value, { author: 'bob', timestampMs }]);
    expect(typeof problem).toBe(given.isFit ? 'undefined' : 'string');
  });

  it('waits for a server that knows the version of its actor', async () => {
    const { put } = await start();
    const fields = { headers: [textHeader(ACTOR_VERSION_HEADER, '2')] };
    const ofActor = (version: number) =>
      put('free', 'k', '1', fields, { actorKind: { options: { version } } });
    await expect(ofActor(1)).rejects.toThrow(ServerOutdated);
    expect(await ofActor(2)).toMatchObject({ value: bytesOf('1') });
  });

  it("has to pass its topic's own check of rows, also as a new row", async () => {
    const { logs, put, rule } = await start();
    const problemOfRow = vi.fn<(...given: unknown[]) => string>(() => 'it is not in order');
    const planned = { table: { ...free, problemOfRow } };
    const refusal = { errorName: 'InvalidRecord', reason: 'it is not in order' };
    expect(await put('free', 'k', '2', {}, planned)).toEqual(refusal);
    logs.partition('free').put({ key: 'k' });
    expect(await put('free', 'k', '2', {}, planned)).toEqual(refusal);
    expect(problemOfRow.mock.calls).toEqual([
      ['k', 2, undefined],
      ['k', 2, 1],
    ]);
    expect(rule).not.toHaveBeenCalled();
    await put('notes', null, '{"text":"x"}', {}, { table: { ...notes, problemOfRow } });
    expect(rule).toHaveBeenCalledOnce();
  });

  it('loses the defaults that the schema does not take, and pays for those in lists', async () => {
    const { put, work } = await start();
    const text = '{"text":"x","color":"red"}';
    const defaults = ['color', 'tags.*.a', 'tags.*.b'];
    const accepted = await put('notes', null, text, { defaults });
    expect(accepted).toMatchObject({ value: bytesOf('{"text":"x"}') });
    expect(work).toContain(2 * workOf(notes as never, bytesOf(text)!));
    const refusal = await put('notes', null, '{"text":1,"color":"red"}', { defaults });
    expect(refusal).toMatchObject({ errorName: 'SchemaMismatch' });
  });

  it('needs space in the quotas, unless it deletes a row', async () => {
    const refusal = { errorName: 'QuotaExceeded', reason: 'full' };
    const reserve = vi.fn<(request: object) => Promise<object>>(async () => refusal);
    const { logs, put } = await start({ reserve });
    logs.partition('free').put({ key: 'k' });
    expect(await put('free', 'k', null)).toEqual({ value: null, headers: [] });
    expect(await put('free', 'k', '123')).toBe(refusal);
    expect(reserve.mock.calls).toMatchObject([[{ room: 'a', userId: 'ann', roomBytes: 2 }]]);
    reserve.mockResolvedValue(() => {});
    expect(await put('free', 'k', '123')).toEqual({ value: bytesOf('123'), headers: [] });
  });

  it('treats a hidden row as a missing one, but never changes it', async () => {
    const { logs, put, rule, subjects, work } = await start();
    logs.partition('issues').put({ key: 'i', value: '"hidden"' });
    expect(await put('issues', 'i', '1')).toMatchObject(NOT_ALLOWED);
    expect(work[0]).toBeGreaterThan(0);
    expect(await put('issues', 'i', null)).toEqual({ value: null, headers: [], mark: 'called' });
    expect(subjects()).toMatchObject([{ previous: undefined }, { previous: undefined }]);
    rule.mockReturnValue(false);
    expect(await put('issues', 'i', null)).toMatchObject(NOT_ALLOWED);
  });

  it('looks for no orphans if it replaces or deletes a parent', async () => {
    const { logs, put } = await start();
    logs.partition('issues').put({ key: 'i' });
    expect(await put('issues', 'i', '2')).toMatchObject({ value: bytesOf('2') });
    expect(await put('issues', 'missing', null)).toEqual({ value: null, headers: [] });
  });
});

describe('a child', () => {
  it.each([
    { room: 'a', parent: '1', issue: 'i', isAllowed: true },
    { room: 'a', parent: '"hidden"', issue: 'i', isAllowed: false },
    { room: 'a', parent: '1', issue: 'missing', isAllowed: false },
    { room: 'a', parent: '1', issue: null, isAllowed: false },
    { room: 'open/1', parent: '"hidden"', issue: 'i', isAllowed: true },
    { room: 'open/1', parent: '1', issue: 'missing', isAllowed: false },
  ])('needs a parent that the user sees: %j', async ({ room, parent, issue, isAllowed }) => {
    const { logs, put, subjects } = await start();
    const partition = logs.partition('issues');
    // Another server has written the parent, and this one hears of it only by catching up.
    vi.spyOn(partition, 'sync').mockImplementation(async () => {
      partition.put({ room, key: 'i', value: parent });
    });
    const verdict = await put('issues', COMMENT, JSON.stringify({ issue }), { room });
    expect('reason' in verdict).toBe(!isAllowed);
    expect(subjects()).toMatchObject(isAllowed ? [{ key: 'c' }] : []);
  });

  it('can be deleted without a parent, and waits for a server that can read its parent', async () => {
    const { logs, put } = await start();
    expect(await put('issues', COMMENT, null)).toEqual({ value: null, headers: [] });
    logs.partition('issues').put({ key: 'i', headers: NEWER });
    await expect(put('issues', COMMENT, '{"issue":"i"}')).rejects.toThrow(ServerOutdated);
  });

  it('cannot be moved away from a hidden parent', async () => {
    const { logs, put } = await start();
    const rows = { i: '"hidden"', j: '1', [COMMENT]: '{"issue":"i"}' };
    for (const [key, value] of Object.entries(rows)) logs.partition('issues').put({ key, value });
    expect(await put('issues', COMMENT, '{"issue":"j"}')).toMatchObject(NOT_ALLOWED);
  });
});

describe('orphans', () => {
  it.each([
    ['a', 'i', ['issues/comments']],
    ['a', COMMENT, []],
    ['a', storedKeyOf('posts', 'p'), []],
    ['a', storedKeyOf('unknown', 'p'), []],
    ['closed', 'i', []],
    ['unmatched', 'i', []],
  ])('in the room %s are looked for below %j in %j', async (room, key, names) => {
    const { services } = await start();
    const found = tablesBelow({ services, room, topic: 'issues' }, key);
    expect(found.map(({ described }) => described.name)).toEqual(names);
  });

  it.each([
    { key: 'new', value: 1, hasChild: true, isRefused: true },
    { key: 'new', value: 1, hasChild: false, isRefused: false },
    { key: 'new', value: null, hasChild: true, isRefused: false },
    { key: 'old', value: 1, hasChild: true, isRefused: false },
    { key: 'new', value: 1, hasChild: true, room: 'unmatched', isRefused: false },
  ])('keep a mutation only from creating their parent: %j', async (given) => {
    const { key, value, hasChild, room = 'a', isRefused } = given;
    const { logs, services } = await start();
    const partition = logs.partition('issues');
    partition.put({ key: 'old' });
    const read = new ReadRows(services.app, partition as never, room);
    const select = vi.spyOn(read, 'select');
    select.mockResolvedValue(new Map(hasChild ? [['child', {} as never]] : []));
    const changed = [
      { key: COMMENT, value: {} },
      { key, value },
    ];
    expect(await wouldAdoptAny({ services, room, topic: 'issues' }, read, changed)).toBe(isRefused);
    expect(logs.fakes.warned).toMatchObject(
      isRefused ? [{ topic: 'issues/comments', room, key }] : [],
    );
    for (const call of select.mock.calls)
      expect(call).toMatchObject([
        { table: 'comments', limit: 1 },
        new Set([COMMENT, key]),
        expect.any(Function),
      ]);
  });
});

describe('the change of an event', () => {
  const OLD = { key: 'k', value: '{"text":"old"}' };

  it('is shown to its rule with the old and the new value, and is charged for the old one', async () => {
    const { logs, change, changeRule, work } = await start();
    const event = logs.partition('notes').put(OLD);
    expect(await change(event, null)).toMatchObject({ mark: 'removed', value: null });
    expect(work).toEqual([1 + event.sizeBytes / BYTES_PER_RECORD]);
    const edit = await change(event, '{"text":"new"}');
    expect([edit, textOf((edit as LogRecord).value)]).toMatchObject([
      { mark: 'edited' },
      '{"text":"new"}',
    ]);
    const previous = {
      key: 'k',
      value: { text: 'old' },
      author: 'bob',
      timestampMs: event.timestampMs,
    };
    expect(changeRule.mock.calls.map(([, subject]) => subject)).toEqual([
      { room: 'a', params: {}, previous, value: null },
      { room: 'a', params: {}, previous, value: { text: 'new' } },
    ]);
  });

  it('needs its own rule, and as an edit also the schema and the rule for a new event', async () => {
    const { logs, change, rule, changeRule } = await start();
    const event = logs.partition('notes').put(OLD);
    const withoutRule = logs.partition('notes').put({ ...OLD, room: 'open/1' });
    expect(await change(withoutRule, null)).toMatchObject({
      reason: 'you may not remove this event',
    });
    expect(await change(event, '{"text":1}')).toMatchObject({ errorName: 'SchemaMismatch' });
    changeRule.mockReturnValueOnce(false);
    expect(await change(event, '{"text":"x"}')).toMatchObject({
      reason: 'you may not edit this event',
    });
    rule.mockReturnValue(false);
    expect(await change(event, '{"text":"x"}')).toMatchObject(NOT_ALLOWED);
    expect(await change(event, null)).toMatchObject({ mark: 'removed' });
  });

  it('needs the event, and a server that knows its version', async () => {
    const { logs, change } = await start();
    const event = logs.partition('notes').put({ ...OLD, headers: NEWER });
    await expect(change(event, null)).rejects.toThrow(ServerOutdated);
    const missing = event.with({ offset: 5 });
    expect(await change(missing, null)).toMatchObject({ errorName: 'EventMissing' });
    await expect(change(missing, null, { headers: NEWER })).rejects.toThrow(ServerOutdated);
  });
});

it("holds the space of a request's messages until it ends, and names each kind of refusal", async () => {
  const release = vi.fn<() => void>();
  const reserve = vi.fn<() => Promise<object>>(async () => release);
  const { services, allowance, rule } = await start({ reserve });
  const identify = async () => ({ user: { id: 'ann' } });
  const rights = new Rights(services, { topic: 'notes', room: 'a', identify } as never);
  const send = (...texts: string[]): Promise<void> =>
    rights.toWrite(texts.map(utf8Encode), undefined, allowance as never);
  await rights.check();
  await send('{"text":"a"}', '{"text":"b"}');
  expect(release).not.toHaveBeenCalled();
  rights.end();
  rights.end();
  expect(release).toHaveBeenCalledTimes(2);
  await expect(send('{"text":1}')).rejects.toMatchObject({ problem: 'Invalid' });
  reserve.mockResolvedValue({ errorName: 'QuotaExceeded', reason: 'full' });
  await expect(send('{"text":"a"}')).rejects.toMatchObject({ problem: 'TooLarge' });
  rule.mockReturnValue(false);
  await expect(send('{"text":"a"}')).rejects.toMatchObject({ problem: 'NotAllowed' });
});

describe('a write to a row whose migration has used a hidden field', () => {
  it.each<[string, object, number]>([
    ['{"name":"b"}', { removed: [] }, 9],
    ['{"name":"b"}', {}, 9],
    ['{"name":"b","floor":0}', {}, 9],
    ['{"name":"b","floor":2}', {}, 2],
    ['{"name":"b","floor":0}', { removed: [] }, 0],
  ])('keeps the real value unless it sets the field: %s %j', async (text, fields, floor) => {
    const { logs, put } = await start();
    const value = utf8Encode('{"name":"a","grade":"director"}');
    logs.partition('staff').put({ room: 'firm', key: 'k', value });
    const headers = withVersion([], 2);
    const verdict = await put('staff', 'k', text, { room: 'firm', headers, ...fields });
    const stored = (verdict as Accepted).value!;
    expect(JSON.parse(utf8Decode(stored))).toEqual({ name: 'b', grade: DIRECTOR, floor });
  });
});
