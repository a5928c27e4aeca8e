/** A signed-in user, Eve, sends frames that our client would never send. The rules of the app hold all the same. */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import WebSocket from 'ws';
import { startTestBroker, type EmbeddedBroker } from '../../packages/node/src/entries/testing.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { HandMadePage, bodyOf, frameOf, opened } from './hosting/hand-made-page.ts';
import { siteOf, teamApp, type Site } from './hosting/team-site.ts';

const SECRET = 'team/ann+bob';
const MISSING = 'team/ann+joe';

let broker: EmbeddedBroker;
let site: Site;
let ann: HandMadePage;
/** The position of a record in the secret room. */
let known: { readonly offset: number; readonly timestampMs: number };

beforeAll(async () => {
  // With one partition, all rooms are neighbours in the log.
  const config = { 'num.partitions': 1 };
  broker = await startTestBroker({ app: teamApp(), config, logger: quietLogger('the broker') });
  site = await siteOf(broker);
  ann = await HandMadePage.signIn(site.url, 'ann');
  const seen = await ann.follow(SECRET, 'messages');
  await ann.write(SECRET, 'messages', { value: 'secret' });
  await ann.write(SECRET, 'tasks', { key: 'plan', value: { owner: 'ann', text: 'secret' } });
  ann.send({ type: 'presence', room: SECRET, state: '"secret"' });
  const { offset, timestampMs } = await ann.until(() => seen[0]);
  known = { offset, timestampMs };
});
afterAll(async () => {
  await site[Symbol.asyncDispose]();
  await broker.stop();
});

async function signIn(user: string, writer?: string): Promise<HandMadePage> {
  const page = await HandMadePage.signIn(site.url, user, writer);
  onTestFinished(() => page[Symbol.dispose]());
  return page;
}

const newRoom = (members = 'ann+eve'): string => `team/${members}+${randomUUID()}`;

/** When this resolves, the page has got everything that was written before. */
async function catchUp(page: HandMadePage): Promise<void> {
  const room = newRoom();
  for (const topic of ['messages', 'tasks']) {
    const seen = await page.follow(room, topic);
    await broker.room(room).publish(topic, { key: 'last', value: {} });
    await page.until(() => seen.length > 0);
  }
}

const everythingOf = (page: HandMadePage): string =>
  JSON.stringify([page.received, [...page.records]]);

/** Sends every request that names a room, one after the other, and returns the answers. */
async function answersAbout(page: HandMadePage, room: string): Promise<unknown[]> {
  const start = page.received.length;
  await page.join(room);
  for (const topic of ['messages', 'tasks']) {
    for (const request of [
      { type: 'follow' },
      { type: 'follow', after: known },
      { type: 'older', before: 2 ** 31, count: 10 },
      { type: 'count' },
      { type: 'check', after: known },
    ]) {
      const id = page.request({ ...request, room, topic });
      // An answer to the request may be missing, if `denied` has ended it.
      if (request.type === 'check') await page.next(['checked', 'failed'], { id });
      if (request.type === 'count') page.send({ type: 'read', id, offset: known.offset });
    }
    await page.write(room, topic, { key: 'plan', value: { owner: 'eve' } });
  }
  await page.write(room, 'tasks', { key: 'plan', value: {}, message: { removed: [] } });
  await page.write(room, 'tasks', { key: 'plan', value: null, message: { isRepeated: true } });
  page.send({ type: 'watch', room, isOn: true });
  page.send({ type: 'presence', room, state: '"eve was here"' });
  page.send({ type: 'signal', room, name: 'hi', data: '"eve was here"' });
  page.send({ type: 'ping' });
  await page.next(['pong']);
  return page.received.slice(start);
}

