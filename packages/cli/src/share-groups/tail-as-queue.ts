/**
 * `odradek tail --group --queue`: joins a share group and reads the topic as a queue. Each record is acknowledged after
 * it has been printed, so the other members of the group never get it. Records that the command's filter hides are
 * acknowledged, too.
 */
import { Admin, Bus, topic as describeTopic } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import { describeIfExists } from '../commands/group/state.ts';
import type { Position } from '../arguments/positions.ts';
import { reportProgress } from '../commands/tail/context.ts';
import type { TailContext } from '../commands/tail/context.ts';
import { UsageError } from '../host/world.ts';

/** How often the end of the queue is checked. */
const CHECK_INTERVAL_MS = 200;
const START = 'share.auto.offset.reset';
const NO_EPOCH = -1;

export async function tailAsQueue(
  { world, cluster, topic, options, writer, signal, progress }: TailContext,
  until: Position | undefined,
): Promise<void> {
  const { group = '', partition } = options;
  if (partition !== undefined)
    throw new UsageError(
      '--partition cannot be combined with --queue, because the group assigns the partitions',
    );
  if (until !== undefined && !isLatest(until))
    throw new UsageError('--queue can stop only at latest');
  const from = options.isFromGiven ? queueFrom(options.from) : undefined;
  const atEnd = new AbortController();
  const queue = new Bus(cluster).queue(
    describeTopic(topic, { key: 'bytes', value: 'bytes', tombstones: true }),
    { group, signal: AbortSignal.any([signal, atEnd.signal]), ...(from && { from }) },
  );
  let failure: unknown;
  const checking =
    until !== undefined &&
    waitUntilFinished(cluster, { group, topic }, atEnd.signal)
      .catch((error: unknown) => {
        failure = error;
      })
      .then(() => atEnd.abort());
  try {
    for await (const message of queue) {
      await writer.write([{ ...message, leaderEpoch: NO_EPOCH }]);
      message.accept();
      reportProgress(world, progress, writer);
      if (writer.isFull) break;
    }
  } finally {
    atEnd.abort();
    await checking;
  }
  if (failure !== undefined) throw failure;
}

const isLatest = (position: Position): boolean => 'at' in position && position.at === 'latest';

/**
 * Converts --from to the group's setting share.auto.offset.reset. This setting applies only to partitions that the
 * group has not read yet.
 */
function queueFrom(from: Position): 'earliest' | 'latest' {
  if ('at' in from) return from.at;
  throw new UsageError(
    'with --queue, --from must be earliest or latest. It applies only if the group is new. To change where a group continues: odradek group reset',
  );
}

interface Queue {
  readonly group: string;
  readonly topic: string;
}

/** Resolves when every record of the topic is finished, by this member or by others, or at the signal. */
async function waitUntilFinished(
  cluster: Cluster,
  queue: Queue,
  signal: AbortSignal,
): Promise<void> {
  const admin = new Admin(cluster);
  do await new Promise((resolve) => setTimeout(resolve, CHECK_INTERVAL_MS));
  while (!signal.aborted && !(await isFinished(admin, queue)));
}

async function isFinished(admin: Admin, { group, topic }: Queue): Promise<boolean> {
  const members = (await describeIfExists(admin, group))?.members ?? [];
  const isJoined = members.some(({ assignment }) => assignment.some((it) => it.topic === topic));
  if (!isJoined) return false;
  const [starts, ends, lags, [reset]] = await Promise.all([
    admin.listOffsets(topic, 'earliest'),
    admin.listOffsets(topic, 'latest'),
    admin.groupLag(group),
    admin.describeConfig({ group }, [START]),
  ]);
  return ends.every(({ partition, offset: end }, at) => {
    const known = lags.find((it) => it.topic === topic && it.partition === partition);
    if (known !== undefined) return known.lag === 0;
    // The group has no offset until a record of the partition was finished.
    return reset?.value === 'latest' || starts[at]?.offset === end;
  });
}
