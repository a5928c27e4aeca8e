/**
 * Computes the offsets that a group would have after an offset reset. The web console shows these offsets as a preview.
 */
import type { Admin, TopicPartition } from '@odradek/client';
import { keyOf, ledAmong } from './group-facts.ts';

export type ResetTarget =
  | 'earliest'
  | 'latest'
  | { readonly offset: number }
  | { readonly timestampMs: number };

export interface Move extends TopicPartition {
  /** Undefined if the group had no offset. */
  readonly from: number | undefined;
  readonly to: number;
}

export interface LogBounds {
  readonly start: number;
  readonly end: number;
  /** The first offset at the wanted time or later. -1 if all records are older. */
  readonly byTime?: number | undefined;
}

/** Returns an offset within the log. */
export const targetOffset = (
  target: ResetTarget,
  { start, end, byTime = -1 }: LogBounds,
): number => {
  if (target === 'earliest') return start;
  if (target === 'latest') return end;
  if ('timestampMs' in target) return byTime < 0 ? end : byTime;
  return Math.min(Math.max(target.offset, start), end);
};

export const planMoves = async (
  admin: Admin,
  partitions: readonly (TopicPartition & { readonly offset: number | undefined })[],
  target: ResetTarget,
): Promise<readonly Move[]> => {
  const led = await ledAmong(admin, partitions);
  const at = async (position: Parameters<Admin['listPartitionOffsets']>[1]) =>
    new Map(
      (await admin.listPartitionOffsets(led, position)).map((each) => [keyOf(each), each.offset]),
    );
  const isByTime = typeof target === 'object' && 'timestampMs' in target;
  const [starts, ends, times] = await Promise.all([
    at('earliest'),
    at('latest'),
    isByTime ? at(target) : undefined,
  ]);
  return led.map(({ topic, partition, offset }) => {
    const key = keyOf({ topic, partition });
    const to = targetOffset(target, {
      start: starts.get(key) ?? 0,
      end: ends.get(key) ?? 0,
      byTime: times?.get(key),
    });
    return { topic, partition, from: offset, to };
  });
};
