/**
 * `odradek tail --group` reads a topic as a member of a consumer group. It commits offsets only for records that it has
 * printed, or has skipped because they do not match the user's filter.
 */
import { Consumer } from '@odradek/client';
import { startingPointOf } from '../../arguments/positions.ts';
import type { Position } from '../../arguments/positions.ts';
import { reportProgress } from './context.ts';
import type { TailContext } from './context.ts';
import { UsageError } from '../../host/world.ts';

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
      // The command may end partway through the fetched records. The rest are not committed, so the next member that
      // reads these partitions gets them.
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
