/**
 * Prints and deletes the offsets of share groups, for `odradek group`. The offsets are printed as a table with the same
 * columns as the output of Kafka's tool kafka-share-groups.
 */
import type { Admin, GroupDescription, GroupLag, ShareGroupOffset } from '@odradek/client';
import { plural, printMessage } from '../output/messages.ts';
import { parseChoices } from '../commands/group/partition-choice.ts';
import type { Choices } from '../commands/group/partition-choice.ts';
import { writeJson, writeRows } from '../output/table.ts';
import { EXIT_OK, UsageError } from '../host/world.ts';
import type { World } from '../host/world.ts';

type StartOffset = Pick<ShareGroupOffset, 'topic' | 'partition' | 'startOffset' | 'lag'>;

/** Prints how far the queues were processed. The lag is the number of records that are not finished. */
export async function printQueueLag(
  world: World,
  { groupId, type, state, members }: GroupDescription,
  lags: readonly GroupLag[],
  json: boolean | undefined,
): Promise<void> {
  const offsets = lags.map(({ topic, partition, committedOffset, logEndOffset, lag }) => ({
    topic,
    partition,
    startOffset: committedOffset,
    logEndOffset,
    lag,
  }));
  if (json) {
    await writeJson(world, [{ group: groupId, type, state, partitions: offsets }]);
    return;
  }
  if (members.length === 0) await printMessage(world, `group ${groupId} has no members (${state})`);
  await writeStartOffsets(world, groupId, offsets, false);
}

export const writeStartOffsets = (
  world: World,
  group: string,
  offsets: readonly StartOffset[],
  json: boolean | undefined,
): Promise<void> =>
  writeRows(
    world,
    offsets.map((each) => ({ group, ...each })),
    {
      json,
      none: `group ${group} has no start offsets yet`,
      columns: {
        GROUP: (row) => row.group,
        TOPIC: ({ topic }) => topic,
        PARTITION: ({ partition }) => partition,
        'START-OFFSET': ({ startOffset }) => startOffset,
        LAG: ({ lag }) => lag ?? '-',
      },
    },
  );

/** Deletes the offsets of whole topics, because the protocol cannot delete those of single partitions. */
export async function deleteStartOffsets(
  world: World,
  admin: Admin,
  group: string,
  what: readonly string[],
  json: boolean | undefined,
): Promise<number> {
  const topics = wholeTopics(parseChoices(what));
  await admin.deleteShareGroupOffsets(group, topics);
  if (json)
    await writeJson(
      world,
      topics.map((topic) => ({ group, topic, deleted: true })),
    );
  else
    await printMessage(
      world,
      `deleted the offsets of ${plural(topics.length, 'topic')} of group ${group}`,
    );
  return EXIT_OK;
}

function wholeTopics(choices: Choices): readonly string[] {
  for (const [topic, partitions] of choices)
    if (partitions !== undefined)
      throw new UsageError(
        `the offsets of a share group can be deleted only for a whole topic: use --delete ${topic}`,
      );
  return [...choices.keys()];
}
