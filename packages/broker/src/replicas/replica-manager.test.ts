/**
 * Tests how a broker manages its replicas in unusual situations: for example, a log is damaged, a topic is deleted and
 * created again (its old checkpoints must not be used), or a partition is moved to another broker and back.
 */
import type { PartitionLog } from '@odradek/log';
import { VolumeError, silentLogger } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode, crc32cJs, nodeId, offset } from '@odradek/protocol';
import { MemoryDisk } from '@odradek/storage/memory';
import { describe, expect, it } from 'vitest';
import { encodeNode } from '../metadata/nodes.ts';
import { partitionPath } from '../metadata/paths.ts';
import { ReplicaManager } from './replica-manager.ts';
import { Settings } from '../config/settings.ts';
import { api } from '../testing/api.ts';
import { WORDS, imageOf, partitionOf } from '../testing/image-of.ts';
import { createTopic, fetchFrom, produce } from '../testing/stories.ts';
import {
  seededRandom,
  startTestBroker,
  type TestBroker,
  type TestClient,
} from '../testing/test-broker.ts';
import { settle } from '../testing/turns.ts';

const LOG = 'words-0/00000000000000000000.log';

const deleteBefore = async (client: TestClient, topic: string, before: number): Promise<void> => {
  const { topics } = await client.request(api.deleteRecords, 2, {
    topics: [{ name: topic, partitions: [{ partitionIndex: 0, offset: before }] }],
    timeoutMs: 1_000,
  });
  expect(topics[0]!.partitions[0]).toMatchObject({
    errorCode: ErrorCode.NONE,
    lowWatermark: before,
  });
};

const deleteTopic = async (client: TestClient, name: string): Promise<void> => {
  const { responses } = await client.request(api.deleteTopics, 5, {
    topicNames: [name],
    timeoutMs: 1_000,
  });
  expect(responses[0]!.errorCode).toBe(ErrorCode.NONE);
};

describe('a topic that is deleted and created again', () => {
  it('does not use the checkpoints of the old topic', async () => {
    const first = await startTestBroker();
    await createTopic(first.connect(), 'words');
    for (const value of ['a', 'b', 'c', 'd']) await produce(first.connect(), 'words', [value]);
    await deleteBefore(first.connect(), 'words', 3);
    const second = await first.restart();
    await deleteTopic(second.connect(), 'words');
    await createTopic(second.connect(), 'words');
    expect(await produce(second.connect(), 'words', ['new'])).toMatchObject({
      errorCode: ErrorCode.NONE,
      baseOffset: 0,
    });
    const third = await second.crash();
    expect(await fetchFrom(third.connect(), 'words', 0)).toMatchObject({
      values: ['new'],
      logStartOffset: 0,
    });
    await third.stop();
  });
});

describe('a partition whose log is damaged', () => {
  /**
   * Three records. The first one is deleted, and the checkpoints say that all are flushed. Then a bit of the last
   * record changes, and the broker starts.
   */
  const damaged = async (): Promise<{ broker: TestBroker; repair: () => void }> => {
    const before = await startTestBroker();
    await createTopic(before.connect(), 'words');
    for (const value of ['a', 'b', 'c']) await produce(before.connect(), 'words', [value]);
    await deleteBefore(before.connect(), 'words', 1);
    await before.stop();
    const { disk } = before;
    const volume = disk.mount();
    const at = (await volume.list(LOG))[0]!.sizeBytes - 3;
    await volume.remove('.kafka_cleanshutdown');
    await volume.close();
    const turnBit = (): void => disk.corrupt(LOG, at, 0x40);
    turnBit();
    return { broker: await startTestBroker({ disk }), repair: turnBit };
  };

  it('is offline at every start, and complete when the damage is undone', async () => {
    const { broker: first, repair } = await damaged();
    expect((await fetchFrom(first.connect(), 'words', 1)).errorCode).toBe(
      ErrorCode.KAFKA_STORAGE_ERROR,
    );
    // The checkpoint says that the end of the log is flushed, so that it is not truncated as a torn write.
    const second = await first.crash();
    expect((await fetchFrom(second.connect(), 'words', 1)).errorCode).toBe(
      ErrorCode.KAFKA_STORAGE_ERROR,
    );
    const third = await second.restart();
    expect((await fetchFrom(third.connect(), 'words', 1)).errorCode).toBe(
      ErrorCode.KAFKA_STORAGE_ERROR,
    );
    await third.stop();
    repair();
    const fourth = await startTestBroker({ disk: third.disk });
    expect(await fetchFrom(fourth.connect(), 'words', 1)).toMatchObject({
      values: ['b', 'c'],
      logStartOffset: 1,
    });
    await fourth.stop();
  });

  it('can be deleted, and its name can be used again', async () => {
    const { broker } = await damaged();
    await deleteTopic(broker.connect(), 'words');
    await createTopic(broker.connect(), 'words');
    expect(await produce(broker.connect(), 'words', ['new'])).toMatchObject({
      errorCode: ErrorCode.NONE,
      baseOffset: 0,
    });
    const after = await broker.crash();
    expect((await fetchFrom(after.connect(), 'words', 0)).values).toEqual(['new']);
    await after.stop();
  });
});

