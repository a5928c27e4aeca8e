/** Tests the limits for the memory of watches. test/zookeeper/watches.test.ts tests their events. */
import type { ReadonlyTree } from '@odradek/quorum';
import { expect, it } from 'vitest';
import { WatchKind, Watches, type Watcher } from './watches.ts';

/** A watch on such a path counts 1,000 bytes. */
const pathOf = (number: number): string => `/${number}`.padEnd(300, 'x');

function setUp() {
  const watches = new Watches({} as ReadonlyTree, { server: 10_000, connection: 8_000 });
  const evicted: number[] = [];
  const connect = (sessionId: number) => {
    const watcher: Watcher = {
      sessionId,
      notify() {},
      evict: () => void (evicted.push(sessionId), watches.removeAll(watcher)),
    };
    /** Returns the refusals. */
    const watch = (count: number): string[] =>
      Array.from(
        { length: count },
        (_, at) => watches.add(watcher, pathOf(at), WatchKind.data) ?? [],
      ).flat();
    return { watcher, watch };
  };
  return { watches, evicted, connect };
}

it('limits the bytes of one connection, and counts a path once while it is watched', () => {
  const { watches, connect } = setUp();
  const { watcher, watch } = connect(1);
  expect([...watch(8), ...watch(8)]).toEqual([]);
  expect(watch(9)).toEqual([expect.stringContaining('more than 8000 bytes')]);
  watches.remove(watcher, pathOf(0), WatchKind.data);
  expect(watches.add(watcher, pathOf(8), WatchKind.data)).toBeUndefined();
});

it('ends the client with the most watches when the server is full', () => {
  const { watches, evicted, connect } = setUp();
  const [large, small] = [connect(1), connect(2)];
  expect([...large.watch(7), ...small.watch(3)]).toEqual([]);
  expect(large.watch(8)).toEqual([expect.stringContaining('this client has the most')]);
  expect(small.watch(4)).toEqual([]);
  expect([evicted, watches.count]).toEqual([[1], 4]);
});
