/** Implements the commands `odradek group list`, `odradek group offsets` and `odradek group delete`. */
import { Admin } from '@odradek/client';
import type { GroupType, TopicPartition } from '@odradek/client';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { deleteEach } from '../delete-each.ts';
import type { DeleteOptions } from '../shared-options.ts';
import { describeIfExists, requireNoMembers } from './state.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { isChosen, parseChoices } from './partition-choice.ts';
import { deleteStartOffsets, writeStartOffsets } from '../../share-groups/offsets.ts';
import { writeJson, writeRows } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface ListOptions extends ClientOptions {
  readonly type?: readonly GroupType[];
  readonly state?: readonly string[];
}

export interface OffsetsOptions extends ClientOptions {
  readonly delete?: readonly string[];
}

export const list = (
  world: World,
  { json, type, state, ...connect }: ListOptions,
): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    const filter = { ...(type && { types: type }), ...(state && { states: state }) };
    await writeRows(world, await new Admin(cluster).listGroups(filter), {
      json,
      none:
        type === undefined && state === undefined
          ? 'no groups; odradek tail TOPIC --group NAME creates one'
          : 'no such groups',
      columns: {
        GROUP: ({ groupId }) => groupId,
        STATE: ({ state }) => state || '-',
        'PROTOCOL-TYPE': ({ protocolType }) => protocolType || '-',
        TYPE: ({ type }) => type || '-',
      },
    });
    return EXIT_OK;
  });

export const offsets = (
  world: World,
  group: string,
  { json, delete: deleted, ...connect }: OffsetsOptions,
): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    const admin = new Admin(cluster);
    if ((await describeIfExists(admin, group))?.type === 'share') {
      if (deleted !== undefined) return deleteStartOffsets(world, admin, group, deleted, json);
      await writeStartOffsets(world, group, await admin.listShareGroupOffsets(group), json);
      return EXIT_OK;
    }
    const committed = await admin.listGroupOffsets(group);
    if (deleted !== undefined) return deleteOffsets(world, admin, group, committed, deleted, json);
    const rows = committed.map((each) => ({ group, ...each }));
    await writeRows(world, rows, {
      json,
      none: `group ${group} has no committed offsets`,
      columns: {
        GROUP: (row) => row.group,
        TOPIC: ({ topic }) => topic,
        PARTITION: ({ partition }) => partition,
        'CURRENT-OFFSET': ({ offset }) => offset,
        'LEADER-EPOCH': ({ leaderEpoch }) => (leaderEpoch < 0 ? '-' : leaderEpoch),
        METADATA: ({ metadata }) => metadata || '-',
      },
    });
    return EXIT_OK;
  });

async function deleteOffsets(
  world: World,
  admin: Admin,
  group: string,
  committed: readonly TopicPartition[],
  what: readonly string[],
  json: boolean | undefined,
): Promise<number> {
  const choices = parseChoices(what);
  const chosen = committed.filter((each) => isChosen(choices, each));
  if (chosen.length === 0)
    throw new UsageError(`group ${group} has no committed offsets for ${what.join(', ')}`);
  await admin.deleteGroupOffsets(group, chosen);
  if (json)
    await writeJson(
      world,
      chosen.map(({ topic, partition }) => ({ group, topic, partition, deleted: true })),
    );
  else await printMessage(world, `deleted ${plural(chosen.length, 'offset')} of group ${group}`);
  return EXIT_OK;
}

export const remove = (
  world: World,
  names: readonly string[],
  options: DeleteOptions,
): Promise<number> =>
  deleteEach(world, names, options, {
    field: 'group',
    warn: async (group, cluster) => {
      requireNoMembers(await new Admin(cluster).describeGroup(group));
      return `this deletes group ${group} and its offsets`;
    },
    remove: (group, cluster) => new Admin(cluster).deleteGroup(group),
  });