describe('another room', () => {
  it('shows nothing, not even whether it exists', async () => {
    const [eve, other] = [await signIn('eve'), await signIn('eve')];
    ann.send({ type: 'watch', room: SECRET, isOn: true });
    const answers = await answersAbout(eve, SECRET);
    const sorted = (list: unknown[]): string[] => list.map((it) => JSON.stringify(it)).toSorted();
    expect(sorted(answers).map((it) => it.replaceAll(SECRET, MISSING))).toEqual(
      sorted(await answersAbout(other, MISSING)),
    );
    const types = new Set(eve.received.map(({ type }) => type));
    const harmless = ['welcome', 'denied', 'failed', 'checked', 'refused', 'dropped', 'pong'];
    expect([...types].filter((type) => !harmless.includes(type))).toEqual([]);

    await ann.write(SECRET, 'messages', { value: 'secret' });
    ann.send({ type: 'signal', room: SECRET, name: 'secret', data: '1' });
    await catchUp(eve);
    await catchUp(ann);
    expect(everythingOf(eve)).not.toContain('secret');
    expect(everythingOf(ann)).not.toContain('eve was here');
    expect(await broker.room(SECRET).read('tasks')).toMatchObject([{ author: 'ann' }]);
  });

  it('stays closed to requests that are sent right behind the join', async () => {
    const eve = await signIn('eve');
    const about = { room: SECRET, topic: 'messages' };
    eve.socket.send(
      Buffer.concat(
        [
          { type: 'join', room: SECRET },
          { type: 'follow', id: 101, ...about },
          { type: 'older', id: 102, ...about, before: 2 ** 31, count: 10 },
          { type: 'count', id: 103, ...about },
          { type: 'watch', room: SECRET, isOn: true },
          { type: 'leave', room: SECRET },
          { type: 'join', room: SECRET },
          { type: 'follow', id: 104, ...about },
        ].map((message) => frameOf(message)),
      ),
    );
    await eve.next(['denied']);
    await catchUp(eve);
    expect(everythingOf(eve)).not.toContain('secret');
    expect(eve.received.filter(({ type }) => type === 'unread' || type === 'members')).toEqual([]);
  });

  it.each([
    `${SECRET}|+eve`,
    `${SECRET}|plan+eve`,
    `${SECRET}\u0000+eve`,
    `team/\ud800+eve`,
    `team/eve+${'x'.repeat(255)}`,
    '',
  ])('cannot be named as %j', async (room) => {
    const eve = await signIn('eve');
    expect(await eve.join(room)).toMatchObject({ type: 'denied', errorName: 'InvalidRoom' });
    expect(await eve.write(room, 'messages', { value: 1 })).toMatchObject({ type: 'refused' });
  });

  it('is not the same as one whose name only looks alike', async () => {
    const eve = await signIn('eve');
    await broker.room('team/eve+\u00e9').publish('messages', { value: 'composed' });
    await broker.room('team/eve+\ufffd').publish('messages', { value: 'replacement' });
    for (const room of [
      'team/eve+e\u0301',
      'team/eve+\u00c9',
      'team/eve+\u00e9 ',
      'team/eve+\uff5c',
    ])
      expect(await eve.follow(room, 'messages')).toEqual([]);
    expect(await eve.join('\ufeffteam/eve+\u00e9')).toMatchObject({ type: 'denied' });
  });

  it("cannot be read through the servers' own topics, or other topics", async () => {
    await using bus = await broker.connect({ producer: { mayCreateTopics: true } });
    const [eve, room] = [await signIn('eve'), newRoom()];
    await bus.send('payroll', { key: room, value: 'secret' });
    const { topics } = await bus.cluster.metadata({ topics: null });
    const others = [...topics.values()]
      .map(({ name }) => name!)
      .filter((it) => it !== 'messages' && it !== 'tasks');
    expect(others.length).toBeGreaterThan(2);
    await eve.join(room);
    for (const topic of [...others, 'missing', '__proto__', 'constructor']) {
      for (const request of [
        { type: 'follow' },
        { type: 'count' },
        { type: 'older', before: 9, count: 9 },
      ]) {
        const id = eve.request({ ...request, room, topic });
        expect(await eve.next(['failed'], { id })).toMatchObject({ errorName: 'UnknownTopic' });
      }
      expect(await eve.write(room, topic, { key: 'k', value: 1 })).toMatchObject({
        type: 'refused',
      });
    }
  });
});

