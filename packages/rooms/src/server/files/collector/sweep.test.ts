import { expect, it, vi } from 'vitest';
import type { Services } from '../../services.ts';
import type { FileContents, StoredFile } from '../api.ts';
import { Sweeper } from './sweep.ts';

const UNUSED_MS = 80_000;

/** A partition in which no record refers to a file. */
const emptyPartition = () => ({
  isUpToDate: true,
  sync: async () => {},
  whenSynced: (work: () => unknown) => work(),
  ask: async (query: (store: unknown) => unknown) =>
    query({ files: { ofRoom() {}, roomsOf() {}, *referrers() {} } }),
});

/** The rooms of `files` are in one partition, and other rooms are in `other`. */
function sweeperOf(files: Partial<StoredFile>[], other: object, wallTimeMs: () => number) {
  const contents = {
    async *list() {
      for (const file of files) yield { room: 'a', status: 'pending', modifiedMs: 0, ...file };
    },
    erase: vi.fn<() => Promise<void>>(async () => {}),
    markUnused: vi.fn<() => Promise<void>>(async () => {}),
    retire: vi.fn<() => Promise<object>>(async () => ({ canWait: true })),
    isGone: async () => false,
  };
  const services = {
    app: { limits: { unusedFileMs: UNUSED_MS } },
    clock: { wallTimeMs },
    otherTopics: { followAll: async () => ['cards'] },
    logs: {
      state: { partition: { changes: { isClosed: false } } },
      of: () => ({ partition: emptyPartition() }),
      allPartitionsOf: (topic: string) => [{ topic, partition: 1 }],
      logAt: () => ({ partition: other }),
    },
  };
  const sweeper = new Sweeper(services as unknown as Services, contents as unknown as FileContents);
  return { sweeper, contents };
}

it('reports a partition that cannot be searched, and goes on with later rooms', async () => {
  const unavailable = {
    isUpToDate: false,
    whenUpToDate: () => new Promise(() => {}),
    sync: () => Promise.reject(new Error('no leader')),
  };
  const { sweeper, contents } = sweeperOf(
    [
      { id: 'unused', unusedMs: 0 },
      { id: 'erased', room: 'b', status: 'gone', hasRemains: true },
    ],
    unavailable,
    () => 2 * UNUSED_MS,
  );
  await expect(sweeper.sweep()).rejects.toThrow('no leader');
  expect(contents.retire).not.toHaveBeenCalled();
  expect(contents.erase).toHaveBeenCalledExactlyOnceWith('b', 'erased');
});

it('leaves a file whose time runs out during the search to the next sweep', async () => {
  let nowMs = 2 * UNUSED_MS;
  const slow = { ...emptyPartition(), isUpToDate: false, sync: async () => (nowMs += 10) };
  const { sweeper, contents } = sweeperOf(
    [
      { id: 'due', unusedMs: 0 },
      { id: 'nearly due', unusedMs: UNUSED_MS + 5 },
    ],
    slow,
    () => nowMs,
  );
  await sweeper.sweep();
  expect(contents.retire).toHaveBeenCalledExactlyOnceWith('a', 'due');
  await sweeper.sweep();
  expect(contents.retire).toHaveBeenLastCalledWith('a', 'nearly due');
});
