/** Tests the link between two room servers, over TCP and with a clock that the test moves. */
import { randomBytes } from 'node:crypto';
import { silentLogger, type Connection } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { dialTcp, listenTcp } from '@odradek/transport/tcp';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createNodeRandom } from '../../packages/node/src/host.ts';
import { WINDOW_BYTES } from '../../packages/rooms/src/server/peers/link/channel.ts';
import { Kind, encodeFrames } from '../../packages/rooms/src/server/peers/link/frames.ts';
import { Links, STRANGERS_MAX } from '../../packages/rooms/src/server/peers/link/links.ts';
import { PeerKey } from '../../packages/rooms/src/server/peers/link/peer-key.ts';
import { RareWarnings } from '../../packages/rooms/src/server/rare-warnings.ts';
import { until } from '../support/until.ts';

class Reader {
  readonly messages: Buffer[] = [];
  readonly closed: Promise<Error | undefined>;
  drains = 0;

  constructor(connection: Connection) {
    this.closed = new Promise((onClose) =>
      connection.start({
        onBytes: (chunk) => void this.messages.push(Buffer.from(chunk)),
        onDrain: () => void this.drains++,
        onClose,
      }),
    );
  }
}

/** The first three options are what the caller believes. */
async function startPair({
  secret = 'secret',
  app = 'app',
  calleeId = 'callee',
  callerBytesMax = Infinity,
  calleeBytesMax = Infinity,
} = {}) {
  const clock = new ManualClock();
  const sockets: Connection[] = [];
  const dial = async (): Promise<Connection> =>
    sockets[sockets.push(await dialTcp(listener.address)) - 1]!;
  const parts = {
    clock,
    dial,
    random: createNodeRandom(),
    warnings: new RareWarnings(silentLogger, clock),
  };
  const caller = new Links({ ...parts, serverId: 'caller', linkBytesMax: callerBytesMax });
  const callee = new Links({ ...parts, serverId: 'callee', linkBytesMax: calleeBytesMax });
  [caller.key, callee.key] = [new PeerKey(secret, app), new PeerKey('secret', 'app')];
  const served: { channel: Connection; header: unknown }[] = [];
  callee.services.set('keep', (channel, header) => void served.push({ channel, header }));
  callee.services.set('echo', (channel) =>
    channel.start({ onBytes: (chunk) => void channel.send([chunk]), onDrain() {}, onClose() {} }),
  );
  const listener = await listenTcp({
    ...{ host: '127.0.0.1', port: 0, onError: (error: Error) => expect.fail(error.message) },
    onConnection: (connection) => callee.accept(connection),
  });
  onTestFinished(async () => {
    for (const links of [caller, callee]) links.close();
    for (const socket of sockets) socket.destroy();
    await listener.close();
  });
  const peer = caller.peerAt(calleeId, 'the callee');
  async function echoed(...messages: Buffer[]): Promise<boolean> {
    const channel = peer.open('echo', null);
    const reader = new Reader(channel);
    for (const message of messages) channel.send([message]);
    await until(() => reader.messages.length === messages.length);
    channel.close();
    return reader.messages.every((message, at) => message.equals(messages[at]!));
  }
  return { clock, caller, callee, peer, served, sockets, dial, echoed };
}

it('keeps messages of any size whole and in order, on one connection', async () => {
  const { echoed, sockets, caller, callee } = await startPair();
  const messages = [0, 1, 65_535, 65_536, 65_537, 1_000_000, 2].map((size) => randomBytes(size));
  expect(await Promise.all(Array.from({ length: 12 }, () => echoed(...messages)))).not.toContain(
    false,
  );
  expect(sockets).toHaveLength(1);
  await until(() => caller.channelCount + callee.channelCount === 0);
});

it.each([{ secret: 'wrong' }, { app: 'another' }, { calleeId: 'its predecessor' }])(
  'serves no caller with %o, which sends nothing either',
  async (belief) => {
    const { peer, served, caller, callee } = await startPair(belief);
    expect((await new Reader(peer.open('keep', null)).closed)?.message).toMatch(/not accepted/);
    expect([served, caller.counts.sentBytes, callee.counts.failures]).toEqual([[], 0, 1]);
  },
);

const frameOf = (kind: number, channel: number, body: string | Uint8Array = ''): Uint8Array =>
  encodeFrames([{ kind: kind as Kind, channel, body: Buffer.from(body) }]);