describe('in her own room, Eve', () => {
  it('cannot forge an author, a mark or a write of somebody else', async () => {
    const [eve, room] = [await signIn('eve'), newRoom()];
    const seen = await ann.follow(room, 'messages');
    await ann.write(room, 'messages', { value: 'first' });
    for (const headers of [
      { 'odradek.author': 'ann' },
      { 'odradek.mark': 'deleted' },
      { 'odradek.write': `${ann.writer}:1000000` },
    ] as Record<string, string>[])
      for (const value of ['forged', null])
        expect(await eve.write(room, 'messages', { value, headers })).toMatchObject({
          type: 'refused',
        });
    expect(await eve.write(room, 'messages', { key: '', value: null })).toMatchObject({
      type: 'refused',
    });
    await eve.write(room, 'messages', {
      value: 'second',
      author: 'ann',
      message: { author: 'ann', user: 'ann' },
    });
    await ann.write(room, 'messages', { value: 'third' });
    await ann.until(() => seen.length >= 3);
    expect(seen.map(({ author, value }) => `${author} ${value}`)).toEqual([
      'ann first',
      'eve second',
      'ann third',
    ]);
  });

  it("gains nothing from Ann's writer id", async () => {
    const room = newRoom();
    const own = await signIn('ann');
    const eve = await signIn('eve', own.writer);
    const message = { sequence: 1000, isRepeated: true };
    await eve.write(room, 'messages', { value: 'of eve', message });
    await own.write(room, 'messages', {
      value: 'of ann',
      message: { sequence: 999, isRepeated: true },
    });
    await own.write(room, 'messages', { value: 'of ann', message });
    expect(await broker.room(room).read('messages')).toMatchObject(
      ['eve', 'ann', 'ann'].map((author) => ({ author, value: `of ${author}` })),
    );
  });

  it('cannot sign in, appear or signal as Ann', async () => {
    using pretender = await HandMadePage.open(site.url, { headers: { cookie: 'user=eve' } });
    expect(await pretender.hello({ user: 'ann' })).toMatchObject({ errorName: 'OtherUser' });

    const [eve, room] = [await signIn('eve'), newRoom()];
    await Promise.all([ann.join(room), eve.join(room)]);
    ann.send({ type: 'watch', room, isOn: true });
    await ann.next(['members'], { room });
    const { member } = ann.received[0] as { member: string };
    const asAnn = { room, user: { id: 'ann', name: 'ANN' }, member, id: member };
    eve.send({ type: 'presence', state: '1', ...asAnn });
    eve.send({ type: 'signal', name: 'hi', data: '1', ...asAnn });
    const user = { id: 'eve', name: 'EVE' };
    const signal = await ann.next(['signal'], { room });
    expect(signal.user).toEqual(user);
    expect(signal.member).not.toBe(member);
    expect((await ann.next(['members'], { room })).set).toEqual([
      { id: signal.member, user, state: '1' },
    ]);
  });

  it("cannot replace, change or delete Ann's row", async () => {
    const [eve, room] = [await signIn('eve'), newRoom()];
    await eve.write(room, 'tasks', {
      key: 'own',
      value: { owner: 'eve' },
      message: { sequence: 500 },
    });
    await ann.write(room, 'tasks', { key: 'plan', value: { owner: 'ann' } });
    const before = await broker.room(room).read('tasks');
    let sequence = 500;
    for (const isRepeated of [false, true])
      for (const { value, ...fields } of [
        { value: { owner: 'eve' } },
        { value: null },
        { value: { owner: 'eve' }, removed: [] },
        { value: {}, removed: ['owner'] },
        { value: JSON.parse('{"__proto__":{"owner":"eve"}}') as object, removed: ['owner'] },
      ]) {
        const message = { ...fields, isRepeated, sequence: ++sequence };
        expect(await eve.write(room, 'tasks', { key: 'plan', value, message })).toMatchObject({
          type: 'refused',
          reason: 'not your task',
        });
      }
    // The number of a write that was accepted, with other contents.
    const again = await signIn('eve', eve.writer);
    const message = { sequence: 500, isRepeated: true };
    await again.write(room, 'tasks', { key: 'plan', value: { owner: 'eve' }, message });
    expect(await broker.room(room).read('tasks')).toEqual(before);
  });

  it('and Ann never both win a race for a new row', async () => {
    const [eve, room] = [await signIn('eve'), newRoom()];
    const keys = Array.from({ length: 40 }, (_, index) => `row ${index}`);
    const outcomesOf = (page: HandMadePage, owner: string, order: string[]) =>
      Promise.all(
        order.map(async (key) => {
          const { type } = await page.write(room, 'tasks', { key, value: { owner } });
          return type === 'written' ? [`${key} ${owner}`] : [];
        }),
      );
    const won = await Promise.all([
      outcomesOf(ann, 'ann', keys),
      outcomesOf(eve, 'eve', keys.toReversed()),
    ]);
    const rows = await broker.room(room).read('tasks');
    expect(rows).toHaveLength(keys.length);
    expect(won.flat(2).toSorted()).toEqual(
      rows.map(({ key, author }) => `${key} ${author}`).toSorted(),
    );
  });
});

