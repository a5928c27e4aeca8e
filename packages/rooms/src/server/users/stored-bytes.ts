/** Counts what a user has stored in all partitions, each on its owner. */
import type { App } from '../../app/rules.ts';
import { atAll, atPartition, type Calls, type InPartition } from '../peers/calls/api.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import type { Shares } from '../peers/shares/api.ts';

export interface Usage {
  readonly bytes: number;
  readonly items: number;
}

export interface UsageOptions {
  readonly app: App;
  readonly logs: RoomLogs;
  readonly shares?: Shares | undefined;
  readonly calls?: Calls | undefined;
}

interface OfUser {
  readonly userId: string;
}

const nameOf = ({ topic, partition }: InPartition): string => `${topic}/${partition}`;

export type UsageCounter = (userId: string) => Promise<Usage[]>;

/** `name` tells the counters of a server apart. */
export function usageCounter(
  options: UsageOptions,
  name: string,
  countIn: (partition: FollowedPartition, userId: string) => Promise<Usage>,
): UsageCounter {
  const { app, logs, shares } = options;
  const all = (): InPartition[] => [...app.topics.keys()].flatMap((it) => logs.allPartitionsOf(it));
  const count = (request: InPartition & OfUser): Promise<Usage> =>
    countIn(logs.logAt(request).partition, request.userId);
  const isOwn = ({ topic, partition }: InPartition): boolean =>
    shares?.ownerOfPartition(partition) === 'self' &&
    logs.at(topic, partition)?.partition.isCurrent === true;
  const countOne = atPartition(options, `${name} of partition`, count);
  const countOwn = atAll(options, name, ({ userId }: OfUser) =>
    Promise.all(
      all()
        .filter(isOwn)
        .map(async (it) => [nameOf(it), await count({ ...it, userId })] as const),
    ),
  );
  return async (userId) => {
    const known = new Map(shares && (await countOwn({ userId })).flat());
    // While the map changes, a partition may be in no answer.
    return Promise.all(all().map((it) => known.get(nameOf(it)) ?? countOne({ ...it, userId })));
  };
}
