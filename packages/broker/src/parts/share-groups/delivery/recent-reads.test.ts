import { offset } from '@odradek/protocol';
import type { PartitionRead, PartitionReplica } from '@odradek/replication';
import { expect, it } from 'vitest';
import { RecentReads } from './recent-reads.ts';

const replicaWith = (logStartOffset: number): PartitionReplica =>
  ({ log: { logStartOffset: offset(logStartOffset) } }) as PartitionReplica;

const readOf = (sizeBytes: number): PartitionRead => ({ sizeBytes }) as PartitionRead;

it('recent reads serve their offsets until their place is needed', () => {
  const reads = new RecentReads(100);
  const [words, jobs] = [replicaWith(0), replicaWith(5)];
  const isolation = 'readUncommitted';
  const [first, second, third] = [readOf(60), readOf(40), readOf(50)];
  reads.keep(words, { fetchOffset: 0, nextOffset: 10, isolation, read: first });
  reads.keep(jobs, { fetchOffset: 0, nextOffset: 10, isolation, read: second });
  expect(reads.find(words, 9, isolation)).toBe(first);
  expect(reads.find(words, 10, isolation)).toBeUndefined();
  expect(reads.find(words, 9, 'readCommitted')).toBeUndefined();
  // The log has deleted the records below its start offset.
  expect([reads.find(jobs, 4, isolation), reads.find(jobs, 5, isolation)]).toEqual([
    undefined,
    second,
  ]);
  reads.keep(jobs, { fetchOffset: 10, nextOffset: 20, isolation, read: third });
  expect([reads.find(words, 0, isolation), reads.sizeBytes]).toEqual([undefined, 50]);
});
