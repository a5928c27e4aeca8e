/**
 * A broker can keep local copies, called mirrors, of another cluster's topics. This module keeps the mirrors in line
 * with their source topics: it creates a mirror for each topic that is selected for mirroring, adds partitions to a
 * mirror when its source topic gains partitions, and replaces a mirror that must start again.
 */
import { messageOf } from '@odradek/ports/errors';
import { ErrorCode } from '@odradek/protocol';
import type { NewEpoch } from '../controller/controller.ts';
import type { TopicImage } from '../metadata/image.ts';
import type { BrokerServices } from '../services.ts';
import { decideAlignment, type Replacement } from './alignment.ts';
import type { Feeding } from './feeding.ts';
import type { Inheritance, MirrorSettings } from './inheritance.ts';
import { deletionFault } from './invariants.ts';
import type { SourceCluster, SourceTopic } from './mirror-source.ts';
import type { MirrorNotice } from './snapshot.ts';
import type { SourceTime } from './source-time.ts';
import { isUnused, removeIfUnused } from './unused-topic.ts';

const SETTLE_TIMEOUT_MS = 5_000;
const CONFLICT = 'a topic with this name exists here and is not a mirror';

const LOST_AT_SOURCE =
  'the source has lost records that this copy has, so the copy is kept and not updated. Delete the copy to copy the topic again, or promote the link by force';

export interface TopicAlignerOptions {
  readonly services: BrokerServices;
  readonly feeding: Feeding;
  readonly inheritance: Inheritance;
  readonly time: SourceTime;
  readonly keepsUnusedTopics: boolean;
  /** Whether a mirror that has records which its source has lost is kept, and no longer updated. */
  readonly keepsLostRecords: boolean;
  readonly onReplaced: (notice: MirrorNotice) => void;
  readonly onCreated: (topic: string) => void;
}

export interface AlignedTopics {
  /** Topics that cannot be mirrored, and the reasons. */
  readonly problems: ReadonlyMap<string, string>;
  /** Those of the `problems` that may be gone at the next check, such as a lost connection. */
  readonly temporary?: ReadonlySet<string>;
  /** Mirrors whose topic does not exist at the source. */
  readonly missing: readonly string[];
}

/** A mirror to create, and the topic that has its name now. */
interface Creation {
  readonly source: SourceTopic;
  readonly old?: TopicImage;
  readonly notice?: MirrorNotice;
}

export class TopicAligner {
  readonly #options: TopicAlignerOptions;
  /** The ids of the mirrors that had more partitions than their source at the last check. */
  #shrunk: ReadonlySet<string> = new Set();

  constructor(options: TopicAlignerOptions) {
    this.#options = options;
  }

  /** Whether a finding waits for its confirmation by the next check. */
  get hasSuspicion(): boolean {
    return this.#shrunk.size > 0;
  }

