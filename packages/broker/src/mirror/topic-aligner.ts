/**
 * A broker can keep local copies, called mirrors, of another cluster's topics. This module keeps the mirrors in line
 * with their source topics: it creates a mirror for each topic that is selected for mirroring, and adds partitions to a
 * mirror when its source topic gains partitions.
 */
import { ErrorCode } from '@odradek/protocol';
import type { NewEpoch } from '../controller/controller.ts';
import type { TopicImage } from '../metadata/image.ts';
import type { BrokerServices } from '../services.ts';
import { decideAlignment } from './alignment.ts';
import type { Feeding } from './feeding.ts';
import type { MirrorSource, SourceCluster, SourceTopic } from './mirror-source.ts';
import { windowOf, type TopicSelection } from './selection.ts';
import { mirrorConfig } from './topic-config.ts';
import { isUnused, removeIfUnused } from './unused-topic.ts';

const SETTLE_TIMEOUT_MS = 5_000;
const CONFLICT = 'a topic with this name exists here and is not a mirror';

export interface TopicAlignerOptions {
  readonly services: BrokerServices;
  readonly source: MirrorSource;
  readonly feeding: Feeding;
  readonly selection: () => TopicSelection;
  readonly keepsUnusedTopics: boolean | undefined;
  readonly copiesProducerSettings: boolean | undefined;
  readonly onRecreated: (topic: string) => void;
  readonly onCreated: (topic: string) => void;
}

export interface AlignedTopics {
  /** Topics that cannot be mirrored, and the reasons. */
  readonly problems: ReadonlyMap<string, string>;
  /** Mirrors whose topic does not exist at the source. */
  readonly missing: readonly string[];
}

export class TopicAligner {
  readonly #options: TopicAlignerOptions;

  constructor(options: TopicAlignerOptions) {
    this.#options = options;
  }

  /** Calls `onAligned` as soon as all topics are changed, before new leader epochs start. */
  async align(source: SourceCluster, onAligned: (topics: AlignedTopics) => void): Promise<void> {
    const { services, feeding, selection, keepsUnusedTopics, onRecreated } = this.#options;
    const { create, recreate, grow, drop, conflicts, missing } = decideAlignment(
      source,
      services.image,
      selection().isWanted,
    );
    const problems = new Map<string, string>();
    const unused = new Map<string, TopicImage>();
    for (const { old } of conflicts)
      if (keepsUnusedTopics !== true && isUnused(services, old)) unused.set(old.name, old);
      else problems.set(old.name, CONFLICT);
    const epochs = feeding.update(source);
    // If a different cluster has replaced the source, delete the mirrors of topics that the new source does not have.
    for (const topic of drop) await this.#delete(topic);
    for (const { old } of recreate) {
      await this.#delete(old);
      onRecreated(old.name);
    }
    const replaced = [...recreate, ...conflicts.filter(({ old }) => unused.has(old.name))];
    const created = [...create, ...replaced.map((it) => it.source)];
    await Promise.all(
      created.map(async (topic) => {
        const problem = await this.#create(topic, source.clusterId, unused.get(topic.name));
        if (problem !== undefined) problems.set(topic.name, problem);
      }),
    );
    for (const { name, partitions } of grow) {
      const grown = await services.controller.createPartitions(
        name,
        partitions.length,
        null,
        false,
      );
      if (!grown.ok) problems.set(name, grown.message ?? `error code ${grown.errorCode}`);
    }
    onAligned({ problems, missing });
    await this.beginEpochs([
      ...epochs,
      ...feeding.pendingEpochs,
      ...firstEpochsOf(created, problems),
    ]);
    for (const { name } of created) if (!problems.has(name)) this.#options.onCreated(name);
  }

  async beginEpochs(epochs: readonly NewEpoch[]): Promise<void> {
    if (epochs.length === 0) return;
    const begun = await this.#options.services.controller.beginEpochs(epochs);
    if (!begun.ok) throw new Error(`new leader epochs cannot start: ${begun.message}`);
  }

  /** Returns the reason when the mirror cannot be created. */
  async #create(
    topic: SourceTopic,
    clusterId: string,
    unused: TopicImage | undefined,
  ): Promise<string | undefined> {
    const { services, source, feeding, selection, copiesProducerSettings } = this.#options;
    let config: ReadonlyMap<string, string>;
    try {
      [config] = await Promise.all([
        source.topicConfig(topic.name),
        feeding.loadHighWatermarks(topic),
      ]);
    } catch (error) {
      // The topic may have no leader yet. The next check tries again, and other topics are not affected.
      return reasonOf(error);
    }
    if (unused && !(await removeIfUnused(services, unused, () => this.#delete(unused))))
      return CONFLICT;
    const created = await services.controller.createTopic(
      {
        name: topic.name,
        numPartitions: topic.partitions.length,
        replicationFactor: 1,
        assignments: [],
        configs: mirrorConfig(config, windowOf(selection(), topic.name), copiesProducerSettings),
        mirrorOf: { clusterId, topicId: topic.topicId },
      },
      false,
    );
    // Another request created the topic at the same time. The next check finds out whether it is a mirror.
    if (!created.ok && created.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return undefined;
    if (!created.ok) return created.message ?? `error code ${created.errorCode}`;
    await services.replicas.whenSettled(topic.name, SETTLE_TIMEOUT_MS);
    return undefined;
  }

  async #delete(topic: TopicImage): Promise<void> {
    const deleted = await this.#options.services.controller.deleteTopic(topic);
    if (!deleted.ok && deleted.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      throw new Error(`mirror "${topic.name}" cannot be deleted: ${deleted.message}`);
  }
}

export const reasonOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/**
 * The first leader epochs of new mirrors. A topic starts in epoch 0 here, but its batches have the epochs of the
 * source.
 */
const firstEpochsOf = (
  topics: readonly SourceTopic[],
  problems: ReadonlyMap<string, string>,
): readonly NewEpoch[] =>
  topics.flatMap(({ name, partitions }) =>
    problems.has(name)
      ? []
      : partitions.flatMap(({ leaderEpoch }, partition) =>
          leaderEpoch > 0 ? [{ topic: name, partition, atLeast: leaderEpoch }] : [],
        ),
  );
