/** Reads the log files of replicas, and compares the replicas of different brokers byte for byte. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { until } from './until.ts';

/** The bytes of all segments of a replica, in order. While its broker has a journal, the last ones may be missing. */
export const replicaBytes = (folder: string, topic: string, partition: number): Buffer => {
  const directory = join(folder, `${topic}-${partition}`);
  // A replica has no folder until its first write.
  if (!existsSync(directory)) return Buffer.alloc(0);
  const segments = readdirSync(directory).filter((it) => it.endsWith('.log'));
  return Buffer.concat(segments.sort().map((it) => readFileSync(join(directory, it))));
};

/** Waits until the segments of partition 0 have so many bytes, and returns these. */
export const firstReplicaBytes = async (
  folder: string,
  topic: string,
  sizeBytes: number,
): Promise<Buffer> => {
  await until(() => replicaBytes(folder, topic, 0).length >= sizeBytes);
  return replicaBytes(folder, topic, 0).subarray(0, sizeBytes);
};

/**
 * Waits until the replicas have identical bytes. They must not be empty. No client may write to them during the
 * comparison.
 */
export const expectSameBytes = async (
  folders: readonly string[],
  topic: string,
  partitions: number,
): Promise<void> => {
  for (let partition = 0; partition < partitions; partition++) {
    const copies = (): readonly Buffer[] => folders.map((it) => replicaBytes(it, topic, partition));
    await until(() => copies().every((it) => it.equals(copies()[0]!)));
    expect(copies()[0]!.length).toBeGreaterThan(0);
  }
};

/** Expects that the replicas have the same bytes, up to the end of the shortest one. This one must not be empty. */
export const expectSamePrefix = (
  folders: readonly string[],
  topic: string,
  partition: number,
): void => {
  const copies = folders.map((it) => replicaBytes(it, topic, partition));
  const length = Math.min(...copies.map((it) => it.length));
  expect(length).toBeGreaterThan(0);
  for (const copy of copies)
    expect(copy.subarray(0, length).equals(copies[0]!.subarray(0, length))).toBe(true);
};