  /** Calls `onAligned` as soon as all topics are changed, before new leader epochs start. */
  async align(
    source: SourceCluster,
    isWanted: (topic: string) => boolean,
    onAligned: (topics: AlignedTopics) => void,
  ): Promise<void> {
    const { services, feeding, inheritance, time, keepsUnusedTopics } = this.#options;
    const { create, recreate, kept, drop, conflicts, missing } = decideAlignment(
      source,
      services.image,
      (topic) => isWanted(topic) && !feeding.broken.has(topic),
    );
    const problems = new Map(source.refused?.map(({ name, reason }) => [name, reason]));
    const epochs = feeding.update(source);
    this.#findLostPartitions(kept);
    const creations: Creation[] = create.map((it) => ({ source: it }));
    for (const it of recreate)
      creations.push({ ...it, notice: { kind: 'topicRecreated', topic: it.old.name } });
    for (const it of conflicts)
      if (!keepsUnusedTopics && isUnused(services, it.old)) creations.push(it);
      else problems.set(it.old.name, CONFLICT);
    const continued: Replacement[] = [];
    for (const it of kept) {
      const notice = feeding.restarts.due(it.old.name, it.old.topicId);
      if (notice === undefined) continued.push(it);
      else if (notice.kind === 'historyChanged' && this.#options.keepsLostRecords)
        problems.set(it.old.name, LOST_AT_SOURCE);
      else creations.push({ ...it, notice });
    }
    // If a different cluster has replaced the source, delete the mirrors of topics that the new source does not have.
    for (const topic of drop) await this.#delete(topic);
    if (await inheritance.update(continued.map(({ old }) => old))) await time.ask();
    const temporary = new Set<string>();
    await Promise.all(
      creations.map(async (creation) => {
        // The topic may have no leader yet. The next check tries again, and other topics are not affected.
        const problem = await this.#create(creation, source.clusterId).catch(messageOf);
        if (problem === undefined) return;
        problems.set(creation.source.name, problem);
        if (problem !== CONFLICT && !problem.includes('AUTHORIZATION_FAILED'))
          temporary.add(creation.source.name);
      }),
    );
    for (const { old, source: topic } of continued) {
      const count = topic.partitions.length;
      if (count <= old.partitions.length) continue;
      const grown = await services.controller.createPartitions(old.name, count, null, false);
      if (!grown.ok) problems.set(old.name, grown.message ?? `error code ${grown.errorCode}`);
    }
    onAligned({ problems, temporary, missing });
    const created = creations.map((it) => it.source).filter(({ name }) => !problems.has(name));
    await this.beginEpochs([...epochs, ...feeding.pendingEpochs, ...firstEpochsOf(created)]);
    for (const { name } of created) this.#options.onCreated(name);
  }

  async beginEpochs(epochs: readonly NewEpoch[]): Promise<void> {
    if (epochs.length === 0) return;
    const begun = await this.#options.services.controller.beginEpochs(epochs);
    if (!begun.ok) throw new Error(`new leader epochs cannot start: ${begun.message}`);
  }

  /**
   * A topic loses partitions only by a restore. But a broker of the source may learn of new partitions a moment after
   * the others, so two checks in a row must agree.
   */
  #findLostPartitions(kept: readonly Replacement[]): void {
    const shrunk = kept.filter(
      ({ old, source }) => source.partitions.length < old.partitions.length,
    );
    for (const { old, source } of shrunk)
      if (this.#shrunk.has(old.topicId))
        this.#options.feeding.restart(
          { topic: old.name, topicId: old.topicId, partition: source.partitions.length },
          'historyChanged',
        );
    this.#shrunk = new Set(shrunk.map(({ old }) => old.topicId));
  }

  /** Returns the reason when the mirror cannot be created. The old topic stays until the source has answered. */
  async #create(
    { source: topic, old, notice }: Creation,
    clusterId: string,
  ): Promise<string | undefined> {
    const { services, feeding, inheritance, onReplaced } = this.#options;
    const [{ config, inherited }]: [MirrorSettings, void] = await Promise.all([
      inheritance.settingsOf(topic.name),
      feeding.loadHighWatermarks(topic),
    ]);
    if (old?.mirrorOf !== undefined) await this.#delete(old);
    else if (old && !(await removeIfUnused(services, old, () => this.#delete(old))))
      return CONFLICT;
    if (notice !== undefined) onReplaced(notice);
    const created = await services.controller.createTopic(
      {
        name: topic.name,
        numPartitions: topic.partitions.length,
        replicationFactor: 1,
        assignments: [],
        configs: Object.entries(config).map(([name, value]) => ({ name, value })),
        mirrorOf: { clusterId, topicId: topic.topicId, inherited, isComplete: true },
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
    const { services, feeding } = this.#options;
    const fault = deletionFault(services, topic);
    if (fault !== undefined) throw feeding.violate(topic.name, fault);
    const deleted = await services.controller.deleteTopic(topic);
    if (!deleted.ok && deleted.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      throw new Error(`mirror "${topic.name}" cannot be deleted: ${deleted.message}`);
  }
}

/**
 * The first leader epochs of new mirrors. A topic starts in epoch 0 here, but its batches have the epochs of the
 * source.
 */
const firstEpochsOf = (topics: readonly SourceTopic[]): readonly NewEpoch[] =>
  topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ leaderEpoch }, partition) =>
      leaderEpoch > 0 ? [{ topic: name, partition, atLeast: leaderEpoch }] : [],
    ),
  );
