import { utf8Encode } from '@odradek/protocol/utf8';
import { expect, it, vi } from 'vitest';
import { RepeatedEvents } from './repeated-events.ts';

/** `hiddenRows` count as further rows of the state topic. */
function start(hiddenRows = 0) {
  const time = { nowMs: 0 };
  const clock = { monotonicMs: () => time.nowMs };
  const info = vi.fn<() => void>();
  const warn = vi.fn<() => void>();
  const stored = new Map<string, string>();
  const store = {
    rooms: { get: () => ({ rows: hiddenRows + stored.size }) },
    rows: {
      get(room: string, key: string) {
        const text = stored.get(`${room}|${key}`);
        return text && { record: { value: utf8Encode(text), timestampMs: 7 } };
      },
      between: (_: string, __: unknown, { count }: { count: number }) => ({
        rows: [...stored.keys()]
          .slice(0, count)
          .map((it) => ({ record: { key: it.split('|')[1] } })),
      }),
    },
  };
  const partition = {
    isUpToDate: true,
    sync: vi.fn<() => Promise<void>>(),
    ask: async (query: (it: typeof store) => unknown) => query(store),
    peek: vi.fn<(query: (it: typeof store) => unknown) => unknown>((query) => query(store)),
  };
  async function changeState(room: string, key: string, next: (text?: string) => string | null) {
    const text = next(stored.get(`${room}|${key}`));
    if (text === null) stored.delete(`${room}|${key}`);
    else stored.set(`${room}|${key}`, text);
  }
  const logs = { state: { partition }, changeState };
  const events = RepeatedEvents.of({ clock, logs, logger: { info }, warnings: { warn } } as never);
  return { time, info, warn, events, stored, partition };
}

const keyOf = (start: number, call: number, number = 0): string =>
  String(start).padStart(11, '0') + String(call).padStart(7, '0') + String(number).padStart(2, '0');

it('writes and reads the rows as 198041ad does', async () => {
  const rows = [['\u0000repeated events|0000005', '00000000001,00000000003']] as const;
  const writing = start();
  await writing.events.remember([keyOf(1, 5, 0), keyOf(1, 5, 1), keyOf(3, 5, 2)]);
  expect([...writing.stored]).toEqual(rows);
  const { events, stored } = start();
  stored.set(...rows[0]);
  const asked = [keyOf(1, 5), keyOf(2, 5, 1), keyOf(3, 5, 2), keyOf(2, 6)];
  expect([...(await events.renamedAmong(asked))]).toEqual([[keyOf(2, 5, 1), 7]]);
});

it('remembers the latest 100,000 calls, and warns when it drops one', async () => {
  const { events, warn } = start(99_998);
  for (const call of [1, 2, 3]) await events.remember([keyOf(1, call)]);
  const renamed = await events.renamedAmong([1, 2, 3].map((call) => keyOf(2, call)));
  expect([...renamed.keys()]).toEqual([keyOf(2, 2), keyOf(2, 3)]);
  expect(warn).toHaveBeenCalledOnce();
});

it('vouches for no key while the state topic cannot be read', () => {
  const { events, partition } = start();
  expect(events.knowsAsUnchanged([keyOf(1, 1)])).toBe(true);
  partition.peek.mockReturnValue(undefined);
  expect(events.knowsAsUnchanged([keyOf(1, 1)])).toBe(false);
});

it('reads the notes of other servers first while it lags behind the state topic', async () => {
  const { events, partition } = start();
  partition.isUpToDate = false;
  partition.sync.mockImplementation(() => events.remember([keyOf(1, 5)]));
  expect(events.knowsAsUnchanged([keyOf(2, 5)])).toBe(false);
  expect([...(await events.renamedAmong([keyOf(2, 5)])).keys()]).toEqual([keyOf(2, 5)]);
});

it('logs 10,000 calls in an hour, and warns of further ones', () => {
  const { time, info, warn, events } = start();
  for (let count = 0; count < 10_001; count++) events.log({});
  expect([info.mock.calls.length, warn.mock.calls.length]).toEqual([10_000, 1]);
  time.nowMs = 3_600_000;
  events.log({});
  expect(info).toHaveBeenCalledTimes(10_001);
});
