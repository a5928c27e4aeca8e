/**
 * `odradek group describe` prints the state, the members and the lag of groups. It uses the columns of
 * kafka-consumer-groups and kafka-share-groups, so that scripts written for those tools can read its output. However,
 * if a group does not use the classic protocol, `--state` adds a column for the group epoch, and `--members` adds one
 * for the member epoch.
 */
import { Admin } from '@odradek/client';
import type { Cluster, GroupDescription, GroupLag } from '@odradek/client';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { bareHost } from './state.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { printDeliveries } from '../../share-groups/deliveries.ts';
import { printGivenUp, printGivenUpSummary } from '../../share-groups/given-up.ts';
import { printQueueLag } from '../../share-groups/offsets.ts';
import { writeJson, writeRows, writeTable } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface DescribeOptions extends ClientOptions {
  readonly allGroups?: boolean;
  readonly members?: boolean;
  readonly state?: boolean;
  readonly deliveries?: boolean;
  readonly givenUp?: boolean;
}

const LAG_COLUMNS = [
  'GROUP',
  'TOPIC',
  'PARTITION',
  'CURRENT-OFFSET',
  'LOG-END-OFFSET',
  'LAG',
  'CONSUMER-ID',
  'HOST',
  'CLIENT-ID',
];

export function describe(
  world: World,
  groups: readonly string[],
  options: DescribeOptions,
): Promise<number> {
  const { allGroups = false } = options;
  if (allGroups === groups.length > 0)
    throw new UsageError('name one or more groups, or use --all-groups');
  return withCluster(world, options, async (cluster) => {
    const admin = new Admin(cluster);
    const names = allGroups ? (await admin.listGroups()).map(({ groupId }) => groupId) : groups;
    for (const [index, name] of names.entries()) {
      const group = await admin.describeGroup(name);
      if (index > 0 && !options.json) await world.stdout.write('\n');
      if (options.state) await printState(world, cluster, group, options);
      else if (options.deliveries) await printDeliveries(world, cluster, group, options.json);
      else if (options.givenUp) await printGivenUp(world, admin, group, options.json);
      else if (options.members) await printMembers(world, group, options);
      else await printLag(world, group, await admin.groupLag(name), options);
      const showsRecords =
        !options.state && (options.deliveries || !(options.givenUp || options.members));
      if (group.type === 'share' && showsRecords && !options.json)
        await printGivenUpSummary(world, name, await admin.listGivenUp(name));
    }
    return EXIT_OK;
  });
}

async function printLag(
  world: World,
  group: GroupDescription,
  lags: readonly GroupLag[],
  { json }: DescribeOptions,
): Promise<void> {
  const { groupId } = group;
  if (group.type === 'share') return printQueueLag(world, group, lags, json);
  const members = new Map(group.members.map((member) => [member.memberId, member]));
  if (json) {
    const partitions = lags.map(({ committedOffset, ...lag }) => ({
      ...lag,
      currentOffset: committedOffset < 0 ? null : committedOffset,
      lag: lag.lag ?? null,
      memberId: lag.memberId ?? null,
      clientId: members.get(lag.memberId ?? '')?.clientId ?? null,
      host: members.get(lag.memberId ?? '')?.clientHost ?? null,
    }));
    await writeJson(world, [{ group: groupId, type: group.type, state: group.state, partitions }]);
    return;
  }
  if (group.members.length === 0)
    await printMessage(world, `group ${groupId} has no members (${group.state})`);
  if (lags.length === 0) await printMessage(world, `group ${groupId} has no committed offsets`);
  else await writeTable(world, LAG_COLUMNS, lagRows(group, lags));
  const total = lags.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
  if (world.stderr.isTerminal && lags.length > 1)
    await printMessage(world, `${groupId} is ${plural(total, 'record')} behind`);
}

function lagRows(
  { groupId, members }: GroupDescription,
  lags: readonly GroupLag[],
): readonly (readonly (string | number)[])[] {
  const byId = new Map(members.map((member) => [member.memberId, member]));
  return lags.map(({ topic, partition, committedOffset, logEndOffset, lag, memberId }) => {
    const member = memberId === undefined ? undefined : byId.get(memberId);
    return [
      groupId,
      topic,
      partition,
      committedOffset < 0 ? '-' : committedOffset,
      logEndOffset,
      lag ?? '-',
      memberId ?? '-',
      member?.clientHost ?? '-',
      member?.clientId ?? '-',
    ];
  });
}

async function printMembers(
  world: World,
  { groupId, type, members }: GroupDescription,
  { json }: DescribeOptions,
): Promise<void> {
  const rows = members.map((member) => ({ group: groupId, ...member }));
  await writeRows(world, rows, {
    json,
    none: `group ${groupId} has no members`,
    columns: {
      GROUP: ({ group }) => group,
      'CONSUMER-ID': ({ memberId }) => memberId,
      HOST: ({ clientHost }) => clientHost,
      'CLIENT-ID': ({ clientId }) => clientId,
      '#PARTITIONS': ({ assignment }) => assignment.length,
      ...(type !== 'classic' && { 'MEMBER-EPOCH': ({ epoch }) => epoch ?? '-' }),
      ASSIGNMENT: ({ assignment }) =>
        assignment.map(({ topic, partition }) => `${topic}-${partition}`).join(' ') || '-',
    },
  });
}

async function printState(
  world: World,
  cluster: Cluster,
  { groupId, type, state, protocol, protocolType, coordinator, epoch, members }: GroupDescription,
  { json }: DescribeOptions,
): Promise<void> {
  if (json) {
    await writeJson(world, [
      {
        group: groupId,
        type,
        state,
        protocolType,
        assignor: protocol,
        coordinator,
        ...(epoch !== undefined && { epoch }),
        members: members.length,
      },
    ]);
    return;
  }
  await writeTable(
    world,
    [
      ...['GROUP', 'COORDINATOR (ID)', 'ASSIGNMENT-STRATEGY', 'STATE'],
      ...(epoch === undefined ? [] : ['GROUP-EPOCH']),
      '#MEMBERS',
    ],
    [
      [
        groupId,
        `${bareHost(cluster.addressOf(coordinator))} (${coordinator})`,
        protocol || '-',
        state,
        ...(epoch === undefined ? [] : [epoch]),
        members.length,
      ],
    ],
  );
}
