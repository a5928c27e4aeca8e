/** Creates the app's topics and the servers' own, and brings existing ones in line with the app where that deletes nothing. */
import { Admin, BrokerError, type Cluster, type TopicSettings } from '@odradek/client';
import { configsOf, createAsAllowed } from '@odradek/client/internals';
import type { Logger } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol/core';
import type { App } from '../../app/rules.ts';
import { controlTopicOf } from '../../operator/apps.ts';
import { ACTOR_TOPICS } from '../../records/actors.ts';
import {
  batchBytesOf,
  commandFor,
  differencesOf,
  storedTopic,
  timeOf,
  type Difference,
  type StoredTopic,
} from '../../operator/stored-topic.ts';

const DAY_MS = 86_400_000;
/** A server that builds its store anew recognises a repeated write only while the write's record is in the log. */
const REPLACED_ROWS_MS = 7 * DAY_MS;
/** As the hosts of durable actors set it. Pages never write states, so replaced ones need not stay. */
const ACTOR_STATES = { 'segment.bytes': String(128 * 1024 * 1024) };
const CONTROL_MS = 5 * 60_000;

/** Waiting does not help: the operator has to change something. */
export class RoomsConfigError extends Error {
  override readonly name = 'RoomsConfigError';
}

export interface TopicFacts {
  readonly name: string;
  readonly id: string;
  readonly partitionCount: number;
  readonly hasRows: boolean;
  readonly tombstonesMs: number;
}

export { controlTopicOf };
/** Keeps read markers, and the number of partitions with which each topic has begun. */
export const stateTopicOf = (appName: string): string => `odradek.rooms.${appName}.state`;
/** Has no records. Each of its partitions stands for a share of the rooms. */
export const sharesTopicOf = (appName: string): string => `odradek.rooms.${appName}.shares`;

const BEING_MOVED =
  "`odradek move` has not finished copying the app to this cluster: start the servers here when that command has ended. If you have given up the move, delete the app's topics here";

interface Wanted extends TopicSettings {
  readonly name: string;
  readonly configs: Readonly<Record<string, string>>;
}

export interface TopicOptions {
  readonly app: App;
  readonly cluster: Cluster;
  readonly logger: Logger;
  readonly replicationFactor?: number | undefined;
}

/** Rejects with `RoomsConfigError`, or with an error after which the caller tries again. */
export async function createTopics(
  options: TopicOptions,
  hasPeers: boolean,
): Promise<readonly TopicFacts[]> {
  const { app, cluster, logger } = options;
  const batchBytes = batchBytesOf(app);
  const wanted: Wanted[] = [
    ...Array.from(app.topics.values(), ({ name, keep, partitions, hasSets }) => ({
      name,
      keep,
      partitions,
      configs: {
        // To add a field to a set again, or to remove it again, does no harm.
        ...(keep === 'latest' && !hasSets && { 'min.compaction.lag.ms': String(REPLACED_ROWS_MS) }),
        ...(batchBytes > 0 && { 'max.message.bytes': String(batchBytes) }),
      },
    })),
    { name: stateTopicOf(app.name), keep: 'latest', partitions: 1, configs: {} },
    controlTopic(app),
    ...(hasPeers ? [{ name: sharesTopicOf(app.name), keep: { ms: DAY_MS }, configs: {} }] : []),
  ];
  const admin = new Admin(cluster);
  const { topics } = await cluster.metadata({ topics: wanted.map(({ name }) => name) });
  const facts: TopicFacts[] = [];
  for (const declared of wanted) {
    const { name } = declared;
    const events = app.actors?.find((kind) => kind.topics.state.name === name)?.topics.events;
    // An actor has the same partition in both of its topics.
    const partitions = facts.find((each) => each.name === events?.name)?.partitionCount;
    let topic = events ? { ...declared, partitions, configs: ACTOR_STATES } : declared;
    if (name === sharesTopicOf(app.name))
      topic = { ...declared, partitions: Math.max(...facts.map((each) => each.partitionCount)) };
    const code = topics.find((each) => each.name === name)?.errorCode;
    try {
      const isNew = code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      if (isNew) await create(options, topic);
      const stored = await storedTopic(cluster, admin, name);
      if (name === stateTopicOf(app.name) && stored.isBeingMoved)
        throw new RoomsConfigError(BEING_MOVED);
      if (isNew && topic.keep === undefined) tellRetention(stored, logger);
      // The hosts of actors choose their partitions.
      if (app.topics.has(name) && !name.startsWith(ACTOR_TOPICS))
        tellPartitions(stored, topic.partitions, logger);
      const neededBytes = app.topics.has(name) ? batchBytes : 0;
      for (const difference of differencesOf(stored, topic.keep, neededBytes))
        await settle(admin, name, difference, logger);
      facts.push({ ...stored, hasRows: topic.keep === 'latest' });
    } catch (cause) {
      if (!(cause instanceof BrokerError) || cause.retriable || PASSING.has(cause.code))
        throw cause;
      throw new RoomsConfigError(`the topic ${name} cannot be used for rooms: ${cause.message}`, {
        cause,
      });
    }
  }
  return facts;
}

