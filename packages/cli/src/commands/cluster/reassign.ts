/** `odradek cluster reassign`: starts, lists and cancels reassignments of partitions (KIP-455). */
import { Admin } from '@odradek/client';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { plural, printMessage, suggest } from '../../output/messages.ts';
import { planTo, planWithReplicas, planWithout } from './reassignment-plan.ts';
import type { Move } from './reassignment-plan.ts';
import { writeJson, writeTable } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface ReassignOptions extends ClientOptions {
  readonly topic?: string;
  readonly partition?: number;
  readonly to?: readonly number[];
  readonly replicas?: number;
  readonly removeBroker?: number;
  readonly list?: boolean;
  readonly cancel?: boolean;
  readonly dryRun?: boolean;
}

export async function reassign(world: World, options: ReassignOptions): Promise<number> {
  const { topic, partition, to, replicas, removeBroker, list, cancel } = options;
  const asked = [to && '--to', removeBroker !== undefined && '--remove-broker'].concat(
    replicas !== undefined && '--replicas',
    list && '--list',
    cancel && '--cancel',
  );
  const named = asked.filter((name) => typeof name === 'string');
  if (named.length !== 1)
    throw new UsageError(
      named.length === 0
        ? 'use one of --to, --replicas, --remove-broker, --list and --cancel'
        : `${named.join(' and ')}: use only one of them`,
    );
  if (to !== undefined && topic === undefined) throw new UsageError('--to needs --topic');
  if (partition !== undefined && topic === undefined)
    throw new UsageError('--partition needs --topic');
  if (partition !== undefined && (removeBroker ?? replicas) !== undefined)
    throw new UsageError('--partition works only with --to, --list and --cancel');
  return withCluster(world, options, (cluster) => {
    const admin = new Admin(cluster);
    if (list) return showMoves(world, admin, options);
    if (cancel) return cancelMoves(world, admin, options);
    return move(world, admin, options);
  });
}

async function move(world: World, admin: Admin, options: ReassignOptions): Promise<number> {
  const { dryRun, json } = options;
  const moves = await plan(admin, options);
  if (!dryRun && moves.length > 0) await admin.alterReassignments(moves);
  if (json)
    await writeJson(
      world,
      moves.map((each) => ({ ...each, dryRun: dryRun ?? false })),
    );
  else if (moves.length === 0) await printMessage(world, 'no partition needs to move');
  else {
    await writeTable(
      world,
      ['TOPIC', 'PARTITION', 'FROM', 'TO'],
      moves.map(({ topic: name, partition: index, from, replicas }) => [
        name,
        index,
        from.join(','),
        replicas.join(','),
      ]),
    );
    await printMessage(
      world,
      `${plural(moves.length, 'partition')} ${dryRun ? 'would be' : moves.length === 1 ? 'is being' : 'are being'} moved`,
    );
    if (!dryRun) await suggest(world, 'odradek cluster reassign --list');
  }
  return EXIT_OK;
}

async function plan(
  admin: Admin,
  { topic, partition, to, replicas, removeBroker }: ReassignOptions,
): Promise<readonly Move[]> {
  if (to !== undefined) return planTo(await admin.describeTopic(topic!), to, partition);
  const [topics, { brokers }] = await Promise.all([
    topic === undefined ? admin.listTopics() : admin.describeTopic(topic).then((it) => [it]),
    admin.describeCluster(),
  ]);
  const ids = brokers.map(({ nodeId }) => nodeId);
  return replicas === undefined
    ? planWithout(topics, removeBroker!, ids)
    : planWithReplicas(topics, replicas, ids);
}

const movesInProgress = async (admin: Admin, { topic, partition }: ReassignOptions) =>
  (await admin.listReassignments()).filter(
    (each) =>
      (topic === undefined || each.topic === topic) &&
      (partition === undefined || each.partition === partition),
  );

async function showMoves(world: World, admin: Admin, options: ReassignOptions): Promise<number> {
  const moves = await movesInProgress(admin, options);
  if (options.json) await writeJson(world, moves);
  else if (moves.length === 0) await printMessage(world, 'no moves in progress');
  else
    await writeTable(
      world,
      ['TOPIC', 'PARTITION', 'REPLICAS', 'ADDING', 'REMOVING'],
      moves.map(({ topic, partition, replicas, addingReplicas, removingReplicas }) => [
        topic,
        partition,
        replicas.join(','),
        addingReplicas.join(',') || '-',
        removingReplicas.join(',') || '-',
      ]),
    );
  return EXIT_OK;
}

async function cancelMoves(world: World, admin: Admin, options: ReassignOptions): Promise<number> {
  const moves = await movesInProgress(admin, options);
  if (moves.length > 0)
    await admin.alterReassignments(
      moves.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
    );
  if (options.json) await writeJson(world, moves);
  else
    await printMessage(
      world,
      moves.length === 0
        ? 'no moves in progress'
        : `cancelled the move of ${plural(moves.length, 'partition')}`,
    );
  return EXIT_OK;
}
