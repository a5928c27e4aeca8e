/** What the responses of streams have beyond the protocol's conformance tests. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startTestBroker, type EmbeddedBroker } from '../../packages/node/src/entries/testing.ts';
import { defineApp, topic } from '../../packages/rooms/src/entry.ts';

const banned = new Set<string>();
const yes = (): boolean => true;
const write = { bids: yes, notes: yes, texts: yes, rows: yes };
const streams = { create: yes, close: yes, fork: yes };
const app = defineApp({
  limits: { user: { recordsPerSecond: 1000 } },
  topics: [
    topic('bids', { version: 2, migrate: { 2: (euros: number) => euros * 100 } }),
    topic('sums', {
      partitions: 1,
      version: 2,
      migrate: { 2: (euros: number) => Number(BigInt(euros) * 100n) },
    }),
    topic('notes'),
    topic('texts', { value: 'string' }),
    topic('rows', { keep: 'latest' }),
  ],
  authenticate: (_, { token }) => (token && !banned.has(token) ? { id: token } : undefined),
  rooms: {
    'team/:id': { read: yes, write, streams: true },
    'job/:id': { read: yes, write, streams },
    'news/:id': { read: yes, write, streams: { ...streams, cache: 'public' } },
  },
});

let broker: EmbeddedBroker;
beforeAll(async () => void (broker = await startTestBroker({ app })));
afterAll(() => broker.stop());

type Headers = Readonly<Record<string, string>>;

function send(method: string, path: string, body?: string, more: Headers = {}): Promise<Response> {
  const type = path.startsWith('texts') ? 'text/plain' : 'application/json';
  const headers = { authorization: 'Bearer ann', 'content-type': type, ...more };
  const url = `http://localhost/bus/streams/${path}`;
  return broker.fetch(new Request(url, { method, headers, body: body ?? null }));
}
const get = (path: string, headers?: Headers): Promise<Response> =>
  send('GET', path, undefined, headers);

describe('a stream of JSON', () => {
  it('keeps the text of each message, and has a record for each', async () => {
    const messages = ['12345678901234567890', '"a,\\"]\\\\"', '{"b": [1, {"c": "}"}]}', '[]'];
    await send('POST', 'notes/team/1', `\n[ ${messages.join(' ,\t')} ] `);
    expect(await (await get('notes/team/1')).text()).toBe(`[${messages.join()}]`);
    expect(await broker.room('team/1').read('notes')).toMatchObject(
      messages.map((text) => ({ author: 'ann', value: JSON.parse(text) })),
    );
  });

  it('ignores a byte order mark in front of the body', async () => {
    for (const body of ['\ufeff1', '\ufeff[2]\r\n']) await send('POST', 'notes/team/marked', body);
    expect(await (await get('notes/team/marked')).text()).toBe('[1,2]');
  });

  it('takes the version from the address, and names it to readers and caches', async () => {
    await send('POST', 'bids/team/1?version=1', '9');
    const [old, present] = [await get('bids/team/1?version=1'), await get('bids/team/1')];
    expect([await old.text(), await present.text()]).toEqual(['[9]', '[900]']);
    expect(present.headers.get('odradek-version')).toBe('2');
    expect(present.headers.get('etag')).not.toBe(old.headers.get('etag'));
    expect((await get('bids/team/1?version=0')).status).toBe(400);
    await send('PUT', 'bids/job/1?version=2', '900');
    expect(await (await get('bids/job/1')).text()).toBe('[900]');
  });

  it('tells each kind of reader how many messages it has left out', async () => {
    await using bus = await broker.connect();
    await bus.send(topic('sums'), { key: 'team/unfit', value: 1.5 });
    const poll = await get('sums/team/unfit?offset=-1&live=long-poll');
    expect([poll.status, poll.headers.get('odradek-left-out')]).toEqual([204, '1']);
    await bus.send(topic('sums'), { key: 'team/unfit', value: 2 });
    const read = await get('sums/team/unfit');
    expect([await read.text(), read.headers.get('odradek-left-out')]).toEqual(['[200]', '1']);
    const events = (await get('sums/team/unfit?offset=-1&live=sse')).body!.getReader();
    expect(new TextDecoder().decode((await events.read()).value)).toContain('"odradekLeftOut":1');
    await events.cancel();
    expect((await get('sums/team/unfit?version=1')).headers.has('odradek-left-out')).toBe(false);
  });

  it.each([
    ['too many messages', `[${'1,'.repeat(10_000)}1]`, 413],
    [
      'more than a batch with its headers',
      JSON.stringify(Array.from({ length: 9000 }, () => 'x'.repeat(100))),
      413,
    ],
    ['a byte order mark in a message', '[\ufeff1]', 400],
  ])('refuses %s, and appends nothing', async (name, body, status) => {
    const user = { authorization: `Bearer ${name.replaceAll(' ', '-')}` };
    expect((await send('POST', 'notes/team/2', body, user)).status).toBe(status);
    expect(await (await get('notes/team/2')).json()).toEqual([]);
  });
});

it('takes a removed message out of cached responses, also those of a fork', async () => {
  await send('PUT', 'notes/job/source', '[1, 2, 3]');
  await send('PUT', 'notes/job/fork', undefined, {
    'stream-forked-from': '/bus/streams/notes/job/source',
  });
  const paths = ['notes/job/source', 'notes/job/fork'];
  const earlier = await Promise.all(paths.map((path) => get(path)));
  const room = broker.room('job/source');
  await room.remove('notes', (await room.read('notes'))[1]!);
  for (const [at, path] of paths.entries()) {
    const response = await get(path, { 'if-none-match': earlier[at]!.headers.get('etag')! });
    expect([await earlier[at]!.text(), await response.text()]).toEqual(['[1,2,3]', '[1,3]']);
  }
});

it('finds no stream in a topic of rows, and tells a stranger nothing', async () => {
  expect((await get('rows/team/1')).status).toBe(404);
  expect((await get('missing/team/1')).status).toBe(404);
  expect((await get('missing/team/1', { authorization: '' })).status).toBe(401);
});

it('lets shared caches keep only the messages of public rooms, and not beyond their expiry', async () => {
  await send('PUT', 'notes/job/cached', '1');
  await send('PUT', 'notes/news/short', '1', { 'stream-ttl': '50' });
  const tail = (await send('PUT', 'notes/news/1', '1')).headers.get('stream-next-offset');
  const paths = ['job/cached', 'news/1', 'news/short', `news/1?offset=${tail}`, 'news/missing'];
  const responses = await Promise.all(paths.map((path) => get(`notes/${path}`)));
  expect(responses.map(({ headers }) => headers.get('cache-control'))).toEqual([
    'private, no-cache',
    'public, max-age=60, stale-while-revalidate=300',
    'public, max-age=50',
    'public, no-cache',
    'no-store',
  ]);
});

it("does not let a user's content run as a page", async () => {
  await send('PUT', 'texts/job/page', '<script>1</script>', { 'content-type': 'text/html' });
  expect(Object.fromEntries((await get('texts/job/page')).headers)).toMatchObject({
    'content-type': 'text/html',
    'content-security-policy': expect.stringContaining('sandbox'),
    'x-content-type-options': 'nosniff',
  });
});

it('forks from a whole path, but not from another topic', async () => {
  await send('PUT', 'texts/job/a%20b', 'source');
  const from = { 'stream-forked-from': '/bus/streams/texts/job/a%20b' };
  await send('PUT', 'texts/job/fork', ' and fork', from);
  expect(await (await get('texts/job/fork')).text()).toBe('source and fork');
  expect((await send('PUT', 'notes/job/fork', undefined, from)).status).toBe(400);
});

describe('server-sent events', () => {
  it('continue from the last id, keep leading spaces, and stop behind the end', async () => {
    const id = (await send('PUT', 'texts/job/events', 'seen')).headers.get('stream-next-offset')!;
    await send('POST', 'texts/job/events', ' a\n b', { 'stream-closed': 'true' });
    const after = (lastId: string) =>
      get('texts/job/events?offset=-1&live=sse', { 'last-event-id': lastId });
    const text = await (await after(id)).text();
    expect(text).toContain('event: data\ndata:  a\ndata:  b\nid:');
    expect((await after(/id:(.*)\n\n$/.exec(text)![1]!)).status).toBe(204);
  });

  it('end when the user is signed out', async () => {
    const bob = { authorization: 'Bearer bob' };
    const text = (await get('notes/team/3?offset=now&live=sse', bob)).text();
    banned.add('bob');
    await broker.recheck({ user: 'bob' });
    await send('POST', 'notes/team/3', '"secret"');
    expect(await text).not.toContain('secret');
    expect((await get('notes/team/3?offset=now&live=sse', bob)).status).toBe(401);
  });

  it('are read from the log only when the client takes them', async () => {
    for (const letter of 'abcdefgh') await send('POST', 'texts/team/slow', letter.repeat(200_000));
    const response = await get('texts/team/slow?offset=-1&live=sse');
    await broker.room('team/slow').delete();
    const text = await response.text();
    expect(text).toContain('aaa');
    expect(text).not.toContain('hhh');
  });
});
