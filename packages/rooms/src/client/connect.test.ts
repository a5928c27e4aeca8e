/** Tests the client against a scripted server, for orders and faults that a real server rarely shows. */
import type { ConnectionHandler } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { utf8Encode } from '@odradek/protocol/core';
import { expect, it } from 'vitest';
import { FrameReader, encodeRecord, frameHead } from '../wire/index.ts';
import { joined } from '@odradek/ports/joined';
import type { FromPage, FromServer, MessageOf } from '../wire/index.ts';
import { connectToRooms } from './connect.ts';

const HEARTBEAT_MS = 20_000;
const limits = { recordBytes: 1e6, signalBytes: 99, unansweredWrites: 16, unansweredBytes: 1e7 };
const record = encodeRecord({
  ...{ offset: 5, timestampMs: 1, author: 'ann' },
  ...{ key: 'k', value: utf8Encode('1'), headers: [] },
});

class ScriptedConnection {
  readonly remoteAddress = 'server';
  readonly got: FromPage[] = [];
  messages = 0;
  bufferedBytes = 0;
  handler!: ConnectionHandler;
  readonly #frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });

  start(handler: ConnectionHandler): void {
    this.handler = handler;
    const user = { id: 'ann' };
    const welcome = { user, member: 'm', rows: ['tasks'], heartbeatMs: HEARTBEAT_MS, limits };
    void Promise.resolve().then(() => this.say({ type: 'welcome', ...welcome }));
  }