describe('bad input', () => {
  const lengths = (message: number, body: number): Buffer => {
    const bytes = Buffer.alloc(8);
    bytes.writeUInt32BE(message);
    bytes.writeUInt32BE(body, 4);
    return bytes;
  };
  const about = { room: 'team/eve', topic: 'messages' };
  /** ApiVersions, version 0. */
  const kafkaRequest = Buffer.from('0000000a0012000000000001ffff', 'hex');

  it.each<[string, Buffer]>([
    ['no JSON', Buffer.concat([lengths(1, 0), Buffer.from('{')])],
    ['null', frameOf(null)],
    ['a list', frameOf([])],
    ['an unknown type', frameOf({ type: 'metadata' })],
    ['a type of every object', frameOf({ type: 'constructor' })],
    ['a message of the server', frameOf({ type: 'joined', room: SECRET })],
    ['a second hello', frameOf({ type: 'hello', version: 1, writer: 'w', user: 'ann' })],
    ['a room that is no text', frameOf({ type: 'join', room: [SECRET] })],
    ['an id that is no number', frameOf({ type: 'follow', id: {}, ...about })],
    ['a position that is no object', frameOf({ type: 'follow', id: 1, ...about, after: null })],
    [
      'a fraction as a sequence',
      frameOf({ type: 'write', sequence: 0.5, ...about }, bodyOf({ value: 1 })),
    ],
    ['a huge message', lengths(2 ** 32 - 1, 0)],
    ['a huge body', lengths(2, 2 ** 32 - 1)],
  ])('ends only that connection, with a reason: %s', async (_name, bytes) => {
    const eve = await signIn('eve');
    eve.socket.send(bytes);
    expect(await eve.next(['bye'])).toMatchObject({ errorName: 'InvalidMessage', reason: /\w/ });
    await eve.closed();
    expect(await ann.write(newRoom(), 'messages', { value: 1 })).toMatchObject({ type: 'written' });
  });

  it.each<[string, Buffer]>([
    ['a request before hello', frameOf({ type: 'join', room: SECRET })],
    ["a request of Kafka's protocol", kafkaRequest],
  ])('gets nothing but bye: %s', async (_name, bytes) => {
    using eve = await HandMadePage.open(site.url, { headers: { cookie: 'user=eve' } });
    eve.socket.send(bytes);
    await eve.closed();
    expect(eve.received).toMatchObject([{ type: 'bye', errorName: 'InvalidMessage' }]);
  });

  it.each(['/kafka', '/amqp', '/peer', '/peer/client', '/bus/../kafka'])('finds no %s', (path) =>
    expect(opened(new WebSocket(`ws://${site.host}${path}`, ['kafka']))).rejects.toThrow('404'),
  );

  it('cannot make the server hold a large message of a stranger', async () => {
    using stranger = await HandMadePage.open(site.url);
    stranger.socket.send(Buffer.alloc(512 * 1024), { fin: false });
    await stranger.closed();
    // The time limit for `hello` would have said goodbye.
    expect(stranger.received).toEqual([]);
  });

  it('cannot make the server hold the names of many removed fields', async () => {
    const eve = await signIn('eve');
    const message = { removed: Array.from({ length: 100 }, () => 'x'.repeat(1000)) };
    expect(await eve.write('team/eve', 'tasks', { key: 'k', value: {}, message })).toMatchObject({
      errorName: 'RecordTooLarge',
    });
  });

  it('ends a connection with too many unanswered writes', async () => {
    const eve = await signIn('flooder');
    const body = bodyOf({ value: 1 });
    const write = { type: 'write', room: 'team/flooder', topic: 'messages' };
    for (let sequence = 1; sequence <= 10_000; sequence++) eve.send({ ...write, sequence }, body);
    expect(await ann.write(newRoom(), 'messages', { value: 1 })).toMatchObject({ type: 'written' });
    expect(await eve.next(['bye'])).toMatchObject({ errorName: 'InvalidMessage' });
  });

  it('reads a flood of requests slowly, while Ann goes on', async () => {
    const eve = await signIn('joiner');
    const flood = Buffer.concat(
      Array.from({ length: 5000 }, () => frameOf({ type: 'check', id: 1, ...about, after: known })),
    );
    for (let round = 0; round < 60; round++) eve.socket.send(flood);
    await eve.next(['checked', 'failed', 'bye']);
    for (let value = 0; value < 5; value++)
      expect(await ann.write(newRoom(), 'messages', { value })).toMatchObject({ type: 'written' });
    expect(eve.isClosed || eve.socket.bufferedAmount > 0).toBe(true);
    expect(eve.received.length).toBeLessThan(100_000);
  });
});
