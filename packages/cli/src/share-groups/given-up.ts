/** Shows what a share group has given up, for `odradek group describe`. */
import type { Admin, GivenUp, GivenUpReason, GroupDescription } from '@odradek/client';
import { plural, printMessage } from '../output/messages.ts';
import { writeJson, writeRows } from '../output/table.ts';
import { UsageError } from '../host/world.ts';
import type { World } from '../host/world.ts';

const REASONS: Readonly<Record<GivenUpReason, string>> = {
  deliveryLimit: 'delivery-limit',
  rejected: 'rejected',
  deleted: 'deleted',
};

/** Implements `--given-up`. */
export async function printGivenUp(
  world: World,
  admin: Admin,
  { groupId: group, type }: GroupDescription,
  json: boolean | undefined,
): Promise<void> {
  if (type !== 'share')
    throw new UsageError(`group ${group} is no share group: --given-up is for queues`);
  const givenUp = await admin.listGivenUp(group);
  if (json) return writeJson(world, [{ group, ...givenUp }]);
  await writeRows(world, givenUp.latest, {
    json,
    none: givenUp.isCounted
      ? `group ${group} has given up no record`
      : 'this cluster does not count the records that a group gives up',
    columns: {
      GROUP: () => group,
      TOPIC: ({ topic }) => topic,
      PARTITION: ({ partition }) => partition,
      'FIRST-OFFSET': ({ firstOffset }) => firstOffset,
      'LAST-OFFSET': ({ lastOffset }) => lastOffset,
      REASON: ({ reason }) => REASONS[reason],
      DELIVERIES: ({ deliveryCount }) => deliveryCount,
      TIME: ({ timestampMs }) =>
        timestampMs === undefined ? '-' : new Date(timestampMs).toISOString(),
    },
  });
  await printGivenUpSummary(world, group, givenUp, '');
}

/** Prints nothing if all is well. The summary goes to stderr, so the columns of the tables stay those of Kafka's tools. */
export async function printGivenUpSummary(
  world: World,
  group: string,
  { partitions, deadLetterTopic, deadLetterProblem }: GivenUp,
  advice = `. To list them: odradek group describe ${group} --given-up`,
): Promise<void> {
  const sum = (name: GivenUpReason | 'waiting'): number =>
    partitions.reduce((all, it) => all + it[name], 0);
  const total = sum('deliveryLimit') + sum('rejected') + sum('deleted');
  if (total > 0)
    await printMessage(
      world,
      `group ${group} has given up ${plural(total, 'record')}: ${sum('deliveryLimit')} at the delivery limit, ${sum('rejected')} rejected, ${sum('deleted')} deleted unprocessed${advice}`,
    );
  if (sum('waiting') > 0)
    await printMessage(
      world,
      `not yet in the dead-letter topic ${deadLetterTopic ?? ''}: ${plural(sum('waiting'), 'record')}`,
    );
  if (deadLetterProblem !== undefined)
    await printMessage(
      world,
      `the dead-letter topic ${deadLetterTopic} cannot be used: ${deadLetterProblem}`,
    );
}
