/** Tests a session between a scripted server and a scripted front. */
import type { Connection, ConnectionHandler } from '@odradek/ports';
import { joined } from '@odradek/ports/joined';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { FrameReader, frameHead, type FromPage, type FromServer } from '../../wire/index.ts';
import { encodeContent } from '../../wire/records.ts';
import { append } from '../front/append.ts';
import type { ToFront } from '../link.ts';
import { KEPT, WRITES, readHead, type StoredWrite } from '../storage/format.ts';
import { MemoryStorage } from '../storage/memory-storage.ts';
import { RoomSession, type SessionOptions } from './session.ts';

const limits = { recordBytes: 1e6, signalBytes: 99, unansweredWrites: 512, unansweredBytes: 1e7 };
const body = encodeContent({ key: null, value: Uint8Array.of(49), headers: [] });
const WRITE = { room: 'a', topic: 't', key: null, timestampMs: 1, body, removed: undefined };
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function start(options: Partial<SessionOptions> = {}) {
  const [clock, storage] = [new ManualClock(), new MemoryStorage()];
  const [got, told]: [FromPage[], ToFront[]] = [[], []];
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  let handler: ConnectionHandler;
  const say = (message: FromServer): void => handler.onBytes(frameHead(message), true);
  const connection: Connection = {
    ...{
      remoteAddress: 'server',
      bufferedBytes: 0,
      pause() {},
      resume() {},
      close() {},
      destroy() {},
    },
    start: (given) => void (handler = given),
    send(chunks) {
      frames.add(joined(chunks), false);
      for (let frame; (frame = frames.next());) got.push(frame.message as FromPage);
      return true;
    },
  };
  const dial = async (): Promise<Connection> => connection;
  const session = await RoomSession.open({
    clock,
    storage,
    random: seededRandom(1),
    dial,
    ...options,
  });
  const link = session.attach((messages) => told.push(...messages));
  await turn();
  return {
    ...{ clock, session, link, got, say },
    last: (type: ToFront['type']) => told.findLast((it) => it.type === type),
    list: (table: string) =>
      storage.transact('read', (it) => it.list(table) as Promise<StoredWrite[]>),
    welcome(): Promise<void> {
      say({
        type: 'welcome',
        user: { id: 'ann' },
        member: 'm',
        rows: [],
        heartbeatMs: 1e6,
        limits,
      });
      return turn();
    },
    async write(count: number): Promise<void> {
      const writes = Array.from({ length: count }, () => WRITE);
      await storage.transact('strict', async (it) => append(it, (await readHead(it))!, writes));
      link.receive([{ type: 'stored' }]);
      await turn();
    },
    async acceptAll(): Promise<void> {
      for (; got.length > 0; await turn())
        for (const it of got.splice(0))
          if (it.type === 'write')
            say({ type: 'written', sequence: it.sequence, offset: it.sequence, acceptedMs: 1 });
    },
    async wait(seconds: number): Promise<void> {
      for (let left = seconds; left > 0; left--) {
        clock.advance(1_000);
        say({ type: 'pong' });
        await turn();
      }
    },
  };
}

it('keeps sent writes for a subscription that is behind, until it has caught up', async () => {
  const { link, got, say, welcome, write, acceptAll, wait, list } = await start();
  const catchUp = (): void =>
    say({ type: 'live', id: got.findLast((it) => it.type === 'follow')!.id });
  const shown = async (): Promise<number> => (await list(WRITES)).filter((it) => it.body).length;
  await welcome();
  const want = {
    kind: 'events',
    room: 'a',
    topic: 't',
    count: 9,
    keep: 9,
    seenOffset: -1,
  } as const;
  link.receive([{ type: 'want', id: 1, want }]);
  await turn();
  catchUp();
  await write(1_100);
  await acceptAll();
  await wait(60);
  expect(await shown()).toBe(1_100);
  for (let round = 0; round < 2; round++) {
    catchUp();
    await wait(11);
  }
  expect([await shown(), (await list(WRITES)).length]).toEqual([0, 1_000]);
});

it('tells why a write waits until it is answered, and gives up kept writes for space', async () => {
  const { link, say, last, welcome, write, acceptAll, list } = await start();
  const delay = { room: 'a', sequence: 1, errorName: 'RuleFailed', reason: 'slow' } as const;
  await welcome();
  await write(8);
  say({ type: 'delayed', ...delay });
  await turn();
  expect(last('delays')).toMatchObject({ delays: [delay] });
  await acceptAll();
  expect(last('delays')).toMatchObject({ delays: [] });
  link.receive([{ type: 'stored', isFull: true }]);
  await turn();
  expect(await list(KEPT)).toHaveLength(4);
});

it('takes a welcome and a pong that have waited while the page stood still', async () => {
  const { clock, session, say, last, welcome } = await start();
  const standStill = (forMs: number): void => {
    const before = clock.monotonicMs.bind(clock);
    clock.monotonicMs = () => before() + 60_000;
    clock.advance(forMs);
  };
  standStill(30_000);
  await welcome();
  session.wake();
  standStill(5_000);
  say({ type: 'pong' });
  await turn();
  expect(last('status')).toMatchObject({ status: { connection: 'online' } });
});

it.each([
  ['throws', () => Promise.reject(new Error('no login'))],
  ['hangs', () => new Promise<string>(() => {})],
])('tells the other tabs that `credentials` %s', async (_, credentials) => {
  const { clock, last } = await start({ credentials });
  clock.advance(5_000);
  await turn();
  expect(last('status')).toMatchObject({ lacksToken: true });
});
