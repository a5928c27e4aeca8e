/** Implements the subcommands `create`, `list`, `alter` and `delete` of `odradek topic`. */
import { Admin, BrokerError } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { deleteEach } from '../delete-each.ts';
import type { DeleteOptions } from '../shared-options.ts';
import { plural, printMessage, suggest } from '../../output/messages.ts';
import { writeJson, writeRows } from '../../output/table.ts';
import { waitForTopic } from './wait-for-topic.ts';
import { summaryOf } from './describe.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface CreateOptions extends ClientOptions {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly config?: Readonly<Record<string, string>>;
  readonly ifNotExists?: boolean;
}

export interface ListOptions extends ClientOptions {
  readonly internal?: boolean;
}

export interface AlterOptions extends ClientOptions {
  readonly partitions?: number;
  readonly config?: Readonly<Record<string, string>>;
  readonly unset?: readonly string[];
  readonly dryRun?: boolean;
}

export const create = (
  world: World,
  names: readonly string[],
  { partitions, replicationFactor, config, ifNotExists, json, ...connect }: CreateOptions,
): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    for (const name of names) {
      const isNew = await createOne(cluster, ifNotExists ?? false, {
        name,
        partitions,
        replicationFactor,
        configs: config,
      });
      if (json) await writeJson(world, [{ name, created: isNew }]);
      else await printMessage(world, isNew ? `created ${name}` : `${name} already exists`);
    }
    await suggest(world, `odradek produce ${names[0]}`, `odradek topic describe ${names[0]}`);
    return EXIT_OK;
  });

async function createOne(
  cluster: Cluster,
  ifNotExists: boolean,
  topic: Parameters<Admin['createTopic']>[0],
): Promise<boolean> {
  try {
    await new Admin(cluster).createTopic(topic);
    await waitForTopic(cluster, topic.name);
    return true;
  } catch (error) {
    if (
      ifNotExists &&
      error instanceof BrokerError &&
      error.code === ErrorCode.TOPIC_ALREADY_EXISTS
    )
      return false;
    throw error;
  }
}

export const list = (world: World, { json, internal, ...connect }: ListOptions): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    const topics = (await new Admin(cluster).listTopics())
      .map(summaryOf)
      .filter((topic) => internal || !topic.internal);
    await writeRows(world, topics, {
      json,
      none: 'no topics; odradek topic create NAME creates one',
      columns: {
        TOPIC: ({ name }) => name,
        PARTITIONS: ({ partitions }) => partitions,
        REPLICAS: ({ replicationFactor }) => replicationFactor,
      },
    });
    return EXIT_OK;
  });

export const alter = (
  world: World,
  name: string,
  { partitions, config = {}, unset = [], dryRun = false, json, ...connect }: AlterOptions,
): Promise<number> => {
  const both = unset.find((key) => key in config);
  if (both !== undefined) throw new UsageError(`${both} is both set and unset`);
  const changes = { ...config, ...Object.fromEntries(unset.map((key) => [key, null])) };
  const keys = Object.keys(changes);
  if (partitions === undefined && keys.length === 0)
    throw new UsageError('nothing to change: use --partitions, --config or --unset');
  return withCluster(world, connect, async (cluster) => {
    const admin = new Admin(cluster);
    const validateOnly = { validateOnly: dryRun };
    // Adds partitions before it changes the configuration, because adding partitions fails more often. If it fails,
    // nothing has changed.
    if (partitions !== undefined) await admin.createPartitions(name, partitions, validateOnly);
    if (keys.length > 0) await admin.alterConfig({ topic: name }, changes, validateOnly);
    if (json) await writeJson(world, [{ name, partitions, config: changes, dryRun }]);
    else {
      const done = [
        ...(partitions === undefined ? [] : [plural(partitions, 'partition')]),
        ...keys.map((key) => `${key}=${changes[key] ?? '(inherited)'}`),
      ].join(', ');
      await printMessage(
        world,
        dryRun ? `dry run: ${name} can be altered: ${done}` : `altered ${name}: ${done}`,
      );
    }
    return EXIT_OK;
  });
};

export const remove = (
  world: World,
  names: readonly string[],
  options: DeleteOptions,
): Promise<number> =>
  deleteEach(world, names, options, {
    field: 'name',
    warn: (name) => `this deletes topic ${name} and all its records`,
    remove: (name, cluster) => new Admin(cluster).deleteTopic(name),
  });
