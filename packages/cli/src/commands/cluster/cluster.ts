/** `odradek cluster` prints the state of the cluster. Information that the brokers do not report is left out. */
import { Admin } from '@odradek/client';
import type { ClusterInfo, QuorumInfo } from '@odradek/client';
import {
  ANSWER_MS_MAX,
  brokerFacts,
  readStalls,
  readVersions,
  singleReplicas,
  troubledPartitions,
} from './facts.ts';
import type {
  BrokerFacts,
  Feature,
  SingleReplicas,
  StalledReplica,
  Stalls,
  TroubledPartition,
} from './facts.ts';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { plural } from '../../output/messages.ts';
import { styleFor } from '../../output/style.ts';
import { writeJson, writeTable } from '../../output/table.ts';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

interface ClusterState extends Stalls {
  readonly info: ClusterInfo;
  readonly brokers: readonly BrokerFacts[];
  readonly topics: number;
  readonly partitions: number;
  readonly features: readonly (Feature & { readonly missingOn: readonly number[] })[];
  readonly quorum: QuorumInfo | undefined;
  readonly troubled: readonly TroubledPartition[];
  readonly singleReplicas: SingleReplicas | undefined;
}

const TROUBLED_SHOWN_MAX = 50;

export const cluster = (world: World, { json, ...connect }: ClientOptions): Promise<number> =>
  withCluster(world, connect, async (client) => {
    const admin = new Admin(client);
    const [info, topics, quorum] = await Promise.all([
      admin.describeCluster(),
      admin.listTopics(),
      admin.describeQuorum(),
    ]);
    const [{ members, features }, stalls] = await Promise.all([
      readVersions(client, info, quorum?.leaderId),
      readStalls(client, info),
    ]);
    const state: ClusterState = {
      info,
      brokers: brokerFacts(info, topics, quorum, members),
      topics: topics.filter(({ isInternal }) => !isInternal).length,
      partitions: topics.reduce((total, topic) => total + topic.partitions.length, 0),
      features: features.map((feature) => ({
        ...feature,
        missingOn: members.filter((it) => it.lacks.includes(feature.name)).map((it) => it.nodeId),
      })),
      quorum,
      troubled: troubledPartitions(topics),
      ...stalls,
      singleReplicas: singleReplicas(topics, info.brokers.length),
    };
    if (json) await writeJson(world, [toJson(state)]);
    else await print(world, state);
    return EXIT_OK;
  });

/** Combines the brokers of DescribeCluster with what is computed about them. */
const toJson = ({ info, brokers, ...state }: ClusterState): object => ({
  clusterId: info.clusterId,
  controllerId: brokers.find(({ isController }) => isController)?.nodeId ?? info.controllerId,
  ...state,
  brokers: brokers.map((facts) => ({
    ...info.brokers.find(({ nodeId }) => nodeId === facts.nodeId),
    ...facts,
  })),
});