  send(chunks: readonly Uint8Array[]): boolean {
    this.#frames.add(joined(chunks), false);
    this.messages++;
    for (let frame; (frame = this.#frames.next());) this.got.push(frame.message as FromPage);
    return true;
  }

  say(message: FromServer, body: Uint8Array = new Uint8Array(0)): void {
    this.handler.onBytes(joined([frameHead(message, body.length), body]), true);
  }

  all<Type extends FromPage['type']>(type: Type): MessageOf<FromPage, Type>[] {
    return this.got.filter((it) => it.type === type) as MessageOf<FromPage, Type>[];
  }

  pause(): void {}
  resume(): void {}
  close(): void {}
  destroy(): void {}
}

async function start(onDial: (nowMs: number) => void = () => {}) {
  const clock = new ManualClock();
  const connections: ScriptedConnection[] = [];
  const errors: unknown[] = [];
  let tokens = 0;
  const client = await connectToRooms({
    ...{ clock, random: seededRandom(1), address: 'server' },
    credentials: async () => `token ${++tokens}`,
    dial: async () => {
      onDial(clock.monotonicMs());
      return connections[connections.push(new ScriptedConnection()) - 1]!;
    },
    onError: (error) => errors.push(error),
  });
  const wait = async (delayMs = 0): Promise<void> => {
    for (let leftMs = delayMs; leftMs >= 0; leftMs -= 500) {
      await new Promise((resolve) => setImmediate(resolve));
      clock.advance(Math.min(500, leftMs));
    }
  };
  return { clock, client, connections, errors, wait, server: connections[0]! };
}

it.each(['written first', 'records first'])('replaces a pending message: %s', async (order) => {
  const { client, server, wait } = await start();
  const timeline = client.room('a').timeline('messages');
  const shown: string[] = [];
  timeline.subscribe(() => {
    const { messages } = timeline.getSnapshot();
    shown.push(messages.map(({ id, offset }) => `${id} ${offset}`).join());
  });
  await wait();
  const { id } = server.all('follow')[0]!;
  server.say({ type: 'live', id, hasOlder: false });
  await wait();
  const write = await client.room('a').publish('messages', { value: 1 });
  await wait();
  const steps = [
    () => server.say({ type: 'written', sequence: 1, offset: 5 }),
    () => server.say({ type: 'records', id, own: [[5, 1]] }, record),
  ];
  for (const step of order === 'written first' ? steps : steps.reverse()) {
    step();
    await wait(1000);
  }
  expect(shown.slice(shown.findIndex(Boolean))).toEqual([`${write.id} -1`, `${write.id} 5`]);
});

it('repeats a write on the next connection, and ignores the earlier one', async () => {
  const { client, connections, server, wait } = await start();
  await client.room('a').publish('messages', { value: 1 });
  await wait(10_000);
  server.say({ type: 'refused', sequence: 1, errorName: 'NotAllowed', reason: 'late' });
  await wait();
  expect(connections[1]!.all('write')).toMatchObject([{ sequence: 1, isRepeated: true }]);
  expect(client.getSnapshot()).toMatchObject({ connection: 'online', pending: 1, refused: 0 });
});

it('tries at a steady, random pace for 30 s after a server has stopped, and then ever more rarely', async () => {
  const attemptsMs: number[] = [];
  let isDown = false;
  const { clock, server, wait } = await start((nowMs) => {
    if (!isDown) return;
    attemptsMs.push(nowMs);
    throw new Error('nobody listens');
  });
  await wait();
  isDown = true;
  const stoppedMs = clock.monotonicMs();
  server.say({ type: 'bye', errorName: 'Unavailable', reason: 'stopping', returnMs: 4000 });
  await wait(29_000);
  const pausesMs = attemptsMs.map((atMs, at) => atMs - (attemptsMs[at - 1] ?? stoppedMs));
  expect(pausesMs.length).toBeGreaterThan(7);
  expect(Math.max(...pausesMs)).toBeLessThanOrEqual(4500);
  expect(Math.max(...pausesMs) - Math.min(...pausesMs)).toBeGreaterThan(2000);
  await wait(60_000);
  attemptsMs.length = 0;
  await wait(60_000);
  expect(attemptsMs.length).toBeLessThan(12);
});

it('returns soon after a short connection, however many attempts had failed before it', async () => {
  let isDown = false;
  const { client, connections, wait } = await start(() => {
    if (isDown) throw new Error('nobody listens');
  });
  await wait();
  isDown = true;
  connections[0]!.handler.onClose(undefined);
  await wait(120_000);
  isDown = false;
  while (connections.length === 1) await wait(500);
  for (let restarts = 0; restarts < 4; restarts++) {
    await wait();
    connections.at(-1)!.handler.onClose(undefined);
    await wait(4500);
    expect(client.getSnapshot().connection).toBe('online');
  }
});

it('keeps pauses of a few seconds if the server ends each connection after the welcome', async () => {
  const { client, connections, wait } = await start();
  for (let step = 0; step < 1200; step++) {
    if (client.getSnapshot().connection === 'online')
      connections.at(-1)!.handler.onClose(undefined);
    await wait(100);
  }
  // A random pause of up to 4 s makes about 60 attempts in these two minutes.
  expect(connections.length).toBeGreaterThan(40);
  expect(connections.length).toBeLessThan(80);
});

it.each([
  ['stays silent', undefined, true, 'http'],
  ['is closed after a silence', 10_000, true, 'http'],
  ['is closed at once', 500, true, 'NoBrokerReachable'],
  ['stays silent, and HTTP too', undefined, false, 'NoBrokerReachable'],
])('chooses the transport if a WebSocket opens and %s', async (_, closeMs, hasHttp, expected) => {
  const clock = new ManualClock();
  const mute = (): ScriptedConnection =>
    Object.assign(new ScriptedConnection(), {
      start(handler: ConnectionHandler): void {
        if (closeMs) clock.setTimeout(() => handler.onClose(undefined), closeMs);
      },
    });
  const overHttp = async () =>
    Object.assign(hasHttp ? new ScriptedConnection() : mute(), { transport: 'http' as const });
  let isHttp = false;
  let result: string | undefined;
  connectToRooms({
    ...{ clock, random: seededRandom(1), address: 'server', onError() {} },
    dial: async () => (isHttp ? overHttp() : mute()),
    fallBack: () => (isHttp = true),
  }).then(
    (client) => (result = client.getSnapshot().transport),
    (error: Error) => (result = error.name),
  );
  for (let step = 0; step < 130; step++) {
    await new Promise((resolve) => setImmediate(resolve));
    clock.advance(500);
  }
  expect(result).toBe(expected);
});

it('keeps a silent connection while its upload makes progress', async () => {
  const { client, connections, server, wait } = await start();
  server.bufferedBytes = 100;
  await client.room('a').publish('messages', { value: 1 });
  for (; server.bufferedBytes > 0; server.bufferedBytes -= 1) await wait(1000);
  expect(connections).toHaveLength(1);
  await wait(10_000);
  expect(connections).toHaveLength(2);
});

it('asks after a sleep whether the connection lives, and gives it up if it does not', async () => {
  const { clock, connections, server, wait } = await start();
  clock.suspend(100 * HEARTBEAT_MS);
  server.say({ type: 'pong' });
  await wait(HEARTBEAT_MS);
  expect([connections.length, server.all('ping').length]).toEqual([1, 1]);
  await wait(HEARTBEAT_MS);
  expect(connections).toHaveLength(2);
});

it('answers `renew` with a new token', async () => {
  const { server, wait } = await start();
  server.say({ type: 'renew' });
  await wait();
  expect(server.got).toMatchObject([{ token: 'token 1' }, { type: 'token', token: 'token 2' }]);
});

it('sends the requests of one turn in one message', async () => {
  const { client, server, wait } = await start();
  for (const name of ['a', 'b']) client.room(name).follow('messages')[Symbol.asyncIterator]();
  await wait();
  expect(server.got.map(({ type }) => type)).toEqual(['hello', 'join', 'follow', 'join', 'follow']);
  expect(server.messages).toBe(2);
});

it('stops fetching rows whose digest never fits, and says so', async () => {
  const { client, server, wait } = await start();
  const rows = client.room('a').rows('tasks');
  rows.subscribe(() => {});
  await wait();
  for (let round = 0; round < 10 && round < server.all('follow').length; round++) {
    const { id } = server.all('follow')[round]!;
    server.say({ type: 'records', id }, record);
    server.say({ type: 'live', id, digest: 1 });
    await wait();
  }
  expect(server.all('follow')).toHaveLength(3);
  expect(rows.getSnapshot()).toMatchObject({ isReady: true, error: { errorName: 'CopyDiffers' } });
});

it('reports the writes that are left when it closes, and leaves no timer', async () => {
  const { clock, client, errors, wait } = await start();
  client
    .room('a')
    .timeline('messages')
    .subscribe(() => {});
  const write = await client.room('a').publish('messages', { value: 1 });
  const outcome = write.settled().catch(({ name }: Error) => name);
  const closing = client.close();
  await wait(31_000);
  await closing;
  expect([await outcome, errors]).toMatchObject(['ClientClosed', [{ name: 'OutcomeUnknown' }]]);
  expect(clock.pendingTimers).toBe(0);
});