describe('a folder of a partition that is not in the metadata', () => {
  it('is kept, and is not used for a new topic with its name', async () => {
    const before = await startTestBroker();
    await createTopic(before.connect(), 'words');
    await produce(before.connect(), 'words', ['a']);
    await before.stop();
    const volume = before.disk.mount();
    for (const { name } of await volume.list('words-0/')) {
      await volume.replace(name.replace('words-0', 'stray-0'), (await volume.readSmall(name))!);
    }
    await volume.close();
    const { connect, broker, stop } = await startTestBroker({ disk: before.disk });
    await createTopic(connect(), 'stray');
    expect((await produce(connect(), 'stray', ['b'])).errorCode).toBe(
      ErrorCode.KAFKA_STORAGE_ERROR,
    );
    expect(broker.problems()).toEqual([expect.stringContaining('partition stray-0 is offline: ')]);
    expect((await fetchFrom(connect(), 'words', 0)).values).toEqual(['a']);
    await stop();
  });
});

/** The replica manager of broker 1 with simulated logs. `place` assigns the only partition. */
const managing = (openLog: () => Promise<unknown>) => {
  const image = imageOf([{}]);
  const manager = new ReplicaManager({
    nodeId: nodeId(1),
    volume: new MemoryDisk({ random: seededRandom(1) }).mount(),
    clock: new ManualClock(),
    random: seededRandom(1),
    crc32c: crc32cJs,
    logger: silentLogger,
    image,
    settings: new Settings([], image),
    openLog: openLog as () => Promise<PartitionLog>,
    onRoleChange: () => {},
    onDeleted: () => {},
  });
  const place = async (partition: Parameters<typeof partitionOf>[0]): Promise<void> => {
    const value = encodeNode(partitionOf(partition));
    manager.apply(image.apply([{ path: partitionPath(WORDS, 0), value }]));
    await settle();
  };
  return { manager, place };
};

describe('a log that its disk cannot read', () => {
  const unreadable = {
    updateConfig: () => {},
    completed: () => {},
    logStartOffset: 0,
    logEndOffset: 9,
    flushedOffset: 9,
    highWatermark: 9,
    latestEpoch: 5,
    read: () => Promise.reject(new VolumeError('failed', 'EIO')),
  };
  const reading = async (isr: number[]) => {
    const { manager, place } = managing(async () => ({ ...unreadable }));
    await place({ isr });
    const replica = manager.get(WORDS, 0)!;
    const read = await replica.read({
      fetchOffset: offset(0),
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      maxBytes: 1_000,
      atLeastOneBatch: true,
      isolation: 'readUncommitted',
    });
    expect(read.errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
    await settle();
    return replica.role;
  };

  it('takes its replica offline only if other in-sync replicas have the records', async () => {
    expect(await reading([1, 2])).toBe('offline');
    expect(await reading([1])).toBe('leader');
  });
});

describe('a partition that is moved away while its log is being opened, and back', () => {
  it('has this log deleted before another one is opened in the same folder', async () => {
    const steps: string[] = [];
    const opened: (() => void)[] = [];
    const { place } = managing(() => {
      const name = `log ${opened.length + 1}`;
      steps.push(`${name} is opened`);
      const log = {
        updateConfig: () => {},
        completed: () => {},
        delete: async () => void steps.push(`${name} is deleted`),
      };
      return new Promise((resolve) => opened.push(() => resolve(log)));
    });
    await place({ replicas: [1, 2], leader: 2 });
    await place({ replicas: [2, 3], leader: 2 });
    await place({ replicas: [1, 2], leader: 2 });
    opened[0]!();
    await settle();
    expect(steps).toEqual(['log 1 is opened', 'log 1 is deleted', 'log 2 is opened']);
  });
});
