/** Tests that partitions go offline when the disk is full, and come back when there is space again. */
import { ErrorCode } from '@odradek/protocol';
import { MemoryDisk } from '@odradek/storage/memory';
import { expect, it, vi } from 'vitest';
import { createTopic, fetchFrom, produce } from '../testing/stories.ts';
import {
  seededRandom,
  startTestBroker,
  testClock,
  type TestBroker,
} from '../testing/test-broker.ts';

const MEBIBYTE = 1024 * 1024;
const LOG = 'words-0/00000000000000000000.log';

const produceWhenBack = async (broker: TestBroker, topic: string): Promise<number> => {
  await vi.waitFor(() => expect(broker.broker.problems()).toEqual([]), { timeout: 60_000 });
  const { errorCode, baseOffset } = await produce(broker.connect(), topic, ['back']);
  expect(errorCode).toBe(ErrorCode.NONE);
  return baseOffset;
};

it('a partition on a full disk comes back when there is space again, with every acknowledged record', async () => {
  const disk = new MemoryDisk({ random: seededRandom(1), capacityBytes: 8 * MEBIBYTE });
  const broker = await startTestBroker({ disk, clock: testClock(10) });
  await createTopic(broker.connect(), 'words');
  const before = broker.broker.image.partition('words', 0)!.leaderEpoch;
  const large = 'x'.repeat(MEBIBYTE / 4);
  let acknowledged = 0;
  for (;;) {
    const { errorCode } = await produce(broker.connect(), 'words', [`${acknowledged}${large}`]);
    if (errorCode !== ErrorCode.NONE) break;
    acknowledged += 1;
  }
  expect(acknowledged).toBeGreaterThan(10);
  expect(broker.broker.problems()).toEqual([expect.stringContaining('words-0 is offline')]);
  const last = await fetchFrom(broker.connect(), 'words', acknowledged - 1);
  expect(last.values).toEqual([`${acknowledged - 1}${large}`]);
  disk.capacityBytes = 64 * MEBIBYTE;
  expect(await produceWhenBack(broker, 'words')).toBe(acknowledged);
  // A client may have read records that were never acknowledged. Their offsets now belong to other records.
  expect(broker.broker.image.partition('words', 0)!.leaderEpoch).toBeGreaterThan(before);
  for (let at = 0; at < acknowledged; at++) {
    const { values } = await fetchFrom(broker.connect(), 'words', at, { maxBytes: 1 });
    expect(values[0]).toBe(`${at}${large}`);
  }
  const { broker: again, ...rest } = await broker.crash();
  expect(again.problems()).toEqual([]);
  expect((await fetchFrom(rest.connect(), 'words', acknowledged)).values).toEqual(['back']);
  await rest.stop();
});

it('a log that could not be opened is opened when there is space', async () => {
  const disk = new MemoryDisk({ random: seededRandom(1) });
  const broker = await startTestBroker({ disk, clock: testClock(10) });
  disk.failNext('open', 'full', 0, LOG);
  await createTopic(broker.connect(), 'words');
  await produce(broker.connect(), 'words', ['refused']);
  expect(await produceWhenBack(broker, 'words')).toBe(0);
  await broker.stop();
});

it('a partition whose flush failed stays offline until the broker restarts', async () => {
  const disk = new MemoryDisk({ random: seededRandom(1) });
  const broker = await startTestBroker({ disk, clock: testClock(10) });
  const { connect } = broker;
  for (const topic of ['words', 'other']) await createTopic(connect(), topic);
  disk.failNext('sync', 'failed', 0, LOG);
  disk.failNext('append', 'full', 0, 'other-0/');
  for (const topic of ['words', 'other'])
    expect((await produce(connect(), topic, ['a'])).errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
  await vi.waitFor(() => expect(broker.broker.problems()).toHaveLength(1), { timeout: 60_000 });
  expect(broker.broker.problems()[0]).toContain('words-0 is offline');
  const again = await broker.restart();
  expect(again.broker.problems()).toEqual([]);
  await again.stop();
});
