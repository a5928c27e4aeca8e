/** Tests which file system calls are made synchronously, and which ones go through Node's thread pool. */
import * as nodeFs from 'node:fs';
import { describe, expect, it } from 'vitest';
import { createIo, type NodeFs } from './io.ts';
import { withQuickCalls } from './quick-calls.ts';

/**
 * Returns a simulated disk and a function that writes to it. `disk.calls` lists the writes: 'direct' for the calling
 * thread, 'pool' for the thread pool. A direct write takes `disk.tookMs`. All writes fail while `disk.isFull` is true.
 */
function setUp() {
  const disk = { nowMs: 1_000, tookMs: 0, isFull: false, calls: [] as string[] };
  const full = Object.assign(new Error('no space'), { code: 'ENOSPC' });
  const fs = {
    ...nodeFs,
    writevSync: (_: number, chunks: readonly Uint8Array[]) => {
      disk.calls.push('direct');
      disk.nowMs += disk.tookMs;
      if (disk.isFull) throw full;
      return chunks[0]!.length;
    },
    writev: (_: number, __: unknown, ___: number, done: (error: Error | null) => void) => {
      disk.calls.push('pool');
      done(disk.isFull ? full : null);
    },
  } as unknown as NodeFs;
  const quick = withQuickCalls(fs, () => disk.nowMs);
  const write = (bytes = 10): Promise<number> =>
    new Promise((resolve, reject) =>
      quick.writev(1, [new Uint8Array(bytes)], 0, (error, written) =>
        error ? reject(error) : resolve(written),
      ),
    );
  return { disk, write };
}

describe('a write', () => {
  it('is direct if it is small', async () => {
    const { disk, write } = setUp();
    expect(await write(10)).toBe(10);
    await write(1024 * 1024);
    expect(disk.calls).toEqual(['direct', 'pool']);
  });

  it('uses the thread pool for a while after a slow one', async () => {
    const { disk, write } = setUp();
    disk.tookMs = 50;
    await write();
    await write();
    disk.nowMs += 10_000;
    await write();
    expect(disk.calls).toEqual(['direct', 'pool', 'direct']);
  });

  it('reports errors as the thread pool does', async () => {
    const { disk, write } = setUp();
    disk.isFull = true;
    await expect(write()).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(disk.calls).toEqual(['direct']);
  });
});

describe('a shortcut', () => {
  const timed = () => {
    let nowMs = 1_000;
    const { attempt } = withQuickCalls(nodeFs, () => nowMs);
    const run = (tookMs: number): boolean => attempt(() => (nowMs += tookMs)) !== undefined;
    return { attempt, run, runMany: () => Array.from({ length: 1_000 }, () => run(0)) };
  };

  it('is still taken after one pause that may be a garbage collection, but not after two', () => {
    const { run, runMany } = timed();
    runMany();
    expect([run(10), run(0), run(10), run(0)]).toEqual([true, true, true, false]);
  });

  it('is avoided after one long wait', () => {
    const { run, runMany } = timed();
    runMany();
    expect([run(100), run(0)]).toEqual([true, false]);
  });

  it('leaves errors to the asynchronous calls', () => {
    expect(
      timed().attempt((fs) => fs.openSync(`${import.meta.filename}.missing`, 'r')),
    ).toBeUndefined();
  });
});

describe('a call about a name', () => {
  it('gives the same results and errors as the thread pool, in a later turn of the event loop', async () => {
    const io = createIo(withQuickCalls(nodeFs));
    let isDone = false;
    const found = io.stat(import.meta.filename).finally(() => (isDone = true));
    for (let n = 0; n < 10; n++) await undefined;
    expect(isDone).toBe(false);
    expect((await found).size).toBe(BigInt(nodeFs.statSync(import.meta.filename).size));
    const missing = io.open(`${import.meta.filename}.missing`, 'r');
    await expect(missing).rejects.toMatchObject({ code: 'ENOENT' });
  });
});
