import { ManualClock } from '@odradek/ports/testing';
import { expect, it, vi } from 'vitest';
import { EMPTY_DIGEST, toggleRow } from '../../records/digest.ts';
import { BOUNDS_MAX } from '../../wire/messages.ts';
import { Changes } from '../waiting.ts';
import { CopyComparison } from './copy-comparison.ts';
import { RANGES_MAX, type Range } from './differing-ranges.ts';

const END = Number.MAX_SAFE_INTEGER;

interface Message {
  readonly type: 'compare' | 'drop';
  readonly bounds: readonly number[];
}

/** All ports of these tests answer in microtasks, so nothing more happens after so many. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 100; turn++) await Promise.resolve();
}

/** The answer of a page that has rows at these ascending offsets. */
function digestsOf(offsets: readonly number[], bounds: readonly number[]): number[] {
  let at = 0;
  let digest = EMPTY_DIGEST;
  return bounds.map((bound) => {
    for (; at < offsets.length && offsets[at]! < bound; at++)
      digest = toggleRow(digest, offsets[at]!, 1);
    return digest;
  });
}

function start(bytesMax = Infinity) {
  const clock = new ManualClock();
  const changes = new Changes(clock);
  const sent: Message[] = [];
  const account = {
    heldBytes: 0,
    whyFull: (bytes: number) => (bytes > bytesMax ? 'full' : undefined),
  };
  const output = { send: (message: Message) => sent.push(message) };
  const membership = { maySend: true, page: { account, changes, output } };
  const attempt = {
    until: (holds: () => boolean, timeoutMs?: number) => changes.until(holds, timeoutMs),
    whenAllowed: async (send: () => void) => send(),
  };
  /** The server has rows at these offsets, and its log ends at `to`. */
  function compare(offsets: readonly number[], to: number, earlier?: CopyComparison) {
    const comparison = new CopyComparison(
      { id: 1, membership } as never,
      attempt as never,
      earlier,
    );
    const replace = vi.fn<(ranges: readonly Range[]) => void>();
    const result = comparison.run({
      all: { from: 0, to, rows: offsets.length },
      asksOnce: true,
      scan: async (_, visit) => offsets.forEach((offset) => visit({ offset, timestampMs: 1 })),
      replace,
    });
    async function answer(held: readonly number[]): Promise<void> {
      await settle();
      comparison.takeDigests(digestsOf(held, sent.at(-1)!.bounds));
    }
    return { comparison, result, replace, answer };
  }
  return { clock, changes, sent, account, membership, compare };
}

it('makes the page drop what differs and all later rows, and replaces what it lacks', async () => {
  const { sent, account, compare } = start();
  const { result, replace, answer } = compare([1, 3], 6);
  await answer([1, 4]);
  expect(account.heldBytes).toBe(1000);
  expect(await result).toBe(true);
  expect(sent.at(-1)).toEqual({ type: 'drop', id: 1, bounds: [3, 4, 4, 6, 6, END] });
  expect(replace).toHaveBeenCalledExactlyOnceWith([expect.objectContaining({ from: 3, to: 4 })]);
  expect(account.heldBytes).toBe(0);
});

it('asks nothing if the server has no rows, and waits until the page may be sent more', async () => {
  const { sent, changes, membership, compare } = start();
  membership.maySend = false;
  const { result } = compare([], 6);
  await settle();
  expect(sent).toEqual([]);
  membership.maySend = true;
  changes.notify();
  expect(await result).toBe(true);
  expect(sent).toEqual([{ type: 'drop', id: 1, bounds: [0, 6, 6, END] }]);
});

it.each([
  [2, 2000],
  [RANGES_MAX, 400 * RANGES_MAX],
])('compares %i rows only if the user has %i bytes free', async (count, bytes) => {
  const offsets = Array.from({ length: count }, (_, at) => at);
  expect(await start(bytes - 1).compare(offsets, count).result).toBe(false);
  const { account, compare } = start(bytes);
  compare(offsets, count);
  expect(account.heldBytes).toBe(bytes / 2);
});

it('gives up if the answer has the wrong length, or takes 30 seconds', async () => {
  const { clock, sent, account, compare } = start();
  const wrong = compare([1], 2);
  await settle();
  wrong.comparison.takeDigests([0]);
  expect(await wrong.result).toBe(false);
  const late = compare([1], 2);
  await settle();
  clock.advance(30_000);
  expect(await late.result).toBe(false);
  expect(sent.map(({ type }) => type)).toEqual(['compare', 'compare']);
  expect(account.heldBytes).toBe(0);
});

it('ignores answers to no question, and to that of an earlier comparison', async () => {
  const { sent, compare } = start();
  const earlier = compare([1], 2);
  earlier.comparison.takeDigests([]);
  await settle();
  const { result, answer } = compare([1], 2, earlier.comparison);
  await answer([]);
  await answer([1]);
  expect(await result).toBe(true);
  expect(sent.at(-1)!.bounds).toEqual([2, END]);
});

it('divides long lists of bounds among several messages', async () => {
  const { sent, compare } = start();
  const offsets = Array.from({ length: BOUNDS_MAX / 2 }, (_, at) => 2 * at);
  const { result, answer } = compare(offsets, BOUNDS_MAX);
  await answer([]);
  await answer([]);
  expect(await result).toBe(true);
  expect(sent.map(({ type, bounds }) => [type, bounds.length])).toEqual([
    ['compare', BOUNDS_MAX],
    ['compare', 1],
    ['drop', BOUNDS_MAX],
    ['drop', 2],
  ]);
});
