import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { defineApp } from '../../app/define-app.ts';
import { settle } from '../fake-services.testing.ts';
import { MemoryLogs } from '../memory-logs.testing.ts';
import {
  Overtaken,
  UnfinishedErasures,
  reasonToStop,
  type Erasure,
  type Finish,
} from './unfinished.ts';

const NOTES = '\u0000unfinished';
const MINUTE_MS = 60_000;
const app = defineApp({
  topics: [],
  authenticate: () => undefined,
  rooms: { a: { read: () => true } },
});

const deletionOf = (room: string): Erasure => ({ type: 'room', room, ends: [] });
const never = (): Promise<never> => new Promise(() => {});

async function start() {
  const logs = await MemoryLogs.open(app);
  const state = logs.partition('state');
  const unfinished = new UnfinishedErasures(logs.services());
  const finish = vi.fn<Finish>(async () => undefined);
  onTestFinished(() => state.changes.close());
  return {
    ...{ logs, state, unfinished, finish },
    wait: logs.fakes.wait,
    async watch(): Promise<void> {
      unfinished.watch(finish).catch(() => {});
      await settle();
    },
    /** Begins an erasure that fails. */
    interrupt: (erasure: Erasure): Promise<void> =>
      unfinished.during(erasure, () => Promise.reject(new Error('cut off'))).catch(() => {}),
    noteCount: (): number => state.peek(({ rooms }) => rooms.get(NOTES).rows),
  };
}

describe('a note', () => {
  it('exists while its erasure runs, and after a failure', async () => {
    const { unfinished, interrupt, noteCount, state } = await start();
    expect([
      await unfinished.during(deletionOf('a'), async () => noteCount()),
      noteCount(),
    ]).toEqual([1, 0]);
    await interrupt(deletionOf('a'));
    await interrupt({ type: 'author', author: 'a', except: [], lastOffsets: {} });
    await interrupt({ type: 'event', topic: 'notes', room: 'a', offset: 7, timestampMs: 1 });
    const keys = state.log.slice(2).map(({ key }) => key);
    expect([keys, noteCount()]).toEqual([['room|a', 'author|a', 'event|notes|a|7'], 3]);
  });

  it('is not removed by an earlier call with the same arguments', async () => {
    const { unfinished, interrupt, noteCount } = await start();
    await unfinished.during(deletionOf('a'), () => interrupt(deletionOf('a')));
    expect(noteCount()).toBe(1);
  });

  it.each([undefined, 'the room has newer records'])(
    'is taken up at the start, removed and reported with the reason %s',
    async (reason) => {
      const { logs, interrupt, finish, watch, noteCount } = await start();
      await interrupt(deletionOf('a'));
      finish.mockResolvedValue(reason);
      await watch();
      expect([finish.mock.calls[0]![0], noteCount()]).toMatchObject([deletionOf('a'), 0]);
      const message = expect.stringContaining(reason ? 'stays incomplete' : 'is finished');
      expect(logs.logged).toEqual([{ message, erasure: 'room|a', reason }]);
      expect(logs.fakes.clock.pendingTimers).toBe(0);
    },
  );

  it('that comes later is taken up when it has stayed for a minute', async () => {
    const { logs, interrupt, finish, watch, wait } = await start();
    await watch();
    expect(logs.fakes.clock.pendingTimers).toBe(0);
    await interrupt(deletionOf('a'));
    await wait(MINUTE_MS - 1);
    await interrupt(deletionOf('b'));
    expect(finish).not.toHaveBeenCalled();
    await wait(1);
    expect(finish).toHaveBeenCalledOnce();
    await wait(MINUTE_MS);
    expect(finish.mock.calls).toMatchObject([
      [{ room: 'a' }, {}],
      [{ room: 'b' }, {}],
    ]);
    expect(logs.fakes.clock.pendingTimers).toBe(0);
  });

  it('is left to a call that still runs on this server', async () => {
    const { unfinished, finish, watch, wait, noteCount } = await start();
    void unfinished.during(deletionOf('a'), never);
    await settle();
    await watch();
    await wait(MINUTE_MS);
    expect([finish.mock.calls, noteCount()]).toEqual([[], 1]);
  });

  it('is no longer wanted when it has been replaced or removed', async () => {
    const { unfinished, interrupt, finish, watch } = await start();
    await interrupt(deletionOf('a'));
    finish.mockImplementation(never);
    await watch();
    const isStillWanted = finish.mock.calls[0]![1];
    expect(await isStillWanted()).toBe(true);
    await interrupt(deletionOf('a'));
    expect(await isStillWanted()).toBe(false);
    await unfinished.during(deletionOf('a'), async () => {});
    expect(await isStillWanted()).toBe(false);
  });
});

describe('finishing', () => {
  it.each(['the erasure', 'the store'])('is tried ever more rarely if %s fails', async (what) => {
    const { logs, state, interrupt, finish, watch, wait } = await start();
    const error = new Error('the disk is full');
    await interrupt(deletionOf('a'));
    if (what === 'the store') vi.spyOn(state, 'ask').mockRejectedValue(error);
    else finish.mockRejectedValue(error);
    await watch();
    const counts = [];
    for (let minute = 1; minute <= 7; minute++) {
      await wait(MINUTE_MS);
      counts.push(logs.logged.length);
    }
    expect(counts).toEqual([2, 2, 3, 3, 3, 3, 4]);
    expect(logs.logged[0]).toMatchObject({ error });
  });

  it('gives 32 erasures a head start of 250 ms over the next ones', async () => {
    const { interrupt, finish, watch, wait } = await start();
    for (let room = 0; room < 33; room++) await interrupt(deletionOf(String(room)));
    finish.mockImplementation(never);
    await watch();
    await wait(249);
    expect(finish).toHaveBeenCalledTimes(32);
    await wait(1);
    expect(finish).toHaveBeenCalledTimes(33);
  });

  it('is no reason for a warning when the server closes', async () => {
    const { logs, state, interrupt, finish, watch } = await start();
    await interrupt(deletionOf('a'));
    finish.mockImplementation(async () => {
      state.changes.close();
      throw new Error('closed');
    });
    await watch();
    expect([finish.mock.calls.length, logs.logged]).toEqual([1, []]);
  });

  it('stops for good only if it was overtaken', async () => {
    expect(await reasonToStop(Promise.resolve('result'))).toBeUndefined();
    expect(await reasonToStop(Promise.reject(new Overtaken('newer')))).toBe('newer');
    await expect(reasonToStop(Promise.reject(new Error('full')))).rejects.toThrow('full');
  });
});
