/**
 * A client can watch for changes in the coordination tree, which works like ZooKeeper's tree of znodes. These tests
 * check that if the broker rejects one watch, the client's other watches keep working.
 */
import { ErrorCode, TreeChangeKind } from '@odradek/protocol';
import type { WatchTreeRequest, WatchTreeResponse } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { BrokerError } from '../errors/errors.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { Watcher } from './watcher.ts';

const WATCHES_MAX = 3;
const NOTHING = { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, isGap: false };

/**
 * Creates a watcher, and replaces its broker. The broker rejects the whole request if one of the watches is invalid.
 * Otherwise it answers the latest request when a node changes.
 */
function setUp() {
  const { host, clock } = new FakeBroker();
  let change: (path: string) => void = () => {};
  const wire = {
    seenOffset: 5,
    watch: (fromOffset: number, watches: WatchTreeRequest['watches'], maxWaitMs: number) =>
      new Promise<WatchTreeResponse>((resolve, reject) => {
        const answer = (paths: readonly string[]): void => {
          const changes = paths.map((path) => ({
            kind: TreeChangeKind.changed,
            path,
            offset: fromOffset,
          }));
          const nextOffset = fromOffset + paths.length;
          resolve({ ...NOTHING, nextOffset, changes });
        };
        if (watches.length > WATCHES_MAX || watches.some(({ path }) => !path.startsWith('/')))
          reject(new BrokerError(ErrorCode.INVALID_REQUEST, { api: 'WatchTree' }));
        else if (maxWaitMs === 0) answer([]);
        else change = (path) => answer([path]);
      }),
  };
  const watcher = new Watcher(host, wire);
  const reported: string[] = [];
  const add = (path: string) =>
    watcher.add(
      { path, scope: 'node' },
      {
        changed: (it) => reported.push(`${it.kind} ${it.path}`),
        failed: () => reported.push(`failed ${path}`),
      },
    );
  return {
    add,
    reported,
    advance: () => clock.advance(100),
    change: (path: string) => change(path),
  };
}

describe('a rejected watch', () => {
  it('ends, while the others continue', async () => {
    const { add, reported, advance, change } = setUp();
    add('/a');
    await advance();
    add('a');
    await advance();
    change('/a');
    await advance();
    expect(reported).toEqual(['failed a', 'changed /a']);
  });

  it('is the newest one if there are too many', async () => {
    const { add, reported, advance, change } = setUp();
    for (const path of ['/a', '/b', '/c', '/d']) add(path);
    await advance();
    change('/b');
    await advance();
    expect(reported).toEqual(['failed /d', 'changed /b']);
  });
});
