/** Tests how the members of a share group read one partition from the partition's leader. */
import {
  MemoryPersister,
  SharePartition,
  SharePartitionActors,
} from '@odradek/coordinator/share-groups';
import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode, type Uuid } from '@odradek/protocol';
import {
  unavailableRead,
  type PartitionRead,
  type PartitionReplica,
  type ReadRequest,
} from '@odradek/replication';
import { describe, expect, it } from 'vitest';
import { batchOf, valuesIn } from '../../../testing/records.ts';
import { settle } from '../../../testing/turns.ts';
import { RecentReads } from './recent-reads.ts';
import { ServedPartition, type TakeRequest } from './served-partition.ts';

type Read = (request: ReadRequest) => Promise<PartitionRead>;

/** A partition with two records. The test controls its reads and its leader epoch. */
const serve = async (
  read: Read,
  assignment = { leaderEpoch: 0 },
  watchers: (() => void)[] = [],
): Promise<ServedPartition> => {
  const clock = new ManualClock();
  const log = { logStartOffset: 0, logEndOffset: 2, highWatermark: 2 };
  const replica = {
    log,
    assignment,
    leaderError: () => ErrorCode.NONE,
    watch: (watcher: () => void) => void watchers.push(watcher),
    unwatch() {},
    read,
  } as unknown as PartitionReplica;
  const served = new ServedPartition({
    replica,
    clock,
    recentReads: new RecentReads(),
    createShare: (onChanged) =>
      new SharePartition({
        key: { groupId: 'group', topicId: '1'.repeat(32) as Uuid, partition: 0 },
        leaderEpoch: 0,
        clock,
        persister: new MemoryPersister(),
        deadLetters: { isSet: () => false, write: async () => 0 },
        actors: new SharePartitionActors(clock),
        settings: () => ({
          lockDurationMs: 1000,
          deliveriesMax: 5,
          undecidedMax: 100,
          isRenewEnabled: true,
        }),
        log: () => log,
        initialOffset: async () => 0,
        onChanged,
      }),
    onEnded() {},
  });
  await settle();
  return served;
};

const records = batchOf(['a', 'b']);
const found: PartitionRead = {
  ...unavailableRead(ErrorCode.NONE),
  records: [records],
  sizeBytes: records.length,
};
const request = (memberId: string, maxRecords = 1): TakeRequest => ({
  memberId,
  maxRecords,
  isExact: true,
  batchSize: 10,
  maxBytes: 1000,
  atLeastOneBatch: true,
  isolation: 'readUncommitted',
});

describe('a served partition', () => {
  it.each([
    ['returns an error', async () => unavailableRead(ErrorCode.KAFKA_STORAGE_ERROR)],
    ['rejects', () => Promise.reject(new Error('no disk'))],
  ] as const)('reads again after a read that %s', async (_, fail) => {
    const reads: Read[] = [fail, async () => found];
    const served = await serve((it) => reads.shift()!(it));
    const { errorCode, count } = await served.take(request('ann'));
    expect([errorCode, count]).toEqual([ErrorCode.KAFKA_STORAGE_ERROR, 0]);
    const taken = await served.take(request('ann', 2));
    expect([taken.errorCode, taken.records.flatMap(valuesIn)]).toEqual([
      ErrorCode.NONE,
      ['a', 'b'],
    ]);
  });

  it('uses one read from disk for several members', async () => {
    let reads = 0;
    const buffer = records.slice();
    const served = await serve(async () => {
      reads += 1;
      return { ...found, records: [buffer] };
    });
    const offsets: number[] = [];
    for (const member of ['ann', 'bob']) {
      const taken = await served.take(request(member));
      offsets.push(...taken.acquired.map((it) => it.firstOffset));
      expect(taken.records.flatMap(valuesIn)).toEqual(['a', 'b']);
      // After the first response was sent, other reads use the buffer.
      buffer.fill(0);
    }
    expect([offsets, reads]).toEqual([[0, 1], 1]);
  });

  it('ends when a new leader epoch begins, and tells the members that wait', async () => {
    const assignment = { leaderEpoch: 0 };
    const watchers: (() => void)[] = [];
    const served = await serve(async () => unavailableRead(ErrorCode.NONE), assignment, watchers);
    const woken: ErrorCode[] = [];
    served.wait({
      minBytes: 1,
      wake(partition) {
        woken.push(partition.errorCode);
        return 'answered';
      },
    });
    assignment.leaderEpoch = 1;
    for (const watcher of watchers) watcher();
    expect(woken).toEqual([ErrorCode.NOT_LEADER_OR_FOLLOWER]);
    expect([served.hasEnded, served.share.phase]).toEqual([true, 'fenced']);
  });
});
