/** Tests how a group coordinator loads its groups from a partition of __consumer_offsets. */
import type { GroupCoordinator } from '@odradek/coordinator';
import {
  BatchView,
  crc32cJs,
  ErrorCode,
  leaderEpoch,
  nodeId,
  offset,
  setBaseOffset,
} from '@odradek/protocol';
import { MemoryDisk } from '@odradek/storage/memory';
import { describe, expect, it } from 'vitest';
import { collectingLogger } from '../testing/collecting-logger.ts';
import { ManualClock } from '@odradek/ports/testing';
import { openReplica } from '../testing/open-replica.ts';
import { batchOf, valuesIn } from '../testing/records.ts';
import { seededRandom } from '../testing/test-broker.ts';
import { settle } from '../testing/turns.ts';
import { appendMarker, appendRecords, followLeadership } from './coordinator-log.ts';

/** A coordinator that records which batches it loads, and whether the loading succeeds. */
const recordingCoordinator = () => {
  const events: string[] = [];
  const groups = {
    async load(partition: number, epoch: number, batches: AsyncIterable<Uint8Array>) {
      try {
        for await (const batch of batches) events.push(...valuesIn(batch));
        events.push(`loaded ${partition} in epoch ${epoch}`);
      } catch (error) {
        events.push(`failed: ${(error as Error).message}`);
        throw error;
      }
    },
    unload: (partition: number) => void events.push(`unloaded ${partition}`),
  } as unknown as GroupCoordinator;
  return { events, groups };
};

const open = () =>
  openReplica('__consumer_offsets', new ManualClock(), new MemoryDisk({ random: seededRandom(5) }));

describe('the groups of an offsets partition', () => {
  it('are loaded from the whole log, and unloaded when another broker leads the partition', async () => {
    const { replica, append } = await open();
    await append('a');
    await append('b', 'c');
    const { events, groups } = recordingCoordinator();
    followLeadership(groups, replica, 100, collectingLogger());
    await settle();
    expect(events).toEqual(['a', 'b', 'c', 'loaded 0 in epoch 0']);
    const self = nodeId(1);
    replica.follow({
      replicas: [self],
      isr: [self],
      leader: nodeId(2),
      leaderEpoch: leaderEpoch(1),
      partitionEpoch: 1,
    });
    followLeadership(groups, replica, 100, collectingLogger());
    expect(events.at(-1)).toBe('unloaded 0');
  });

  it('are loaded only after all records that the log had at the start of the leadership are committed', async () => {
    const { replica, append } = await open();
    await append('a');
    const waiting = append('b');
    const { events, groups } = recordingCoordinator();
    followLeadership(groups, replica, 100, collectingLogger());
    await waiting;
    await settle();
    expect(events).toEqual(['a', 'b', 'loaded 0 in epoch 0']);
  });

  it('are loaded completely when the ISR changes during the loading', async () => {
    const { replica, append } = await open();
    await append('a');
    const waiting = append('b');
    const { events, groups } = recordingCoordinator();
    followLeadership(groups, replica, 100, collectingLogger());
    replica.lead({ ...replica.assignment!, partitionEpoch: 1 });
    await waiting;
    await settle();
    expect(events).toEqual(['a', 'b', 'loaded 0 in epoch 0']);
  });

  it('are loaded across offsets that compaction has removed, even if the high watermark lies there', async () => {
    const disk = new MemoryDisk({ random: seededRandom(5) });
    const clock = new ManualClock();
    const before = await openReplica('__consumer_offsets', clock, disk);
    await before.append('a');
    const later = batchOf(['b']);
    setBaseOffset(new BatchView(later), offset(100));
    expect(before.log.appendAsFollower(later).status).toBe('appended');
    await before.log.close({ clean: true });
    disk.kill();
    const { replica } = await openReplica('__consumer_offsets', clock, disk, {
      cleanShutdown: true,
      highWatermark: offset(50),
    });
    const { events, groups } = recordingCoordinator();
    followLeadership(groups, replica, 100, collectingLogger());
    await settle();
    expect(events).toEqual(['a']);
    replica.lead({ ...replica.assignment!, isr: [nodeId(1)], partitionEpoch: 1 });
    await settle();
    expect(events).toEqual(['a', 'b', 'loaded 0 in epoch 0']);
  });

  it('are not loaded from a damaged log, and the damage is reported to the replica', async () => {
    const disk = new MemoryDisk({ random: seededRandom(5) });
    const clock = new ManualClock();
    const before = await openReplica('__consumer_offsets', clock, disk);
    await before.append('a');
    await before.append('b');
    await before.log.close({ clean: true });
    disk.kill();
    const [file] = [...disk.files.keys()].filter((it) => it.endsWith('.log'));
    disk.corrupt(file!, disk.files.get(file!)!.sizeBytes - 2, 0x10);
    const failures: unknown[] = [];
    const { replica } = await openReplica('__consumer_offsets', clock, disk, {
      cleanShutdown: true,
      onReadFailed: (error) => failures.push(error),
    });
    const { events, groups } = recordingCoordinator();
    followLeadership(groups, replica, 100_000, collectingLogger());
    await settle();
    expect(events.at(-1)).toMatch('failed: ');
    expect(failures).toEqual([expect.objectContaining({ name: 'LogCorruptError' })]);
  });

  it('are not loaded when the leadership ends during the loading, and no error is logged', async () => {
    const disk = new MemoryDisk({ random: seededRandom(5) });
    const { replica, append } = await openReplica('__consumer_offsets', new ManualClock(), disk);
    disk.hold('sync');
    void append('a').catch(() => {});
    await settle();
    const { events, groups } = recordingCoordinator();
    const logger = collectingLogger();
    followLeadership(groups, replica, 100, logger);
    await settle();
    expect(events).toEqual([]);
    replica.retire(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    await settle();
    expect(events).toEqual(['failed: the leadership of __consumer_offsets-0 ended']);
    expect(logger.lines).toEqual([]);
  });
});

describe('a record of a coordinator', () => {
  const marker = {
    producerId: 1,
    producerEpoch: 1,
    coordinatorEpoch: 0,
    isCommit: true,
    version: 2,
  } as const;
  const record = { key: new Uint8Array(1), value: null };

  it.each(['records', 'marker'])(
    'is not committed when too few replicas are in sync: only the high watermark decides (%s)',
    async (what) => {
      const clock = new ManualClock();
      const stamping = { clock, crc32c: crc32cJs };
      const { replica } = await openReplica('__consumer_offsets', clock);
      replica.settings = { minInsyncReplicas: 2 };
      const [self, other] = [nodeId(1), nodeId(2)];
      const assignment = { ...replica.assignment!, replicas: [self, other] };
      replica.lead({ ...assignment, isr: [self, other], partitionEpoch: 1 });
      const append = (): Promise<ErrorCode> =>
        what === 'marker'
          ? appendMarker(replica, marker, stamping)
          : appendRecords(replica, [record], undefined, stamping);
      const events: ErrorCode[] = [];
      void append().then((errorCode) => events.push(errorCode));
      await settle();
      replica.lead({ ...assignment, isr: [self], partitionEpoch: 2 });
      await settle();
      expect(events).toEqual([]);
      replica.follow({
        ...assignment,
        isr: [other],
        leader: other,
        leaderEpoch: leaderEpoch(1),
        partitionEpoch: 3,
      });
      await settle();
      expect(events).toEqual([ErrorCode.NOT_LEADER_OR_FOLLOWER]);
    },
  );
});
