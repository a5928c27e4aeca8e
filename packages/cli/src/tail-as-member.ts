/**
 * `odradek tail --group` reads a topic as a member of a consumer group. The command commits the offsets of the records
 * that it has processed. A record counts as processed when the command has printed it, or has skipped it because it
 * does not match the user's filter. When the command ends, it may have fetched more records than it has processed. The
 * next member that reads the partitions gets the unprocessed records.
 */
import { Consumer } from '@odradek/client';
import { startingPointOf } from './positions.ts';
import type { Position } from './positions.ts';
import { reportProgress } from './tail-context.ts';
import type { TailContext } from './tail-context.ts';
import { UsageError } from './world.ts';

/** How long a poll waits before the end of the partitions is checked. */
const POLL_INTERVAL_MS = 200;

export async function tailAsMember(
  { world, cluster, topic, options, writer, signal, progress }: TailContext,
  until: Position | undefined,
): Promise<void> {
  if (options.partition !== undefined)
    throw new UsageError(
      '--partition cannot be combined with --group, because the group assigns the partitions',
    );
  if (until !== undefined && !('at' in until && until.at === 'latest'))
    throw new UsageError('--group can stop only at latest');
  const consumer = new Consumer(cluster, {
    group: options.group,
    from: memberFrom(options.from, options.isFromGiven, cluster.host.clock.wallTimeMs()),
  });
  try {
    await consumer.subscribe([topic]);
    while (!writer.isFull && !(until !== undefined && isAtEnd(consumer))) {
      const batch = await consumer.poll(signal, { waitMs: POLL_INTERVAL_MS });
      if (batch === undefined) continue;
      const { records } = batch;
      const looked = await writer.write(records);
      for (const record of records.slice(0, looked)) consumer.finished(record);
      reportProgress(world, progress, writer);
    }
  } finally {
    await consumer.close({ abandon: true });
  }
}

/** Checks only the partitions that are assigned to this member. */
const isAtEnd = (consumer: Consumer): boolean =>
  consumer.assignment.length > 0 && consumer.assignment.every((each) => consumer.lag(each) === 0);

/** The start position for partitions without a committed offset. */
function memberFrom(
  from: Position,
  isGiven: boolean,
  nowMs: number,
): 'earliest' | 'latest' | { readonly timestampMs: number } {
  if (!isGiven) return 'latest';
  const point = startingPointOf(from, nowMs);
  if ('at' in point) return point.at;
  if ('timestampMs' in point) return point;
  throw new UsageError(
    'with --group, --from must be earliest, latest or a time. It applies only without a committed offset. To change committed offsets: odradek group reset',
  );
}
