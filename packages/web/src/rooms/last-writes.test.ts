/** Several `LastWrites` in one page stand for tabs. One that is closed is like a tab that was ended without an event. */
import type { Unstored } from '@odradek/rooms/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { PageStorage } from '../users/page-storage.ts';
import { LastWrites } from './last-writes.ts';

const storage = localStorage as PageStorage;

function unstored(number: number, bytes = 1): Unstored {
  const place = { room: 'team', topic: 'notes', key: null, timestampMs: 0 };
  const write = { ...place, body: new Uint8Array(bytes), removed: undefined };
  return { front: 'front', writes: [[number, write]] };
}

function start() {
  const storageName = crypto.randomUUID();
  const keys = (): string[] => Object.keys(storage).filter((key) => key.includes(storageName));
  onTestFinished(() => keys().forEach((key) => storage.removeItem(key)));
  function open() {
    const adopted: number[] = [];
    const adopt = vi.fn<(left: Unstored) => Promise<void>>(async ({ writes }) => {
      adopted.push(...writes.map(([number]) => number));
    });
    const report = vi.fn<(error: unknown) => void>();
    const tab = new LastWrites({ storage, storageName, adopt, report });
    onTestFinished(() => tab.close());
    return { tab, adopted, adopt, report };
  }
  /** A page gets no events of its own changes. */
  function announce(): void {
    for (const key of keys()) dispatchEvent(new StorageEvent('storage', { key, newValue: '' }));
  }
  return { keys, open, announce };
}

it('leaves the notes of a running page alone, and adopts them in order when it has gone', async () => {
  const { keys, open, announce } = start();
  const [writer, other] = [open(), open()];
  const numbers = Array.from({ length: 12 }, (_, at) => at + 1);
  const [releaseFirst] = numbers.map((number) => writer.tab.keep(unstored(number)));
  announce();
  await other.tab.adoptAll();
  expect(other.adopted).toEqual([]);
  releaseFirst!();
  writer.tab.close();
  await expect.poll(keys).toEqual([]);
  expect(other.adopted).toEqual(numbers.slice(1));
});

it('adopts a note that shows after the end of its page, also during an adoption', async () => {
  const { keys, open, announce } = start();
  const [writer, other] = [open(), open()];
  writer.tab.keep(unstored(1));
  writer.tab.close();
  other.adopt.mockImplementationOnce(async () => {
    writer.tab.keep(unstored(2));
    announce();
  });
  announce();
  await expect.poll(keys).toEqual([]);
  expect(other.adopted).toContain(2);
});

it('reports a damaged note and a failed adoption, and tries the adoption again', async () => {
  const { keys, open } = start();
  const [writer, other] = [open(), open()];
  writer.tab.keep(unstored(1));
  storage.setItem(`${keys()[0]}0`, '{}');
  writer.tab.close();
  other.adopt.mockRejectedValueOnce(new Error('the disk is full'));
  await other.tab.adoptAll();
  await expect.poll(keys).toEqual([]);
  expect(other.adopted).toEqual([1]);
  expect(other.report).toHaveBeenCalledTimes(2);
});

it('forgets a write that has failed, unless its page is leaving', async () => {
  const { keys, open } = start();
  const { tab } = open();
  tab.keep(unstored(1))(true);
  expect(keys()).toEqual([]);
  const release = tab.keep(unstored(2));
  dispatchEvent(new PageTransitionEvent('pagehide'));
  release(true);
  tab.keep(unstored(3));
  await Promise.resolve();
  expect(keys().map((key) => JSON.parse(storage.getItem(key)!))).toMatchObject([
    {
      writes: [
        [2, {}],
        [3, {}],
      ],
    },
  ]);
});

it('leaves a write of an unconfirmed address in a form that earlier releases cannot adopt', async () => {
  const { keys, open } = start();
  const writer = open();
  const madeAt = { address: 'bus?1' };
  const [number, write] = unstored(1).writes[0]!;
  const left: Unstored = {
    front: 'front',
    address: 'bus?1',
    writes: [[number, { ...write, madeAt }]],
  };
  writer.tab.keep(left);
  dispatchEvent(new PageTransitionEvent('pagehide'));
  expect(keys()).toHaveLength(1);
  expect(() => JSON.parse(storage.getItem(keys()[0]!)!)).toThrow(SyntaxError);
  const next = open();
  await next.tab.adoptAll();
  expect(next.adopt.mock.calls[0]![0]).toMatchObject({
    address: 'bus?1',
    writes: [[1, { madeAt }]],
  });
  expect(keys()).toEqual([]);
});

it('makes no note while too much waits, and leaves no gap', () => {
  const { keys, open } = start();
  const { tab } = open();
  const release = tab.keep(unstored(1, 600_000));
  tab.keep(unstored(2));
  expect(keys()).toHaveLength(0);
  release();
  expect(keys()).toHaveLength(1);
});