it.each([
  ['a request of HTTP', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
  ['a channel', frameOf(Kind.open, 1, '["keep"]')],
])('closes a connection that begins with %s', async (_, bytes) => {
  const { dial, served } = await startPair();
  const socket = await dial();
  socket.send([bytes]);
  await new Reader(socket).closed;
  expect(served).toEqual([]);
});

it.each([
  ['an unknown frame', [frameOf(99, 1)]],
  ['a huge frame', [Uint8Array.of(127, 0, 0, 0)]],
  ['a channel that is opened twice', [frameOf(Kind.open, 1, '["keep"]')]],
  ['credit that nothing has used', [frameOf(Kind.credit, 1)]],
  ['more than the window', [1, 2].map(() => frameOf(Kind.piece, 1, new Uint8Array(WINDOW_BYTES)))],
])('ends the link at %s, and dials again', async (_, frames) => {
  const { peer, served, sockets, clock, echoed } = await startPair();
  const reader = new Reader(peer.open('keep', null));
  await until(() => served.length === 1);
  sockets[0]!.send(frames);
  expect(await reader.closed).toBeInstanceOf(Error);
  const again = echoed(randomBytes(1));
  clock.advance(100);
  expect(await again).toBe(true);
});

it('fails only the channel whose service is missing', async () => {
  const { peer, echoed } = await startPair();
  expect((await new Reader(peer.open('other', null)).closed)?.message).toMatch(/no service other/);
  expect(await echoed(randomBytes(1))).toBe(true);
});

it('holds back only a channel that is not read, and sends all before it closes', async () => {
  const { peer, served, callee, echoed } = await startPair();
  const slow = peer.open('keep', { page: 1 });
  const sender = new Reader(slow);
  const fill = (): boolean[] =>
    Array.from({ length: 1000 }, () => slow.send([new Uint8Array(1000)]));
  expect(fill().at(-1)).toBe(false);
  expect(await echoed(randomBytes(1))).toBe(true);
  expect(callee.counts.receivedBytes).toBeLessThan(WINDOW_BYTES);
  const reader = new Reader(served[0]!.channel);
  await until(() => sender.drains === 1);
  fill();
  slow.close();
  expect([await reader.closed, await sender.closed]).toEqual([undefined, undefined]);
  expect([served[0]!.header, reader.messages.length]).toEqual([{ page: 1 }, 2000]);
});

describe('a link whose channels hold too much', () => {
  const KIB = 1024;
  const TOO_MUCH = /may hold \d+ bytes, and this one held most/;

  it('fails the one with most unsent bytes, at both ends', async () => {
    const { peer, served, sockets, caller } = await startPair({ callerBytesMax: 4000 * KIB });
    const channels = [1000, 2000, 1100].map((size) => {
      const channel = peer.open('keep', null);
      channel.send([new Uint8Array(size * KIB)]);
      return new Reader(channel);
    });
    expect(caller.channelCount).toBe(2);
    expect((await channels[1]!.closed)?.message).toMatch(TOO_MUCH);
    await until(() => served.length === 3);
    const [first, largest, last] = served.map(({ channel }) => new Reader(channel));
    expect((await largest!.closed)?.message).toMatch(TOO_MUCH);
    await until(() => first!.messages.length + last!.messages.length === 2);
    expect([sockets.length, caller.counts.failures]).toEqual([1, 0]);
  });

  it.each(['open', 'closed'])('fails the %s one with most unread bytes', async (state) => {
    const { peer, served, echoed } = await startPair({ calleeBytesMax: 400 * KIB });
    for (const size of [150, 200, 100]) {
      const channel = peer.open('keep', null);
      channel.send([new Uint8Array(size * KIB)]);
      if (state === 'closed') channel.close();
      await echoed(randomBytes(1));
    }
    const readers = served.map(({ channel }) => new Reader(channel));
    await echoed(randomBytes(1));
    expect(readers.map(({ messages }) => messages.length)).toEqual([1, 0, 1]);
    expect((await readers[1]!.closed)?.message).toMatch(TOO_MUCH);
  });

  it('counts the pieces of a message', async () => {
    const { peer, served, callee, echoed } = await startPair({ calleeBytesMax: 150 * KIB });
    const channel = peer.open('keep', null);
    await until(() => served.length === 1);
    const reader = new Reader(served[0]!.channel);
    channel.send([new Uint8Array(1000 * KIB)]);
    expect((await reader.closed)?.message).toMatch(TOO_MUCH);
    expect(callee.counts.failures).toBe(0);
    expect(await echoed(randomBytes(1))).toBe(true);
  });

  it('gets back the bytes of channels, however they end', async () => {
    const { peer, served, echoed } = await startPair({
      callerBytesMax: 600 * KIB,
      calleeBytesMax: 600 * KIB,
    });
    for (const end of ['close', 'destroy'] as const)
      for (const isAtCaller of [true, false]) {
        const channel = peer.open('keep', null);
        channel.send([new Uint8Array(400 * KIB)]);
        await echoed(randomBytes(1));
        const far = served.at(-1)!.channel;
        (isAtCaller ? channel : far)[end]();
        await Promise.all([channel, far].map((it) => new Reader(it).closed));
        expect(await echoed(randomBytes(500 * KIB))).toBe(true);
      }
  });
});

it('keeps an idle link, and closes the channels of a silent peer', async () => {
  const { peer, served, clock, caller, callee, sockets } = await startPair();
  const reader = new Reader(peer.open('keep', null));
  await until(() => served.length === 1);
  for (let second = 0; second < 10; second++) {
    const before = [caller, callee].map(({ counts }) => counts.receivedBytes);
    clock.advance(1000);
    await until(() =>
      [caller, callee].every(({ counts }, at) => counts.receivedBytes > before[at]!),
    );
  }
  expect(caller.channelCount).toBe(1);
  sockets[0]!.pause();
  clock.advance(5000);
  expect((await reader.closed)?.message).toMatch(/silent/);
});

it('limits the connections that prove nothing, in number and in time', async () => {
  const { dial, clock, echoed } = await startPair();
  const strangers: Reader[] = [];
  while (strangers.length < STRANGERS_MAX) strangers.push(new Reader(await dial()));
  expect(await echoed(randomBytes(1))).toBe(true);
  await strangers[0]!.closed;
  clock.advance(5000);
  await Promise.all(strangers.map(({ closed }) => closed));
});