async function print(
  world: World,
  {
    info,
    brokers,
    topics,
    partitions,
    features,
    quorum,
    troubled,
    stalled,
    silent,
    singleReplicas: single,
  }: ClusterState,
): Promise<void> {
  const { bold, red, green } = styleFor(world, world.stdout);
  const { clusterId } = info;
  const controller = brokers.find(({ isController }) => isController)?.nodeId;
  const offline = brokers.filter(({ isAway }) => isAway).length;
  await world.stdout.write(
    `${bold(`cluster ${clusterId ?? 'without id'}`)}  ${plural(brokers.length, 'broker')}${offline > 0 ? ` (${offline} offline)` : ''}, ${plural(topics, 'topic')}, ${plural(partitions, 'partition')}, controller ${controller ?? 'unknown'}\n\n`,
  );
  await writeTable(
    world,
    ['ID', 'ADDRESS', 'RACK', 'ROLE', 'LEADS', 'REPLICAS', 'OUT-OF-SYNC', 'VERSION'],
    brokers.map(({ nodeId, address, rack, leads, replicas, outOfSync, version, ...role }) => [
      nodeId,
      address ?? '-',
      rack ?? '-',
      roleOf(role),
      leads,
      replicas,
      outOfSync,
      version ?? '-',
    ]),
  );
  if (quorum !== undefined) await printQuorum(world, quorum);
  if (features.length > 0) {
    await world.stdout.write('\n');
    await writeTable(
      world,
      ['FEATURE', 'SUPPORTED', 'FINALIZED', 'MISSING-ON'],
      features.map(({ name, supported: [min, max], finalized, missingOn }) => [
        name,
        `${min}-${max}`,
        finalized ?? '-',
        missingOn.join(',') || '-',
      ]),
    );
  }
  if (single !== undefined)
    await world.stdout.write(`\n${red(single.problem)}\nadd replicas with: ${single.command}\n`);
  if (stalled.length > 0) await printStalled(world, stalled);
  for (const nodeId of silent) {
    const problem = `broker ${nodeId} has not answered within ${ANSWER_MS_MAX / 1000} s`;
    await world.stdout.write(`\n${red(problem)}: the cluster may not have noticed that yet\n`);
  }
  // Partitions of a single broker cannot be under-replicated, but they can be without a leader.
  if (troubled.length === 0) {
    if (brokers.length > 1 && silent.length === 0 && stalled.length === 0)
      await world.stdout.write(`\n${green('all replicas are in sync')}\n`);
    return;
  }
  await world.stdout.write(
    `\n${red(`${plural(troubled.length, 'partition')} without a leader or under-replicated`)}\n`,
  );
  await writeTable(
    world,
    ['TOPIC', 'PARTITION', 'LEADER', 'REPLICAS', 'ISR'],
    troubled
      .slice(0, TROUBLED_SHOWN_MAX)
      .map(({ topic, partition, leader, replicas, isr }) => [
        topic,
        partition,
        leader < 0 ? 'none' : leader,
        replicas.join(','),
        isr.join(','),
      ]),
  );
  if (troubled.length > TROUBLED_SHOWN_MAX)
    await world.stdout.write(
      `... and ${troubled.length - TROUBLED_SHOWN_MAX} more (--json prints all)\n`,
    );
}

async function printStalled(world: World, stalled: readonly StalledReplica[]): Promise<void> {
  const { red } = styleFor(world, world.stdout);
  await world.stdout.write(`\n${red(`${plural(stalled.length, 'replica')} without progress`)}\n`);
  await writeTable(
    world,
    ['TOPIC', 'PARTITION', 'BROKER', 'REASON'],
    stalled
      .slice(0, TROUBLED_SHOWN_MAX)
      .map(({ topic, partition, nodeId, reason }) => [topic, partition, nodeId, reason]),
  );
  if (stalled.length > TROUBLED_SHOWN_MAX)
    await world.stdout.write(
      `... and ${stalled.length - TROUBLED_SHOWN_MAX} more (--json prints all)\n`,
    );
}

const roleOf = ({
  isAway,
  isController,
  isVoterOnly,
}: Pick<BrokerFacts, 'isAway' | 'isController' | 'isVoterOnly'>): string =>
  isAway ? 'offline' : isController ? 'controller' : isVoterOnly ? 'voter' : 'broker';

async function printQuorum(
  world: World,
  { leaderId, leaderEpoch, highWatermark, members }: QuorumInfo,
): Promise<void> {
  await world.stdout.write(
    `\nquorum: leader ${leaderId}, epoch ${leaderEpoch}, high watermark ${highWatermark}\n`,
  );
  await writeTable(
    world,
    ['NODE', 'ROLE', 'LOG-END-OFFSET', 'LAG'],
    members.map(({ nodeId, role, logEndOffset, lag }) => [nodeId, role, logEndOffset, lag]),
  );
}
