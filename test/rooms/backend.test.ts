/** A backend in another language writes into rooms and calls `recheck`, over HTTP. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, table, topic } from '../../packages/rooms/src/entry.ts';
import { z } from 'zod';
import { until } from '../support/until.ts';
import { siteOf, teamApp, type Site } from './hosting/team-site.ts';

const [KEY, NEXT_KEY] = ['k'.repeat(32), 'n'.repeat(40)];
const notes = topic('notes', { keep: 'forever', partitions: 3, value: z.string() });
const cards = topic('cards', { keep: 'latest', partitions: 3 });
const labels = table(cards, 'labels');
const moves = table(cards, 'moves', { events: true });
const members = new Set(['ann']);
let broker: EmbeddedBroker;
let site: Site;
beforeAll(async () => {
  const app = defineApp({
    topics: [notes, cards, labels, moves],
    authenticate: () => ({ id: 'ann' }),
    rooms: { 'team/:id': { read: ({ id }) => members.has(id) } },
    backendKeys: [KEY, NEXT_KEY],
    limits: { recordBytes: 1000 },
  });
  broker = await startBroker({ app });
  site = await siteOf(broker);
});
afterAll(async () => {
  await site[Symbol.asyncDispose]();
  await broker.stop();
});

async function post(
  action: string,
  body: unknown,
  headers: object = {},
): Promise<[number, string]> {
  const response = await fetch(`http://${site.host}/bus/backend/${action}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${KEY}`, ...headers },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });
  return [response.status, await response.text()];
}

it('writes an event once for each idempotency key, with either key of the app', async () => {
  const note = { room: 'team/1', topic: 'notes', value: 'paid', author: 'shop' };
  const first = await post('publish', note, { 'idempotency-key': 'a' });
  expect(first).toEqual([200, '{"offset":0}']);
  expect(
    await post('publish', note, { 'idempotency-key': 'a', authorization: `Bearer ${NEXT_KEY}` }),
  ).toEqual(first);
  expect(await broker.room('team/1').read(notes)).toMatchObject([
    { author: 'shop', value: 'paid' },
  ]);
});

it('writes, updates and deletes a row', async () => {
  const row = { room: 'team/2', topic: 'cards', key: 'c' };
  await post('publish', { ...row, value: { a: 1, b: 1, c: 1 } });
  await post('update', { ...row, fields: { b: 2 }, removed: ['c'] });
  expect((await broker.room('team/2').get(cards, 'c'))?.value).toEqual({ a: 1, b: 2 });
  await post('publish', { ...row, value: null });
  expect((await post('update', { ...row, fields: { b: 3 } }))[0]).toBe(409);
});

it('writes to the tables of a topic', async () => {
  const room = broker.room('team/6');
  const row = { room: room.name, topic: 'cards/labels', key: 'c' };
  await post('publish', { ...row, value: { a: 1 } });
  await post('update', { ...row, fields: { b: 2 } });
  for (const value of [1, 2])
    await post('publish', { room: room.name, topic: 'cards/moves', value });
  expect((await post('publish', { room: room.name, topic: 'cards/moves', value: null }))[0]).toBe(
    400,
  );
  expect(await room.read(labels)).toMatchObject([{ key: 'c', value: { a: 1, b: 2 } }]);
  const events = await room.read(moves);
  expect(events).toMatchObject([{ value: 1 }, { value: 2 }]);
  await post('publish', { ...row, topic: 'cards/moves', key: events[0]!.key, value: null });
  expect(await room.read(moves)).toMatchObject([{ value: 2 }]);
  expect(await room.read(cards)).toEqual([]);
});

it('keeps the digits of long numbers, also in a body as Windows saves it', async () => {
  const row = '"room": "team/5",\r\n"topic": "cards", "key": "c"';
  const ids = '[9007199254740993,9007199254740992,"1,\\"[",{"a":-0.12345678901234567891}]';
  await post('publish', `\ufeff{${row}, "value": {"\\u0069ds" : ${ids}}}\r\n`);
  await post('update', `\ufeff{"fields": {"n": 1234567890123456789012345}, ${row}}`);
  const decode = vi.spyOn(cards.value, 'decode');
  await broker.room('team/5').get(cards, 'c');
  expect(new TextDecoder().decode(decode.mock.lastCall![0])).toBe(
    `{"ids":${ids},"n":1234567890123456789012345}`,
  );
});

it('withdraws a right with `recheck`', async () => {
  const room = (await broker.connectAs({ id: 'ann' })).room('team/3');
  room.subscribe(() => {});
  await until(() => room.getSnapshot().state === 'joined');
  members.clear();
  expect(await post('recheck', { user: 'ann' })).toEqual([200, '{}']);
  await until(() => room.getSnapshot().state === 'denied');
});

const note = { room: 'team/4', topic: 'notes', value: 'x' };
it.each<[number, string, unknown, object?]>([
  [401, 'publish', note, { authorization: '' }],
  [401, 'publish', note, { authorization: `Bearer ${KEY}k` }],
  [401, 'publish', note, { authorization: `Bearer ${KEY.slice(1)}` }],
  [404, 'constructor', note],
  [400, 'publish', '{'],
  [400, 'publish', 'null'],
  [400, 'publish', { ...note, value: 1 }],
  [400, 'publish', { ...note, topic: 'odradek.rooms.app.state' }],
  [400, 'publish', { ...note, room: 'a|b' }],
  [400, 'publish', { ...note, topic: 'cards' }],
  [400, 'recheck', { usr: 'ann' }],
  [400, 'recheck', { user: 7 }],
  [413, 'publish', { ...note, value: 'x'.repeat(30_000) }],
])('answers %i to a wrong %s (case %#)', async (status, action, body, headers = {}) => {
  expect((await post(action, body, headers))[0]).toBe(status);
  expect(await broker.room('team/4').read(notes)).toEqual([]);
});

it('refuses a key in a page, and an app whose key is short or missing', async () => {
  expect((await post('publish', note, { origin: `http://${site.host}` }))[0]).toBe(403);
  for (const key of ['short', undefined])
    expect(() => teamApp({ backendKeys: [key!] })).toThrow('backendKeys');
});
