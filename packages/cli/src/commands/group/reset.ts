/**
 * `odradek group reset` changes the offsets from which a group continues to read, as kafka-consumer-groups
 * --reset-offsets and kafka-share-groups --reset-offsets do. Without --execute, the command only prints the new
 * offsets. The group must have no members. New offsets are clamped to the log's start and end offsets.
 */
import { Admin } from '@odradek/client';
import type {
  GroupDescription,
  PartitionOffset,
  StartingPoint,
  TopicPartition,
} from '@odradek/client';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { describeIfExists, requireNoMembers } from './state.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { parseChoices } from './partition-choice.ts';
import type { Choices } from './partition-choice.ts';
import { startingPointOf } from '../../arguments/positions.ts';
import type { Position } from '../../arguments/positions.ts';
import { writeJson, writeTable } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface ResetOptions extends ClientOptions {
  readonly to?: Position;
  readonly shiftBy?: number;
  readonly topic?: readonly string[];
  readonly allTopics?: boolean;
  readonly execute?: boolean;
  readonly dryRun?: boolean;
  /** A group that does not exist yet becomes a share group. */
  readonly queue?: boolean;
}

export interface Move extends TopicPartition {
  /** Undefined if the group has no committed offset for the partition. */
  readonly currentOffset: number | undefined;
  readonly newOffset: number;
}

/** A position, or a number of records relative to the committed offset. */
export type Target = StartingPoint | { readonly shiftBy: number };

export function reset(world: World, group: string, options: ResetOptions): Promise<number> {
  const { to, shiftBy, topic = [], allTopics = false, execute = false, queue = false } = options;
  if ((to === undefined) === (shiftBy === undefined))
    throw new UsageError('use either --to or --shift-by');
  if (allTopics === topic.length > 0)
    throw new UsageError('use either --topic, which is repeatable, or --all-topics');
  if (execute && options.dryRun) throw new UsageError('use either --execute or --dry-run');
  const choices = parseChoices(topic);
  return withCluster(world, options, async (cluster) => {
    const admin = new Admin(cluster);
    const existing = await describeIfExists(admin, group);
    if (existing !== undefined) requireNoMembers(existing);
    const isShare = existing === undefined ? queue : existing.type === 'share';
    if (queue && !isShare) throw new UsageError(`group ${group} is no share group: omit --queue`);
    const committed = existing === undefined ? [] : await currentOffsets(admin, existing);
    const target: Target =
      to === undefined
        ? { shiftBy: shiftBy! }
        : startingPointOf(to, cluster.host.clock.wallTimeMs());
    const wanted = allTopics ? committed : await chosenPartitions(admin, choices);
    if (wanted.length === 0) throw new UsageError(`group ${group} has no offsets: use --topic`);
    const moves = await planMoves(admin, wanted, committed, target);
    if (execute) {
      const offsets = moves.map(({ topic: name, partition, newOffset }) => ({
        topic: name,
        partition,
        offset: newOffset,
      }));
      await (isShare
        ? admin.setShareGroupOffsets(group, offsets)
        : admin.setGroupOffsets(group, offsets));
    }
    await printMoves(world, group, moves, execute, options.json ?? false);
    return EXIT_OK;
  });
}

/** A share group has no committed offsets. It continues at its start offsets. */
const currentOffsets = async (
  admin: Admin,
  { groupId, type }: GroupDescription,
): Promise<readonly PartitionOffset[]> =>
  type === 'share'
    ? (await admin.listShareGroupOffsets(groupId)).map(({ startOffset, ...each }) => ({
        ...each,
        offset: startOffset,
      }))
    : admin.listGroupOffsets(groupId);

async function chosenPartitions(
  admin: Admin,
  choices: Choices,
): Promise<readonly TopicPartition[]> {
  const found: TopicPartition[] = [];
  for (const [topic, some] of choices) {
    const { partitions } = await admin.describeTopic(topic);
    const known = partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
    const missing = [...(some ?? [])].find((partition) => !known.includes(partition));
    if (missing !== undefined)
      throw new UsageError(
        `${topic} has no partition ${missing}. It has the partitions 0 to ${known.length - 1}`,
      );
    for (const partition of known)
      if (some?.has(partition) ?? true) found.push({ topic, partition });
  }
  return found;
}

async function planMoves(
  admin: Admin,
  wanted: readonly TopicPartition[],
  committed: readonly PartitionOffset[],
  target: Target,
): Promise<readonly Move[]> {
  const moves: Move[] = [];
  for (const topic of new Set(wanted.map((each) => each.topic))) {
    const partitions = wanted.filter((each) => each.topic === topic).map((each) => each.partition);
    const at = async (place: Parameters<Admin['listOffsets']>[1]) =>
      new Map(
        (await admin.listOffsets(topic, place, partitions)).map((each) => [
          each.partition,
          each.offset,
        ]),
      );
    const [starts, ends] = await Promise.all([at('earliest'), at('latest')]);
    const byTime = 'timestampMs' in target ? await at(target) : undefined;
    for (const partition of partitions) {
      const currentOffset = committed.find(
        (each) => each.topic === topic && each.partition === partition,
      )?.offset;
      const start = starts.get(partition) ?? 0;
      const end = ends.get(partition) ?? 0;
      const offset = targetOffset(target, {
        currentOffset,
        start,
        end,
        found: byTime?.get(partition),
      });
      if (offset === undefined)
        throw new UsageError(
          `--shift-by needs a committed offset, and ${topic}-${partition} has none: use --to`,
        );
      moves.push({ topic, partition, currentOffset, newOffset: clamp(offset, start, end) });
    }
  }
  return moves;
}

/** Undefined if `shiftBy` is set and the group has no committed offset. */
export function targetOffset(
  target: Target,
  {
    currentOffset,
    start,
    end,
    found,
  }: {
    readonly currentOffset: number | undefined;
    readonly start: number;
    readonly end: number;
    /** The first offset for the wanted timestamp. -1 or undefined if all records are older. */
    readonly found?: number | undefined;
  },
): number | undefined {
  if ('shiftBy' in target)
    return currentOffset === undefined ? undefined : currentOffset + target.shiftBy;
  if ('at' in target) return target.at === 'earliest' ? start : end;
  if ('timestampMs' in target) return found === undefined || found < 0 ? end : found;
  return target.offset < 0 ? end + target.offset : target.offset;
}

const clamp = (offset: number, start: number, end: number): number =>
  Math.min(Math.max(offset, start), end);

async function printMoves(
  world: World,
  group: string,
  moves: readonly Move[],
  isDone: boolean,
  json: boolean,
): Promise<void> {
  if (json) {
    await writeJson(
      world,
      moves.map(({ currentOffset = null, ...move }) => ({
        group,
        ...move,
        currentOffset,
        executed: isDone,
      })),
    );
    return;
  }
  await writeTable(
    world,
    ['GROUP', 'TOPIC', 'PARTITION', 'CURRENT-OFFSET', 'NEW-OFFSET'],
    moves.map(({ topic, partition, currentOffset, newOffset }) => [
      group,
      topic,
      partition,
      currentOffset ?? '-',
      newOffset,
    ]),
  );
  await printMessage(
    world,
    isDone
      ? `reset ${plural(moves.length, 'offset')} of group ${group}`
      : 'no offset was changed; --execute commits the new offsets',
  );
}