/** For a running server. Unlike the other topics, this one has nothing that an operator could want to restore first. */
export async function createControlTopic(options: TopicOptions): Promise<void> {
  try {
    await create(options, controlTopic(options.app));
  } catch (error) {
    if (!(error instanceof BrokerError && error.code === ErrorCode.TOPIC_ALREADY_EXISTS))
      throw error;
  }
}

const controlTopic = (app: App): Wanted => ({
  name: controlTopicOf(app.name),
  keep: { ms: CONTROL_MS },
  partitions: 1,
  configs: { 'segment.ms': String(CONTROL_MS) },
});

async function create(options: TopicOptions, topic: Wanted): Promise<void> {
  const { cluster, replicationFactor, logger } = options;
  const { name, partitions } = topic;
  const settings = await createAsAllowed(new Admin(cluster), {
    name,
    configs: { ...configsOf(topic), ...topic.configs },
    ...(partitions !== undefined && { partitions }),
    ...(replicationFactor !== undefined && { replicationFactor }),
  });
  if (settings.length > 0)
    logger.warn('the cluster forbids some settings, so a topic has its defaults for them', {
      topic: name,
      settings: settings.join(', '),
    });
}

/** Another server has been faster, or the cluster is still starting. */
const PASSING: ReadonlySet<number> = new Set([
  ErrorCode.TOPIC_ALREADY_EXISTS,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.INVALID_REPLICATION_FACTOR,
]);

function tellRetention({ name, keptMs }: StoredTopic, logger: Logger): void {
  if (keptMs < Infinity)
    logger.warn(
      `${name} has no \`keep\`, so it keeps records ${timeOf(keptMs)}: state keep: 'forever' or { ms } in topic()`,
      { topic: name },
    );
}

function tellPartitions(stored: StoredTopic, wanted: number | undefined, logger: Logger): void {
  const { name, partitionCount } = stored;
  if (wanted !== undefined && wanted !== partitionCount)
    logger.warn(
      `${name} keeps its ${partitionCount} partitions, although topic() says ${wanted}: rooms cannot change their partition. For another number, carry the rooms into a new data folder or cluster with \`odradek room export\` and \`import\``,
      { topic: name },
    );
}

async function settle(
  admin: Admin,
  topic: string,
  { kind, text, configs }: Difference,
  logger: Logger,
): Promise<void> {
  if (kind === 'impossible') throw new RoomsConfigError(`the topic ${topic} ${text}`);
  const fields = { topic, difference: text, command: commandFor(topic, configs) };
  if (kind === 'asked')
    return logger.warn(
      "a topic keeps more than the app's `keep`, until the command deletes that",
      fields,
    );
  try {
    await admin.alterConfig({ topic }, configs);
    logger.info('a topic was changed as the app describes it', { topic, difference: text });
  } catch (error) {
    if (!(error instanceof BrokerError) || error.retriable || PASSING.has(error.code)) throw error;
    logger.warn('a topic keeps less than the app describes, and this server may not change it', {
      ...fields,
      error,
    });
  }
}
