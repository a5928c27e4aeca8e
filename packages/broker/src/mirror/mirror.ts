/**
 * Maintains mirrors: read-only copies of topics from another cluster, called the source. A mirror has the same name,
 * batches and offsets as the original topic. Clients read it like any other topic, even while the source is
 * unreachable.
 *
 * This example mirrors every topic whose name is accepted by the function `isWanted`:
 *
 *   const mirror = broker.attach((services) => new Mirror({ services, source, topics: null, isWanted }));
 */
import { backoffMs, sharingStates, type Backoff } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { createActor, fromPromise, type ActorRefFrom } from 'xstate';
import type { BrokerPlugin } from '../broker.ts';
import type { BrokerServices } from '../services.ts';
import { otherCluster } from './alignment.ts';
import { Feeding, type TruncatedMirror } from './feeding.ts';
import { Inheritance } from './inheritance.ts';
import { mirrorMachine, type MirrorEvent } from './mirror.machine.ts';
import type { MirrorSource, SourceCluster } from './mirror-source.ts';
import { windowOf, type TopicSelection } from './selection.ts';
import type { MirrorNotice, MirrorSnapshot, MirroredTopic } from './snapshot.ts';
import { SourceTime } from './source-time.ts';
import { TopicAligner, type AlignedTopics } from './topic-aligner.ts';
import { topicStates } from './topic-states.ts';

export interface MirrorOptions extends TopicSelection {
  readonly services: BrokerServices;
  readonly source: MirrorSource;
  /** By default a mirror replaces an ordinary topic of its name that never had a record. */
  readonly keepsUnusedTopics?: boolean;
  /**
   * Whether the mirrors are standbys, to which clients will write later. A standby also gets the source's settings for
   * producers and for retention, and is cleaned like an ordinary topic. It may hold the last copy of records that a
   * restored source has lost, so it is never replaced for that reason.
   */
  readonly copiesProducerSettings?: boolean;
  /** Called when clients can read a new mirror. */
  readonly onCreated?: ((topic: string) => void) | undefined;
}

/** Interval between checks of the source for new topics and partitions. */
const REFRESH_MS = 5_000;
/** The interval between these checks while the source does not have all requested topics. */
const AWAITED_REFRESH_MS = 1_000;
/**
 * The interval between these checks after `announce`, and their number. A broker of the source may learn of a new topic
 * a moment after the others.
 */
const ANNOUNCED_REFRESH_MS = 50;
const ANNOUNCED_CHECKS_MAX = 10;
const AWAY_BACKOFF: Backoff = { firstMs: 250, maxMs: 15_000, jitter: 0.5 };
const NOTICES_MAX = 20;
const LOGIN_ERROR = 'AuthenticationFailed';

type MirrorStatus = Omit<MirrorSnapshot, 'topics' | 'notices'>;

/**
 * Copies records and also repeats other changes of a topic in the source: a truncation after an unclean election, a new
 * log start offset, new partitions and new settings. A mirror whose records differ from those of the source is deleted
 * and copied again (admission.ts).
 *
 * If the source deletes the topic, the mirror is kept and no longer updated. If the cluster id of the source changes,
 * copying stops. Then a call of `acceptCluster` allows the topics of the new cluster to replace the mirrors.
 */
export class Mirror implements BrokerPlugin {
  readonly #options: MirrorOptions;
  readonly #feeding: Feeding;
  readonly #aligner: TopicAligner;
  readonly #inheritance: Inheritance;
  readonly #actor: ActorRefFrom<typeof mirrorMachine>;
  readonly #listeners = new Set<() => void>();
  readonly #notices: MirrorNotice[] = [];
  /** Topics that the source should have, and how many more times to check soon. */
  readonly #announced = new Map<string, number>();
  #removeFeed: () => void;
  #selection: TopicSelection;
  /** The selection for which `#source` was requested, and the one to which `#aligned` applies. */
  #checkedSelection: TopicSelection | undefined;
  #alignedSelection: TopicSelection | undefined;
  #isStopped = false;
  #aligned: AlignedTopics = { problems: new Map(), missing: [] };
  #source: SourceCluster | undefined;
  #failures = 0;
  #failure: unknown;
  /** A fetcher has asked for a check since the last one began. */
  #isOutdated = false;
  #awaySinceMs: number | undefined;
  /** The cluster id of existing mirrors, if it is not that of the source. */
  #otherClusterId: string | undefined;

  constructor(options: MirrorOptions) {
    this.#options = options;
    this.#selection = options;
    const { services, source, copiesProducerSettings: isStandby = false } = options;
    const { clock } = services;
    const time = new SourceTime(source, clock);
    this.#feeding = new Feeding({
      services,
      source,
      time,
      isStandby,
      selection: () => this.#selection,
      beginEpochs: (epochs) => this.#aligner.beginEpochs(epochs),
      onOutdated: () => {
        this.#isOutdated = true;
        this.#send({ type: 'metadata.outdated' });
      },
      onTruncated: (truncated) => this.#noteTruncation(truncated),
      onProgress: () => this.#changed(),
    });
    this.#inheritance = new Inheritance({
      services,
      source,
      isStandby,
      windowOf: (topic) => windowOf(this.#selection, topic),
      onChanged: (topic) => this.#feeding.verifyAgain(topic),
    });
    this.#aligner = new TopicAligner({
      services,
      feeding: this.#feeding,
      inheritance: this.#inheritance,
      time,
      keepsUnusedTopics: options.keepsUnusedTopics ?? false,
      keepsLostRecords: options.copiesProducerSettings ?? false,
      onReplaced: (notice) => this.#note(notice),
      onCreated: (topic) => options.onCreated?.(topic),
    });
    this.#actor = createActor(this.#machine(), { clock });
    this.#removeFeed = this.#feed();
    this.#actor.start();
  }

  /** Replaces the selection. Topics that are no longer selected are no longer fetched, and keep their records. */
  select({ topics, names, isWanted, windowMs }: TopicSelection): void {
    if (this.#isStopped) return;
    this.#selection = { topics, names, isWanted, windowMs };
    this.#feeding.release();
    this.#removeFeed = this.#feed();
    this.#send({ type: 'selection.changed' });
    this.#changed();
  }

  #feed(): () => void {
    const { replicas } = this.#options.services;
    return replicas.feedMirrors(this.#feeding, (topic) => this.#feeding.feeds(topic));
  }

  getSnapshot(): MirrorSnapshot {
    const status = this.#status();
    return { ...status, topics: this.#topics(status), notices: [...this.#notices] };
  }

  #status(): MirrorStatus {
    const { value } = this.#actor.getSnapshot();
    if (value === 'full') return { state: 'full' };
    if (value === 'refused')
      return {
        state: 'refused',
        reason: `OtherCluster: the server is cluster ${this.#source?.clusterId}, but the mirrors here belong to cluster ${this.#otherClusterId}`,
      };
    // The state machine leaves its state `away` for each new attempt.
    const failure =
      this.#awaySinceMs === undefined
        ? this.#feeding.failure
        : { error: this.#failure, sinceMs: this.#awaySinceMs };
    if (failure === undefined)
      return { state: this.#source === undefined ? 'connecting' : 'following' };
    const { error, sinceMs } = failure;
    return error instanceof Error && error.name === LOGIN_ERROR
      ? { state: 'refused', reason: `${LOGIN_ERROR}: ${error.message}` }
      : { state: 'away', awaySinceMs: sinceMs, reason: messageOf(error) };
  }

  /** The listener runs after every response of the source, so do not call `getSnapshot` each time. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Call this when the source has a new topic. If the topic is wanted, it is mirrored at once. */
  announce(topic: string): void {
    if (!this.#selection.isWanted(topic)) return;
    this.#announced.set(topic, ANNOUNCED_CHECKS_MAX);
    this.#send({ type: 'topic.announced' });
  }

  /** Whether the mirror of a topic is known to continue the log of the source. */
  isVerified(topic: string): boolean {
    return this.#feeding.lagOf(topic) !== undefined;
  }

  /** Call this when the host reports that the network is back. */
  reachable(): void {
    this.#send({ type: 'source.reachable' });
  }

  /** Without room the mirrors pause. Their records can be copied later, but other data exists only here. */
  setRoom(hasRoom: boolean): void {
    this.#send({ type: hasRoom ? 'space.freed' : 'space.exhausted' });
  }

  /** Allows the mirrors of another cluster to be replaced by the topics of the current source. */
  acceptCluster(): void {
    this.#send({ type: 'cluster.accepted' });
  }

  stop(): void {
    this.#isStopped = true;
    this.#send({ type: 'stop.requested' });
    this.#removeFeed();
    this.#options.source.close();
  }

  #send(event: MirrorEvent): void {
    // The caller may be in a transition of another state machine.
    void Promise.resolve().then(() => {
      if (this.#actor.getSnapshot().status === 'active') this.#actor.send(event);
    });
  }

  #machine(): typeof mirrorMachine {
    return sharingStates(mirrorMachine).provide({
      delays: {
        refreshInterval: () => this.#refreshMs(),
        awayBackoff: () =>
          backoffMs(AWAY_BACKOFF, this.#failures - 1, this.#options.services.random),
      },
      guards: { isOtherCluster: () => this.#otherClusterId !== undefined },
      actions: {
        noteFailure: (_, { error }) => this.#noteFailure(error),
        startFetching: () => this.#startFetching(),
        pauseFetching: () => this.#feeding.pause(),
        stopFetching: () => this.#feeding.stop(),
      },
      actors: {
        checkSource: fromPromise(() => this.#checkSource()),
        alignTopics: fromPromise(() => this.#align()),
      },
    });
  }

  #refreshMs(): number {
    if (this.#alignedSelection !== this.#selection) return 0;
    if (this.#announced.size > 0) return ANNOUNCED_REFRESH_MS;
    return this.#isOutdated || this.#aligner.hasSuspicion || this.#isTopicMissing()
      ? AWAITED_REFRESH_MS
      : REFRESH_MS;
  }

  /** Whether the source does not have one of the requested topics yet. */
  #isTopicMissing(): boolean {
    const { topics } = this.#selection;
    const { services } = this.#options;
    const exists = (it: string): boolean =>
      this.#source?.refused?.some(({ name }) => name === it) === true ||
      (services.image.topics.has(it) && !this.#aligned.missing.includes(it));
    return topics?.every(exists) === false;
  }

  async #checkSource(): Promise<void> {
    const { services } = this.#options;
    const selection = this.#selection;
    const { isWanted } = selection;
    this.#isOutdated = false;
    const cluster = await this.#describe(selection);
    this.#checkedSelection = selection;
    this.#source = cluster;
    this.#otherClusterId = otherCluster(cluster, services.image, isWanted);
    if (this.#otherClusterId !== undefined) {
      services.logger.error('the source of the mirrors is another cluster', {
        clusterId: cluster.clusterId,
        mirrored: this.#otherClusterId,
      });
    }
    this.#changed();
  }

  async #describe({ topics, names = [], isWanted }: TopicSelection): Promise<SourceCluster> {
    const { services, source } = this.#options;
    const cluster = await source.describe(topics);
    if (topics !== null) return cluster;
    // The list of all topics does not show whether an absent topic is missing or hidden from this client.
    const absent = new Set([
      ...names,
      ...this.#announced.keys(),
      ...(this.#source?.refused ?? []).map(({ name }) => name),
      ...[...services.image.topics.values()].flatMap((it) => (it.mirrorOf ? it.name : [])),
    ]);
    for (const { name } of cluster.topics) absent.delete(name);
    const asked = [...absent].filter(isWanted);
    if (asked.length === 0) return cluster;
    return { ...cluster, refused: (await source.describe(asked)).refused ?? [] };
  }

  async #align(): Promise<void> {
    await this.#aligner.align(this.#source!, this.#checkedSelection!.isWanted, (topics) => {
      this.#aligned = topics;
      this.#alignedSelection = this.#checkedSelection;
    });
    this.#otherClusterId = undefined;
    for (const [topic, checks] of this.#announced)
      if (checks === 1 || this.#options.services.image.topics.has(topic))
        this.#announced.delete(topic);
      else this.#announced.set(topic, checks - 1);
  }

  #startFetching(): void {
    this.#failures = 0;
    this.#awaySinceMs = undefined;
    this.#feeding.start();
    this.#changed();
  }

  #topics({ state, reason }: MirrorStatus): readonly MirroredTopic[] {
    const aligned = this.#alignedSelection;
    const isCurrent = (topic: string): boolean =>
      aligned?.isWanted(topic) === true &&
      windowOf(aligned, topic) === windowOf(this.#selection, topic);
    return topicStates({
      ...this.#aligned,
      image: this.#options.services.image,
      selection: this.#selection,
      denied: this.#feeding.denied,
      broken: this.#feeding.broken,
      loginFailure: reason?.startsWith(LOGIN_ERROR) === true ? reason : undefined,
      lagOf: (topic) => (isCurrent(topic) ? this.#feeding.lagOf(topic) : undefined),
      stallOf: (topic) => this.#feeding.stallOf(topic),
      isAwaited: (topic) => state === 'following' && !isCurrent(topic),
    });
  }

  #noteFailure(error: unknown): void {
    const { clock, logger } = this.#options.services;
    this.#failures += 1;
    this.#failure = error;
    this.#inheritance.forget();
    if (this.#awaySinceMs === undefined)
      logger.info('the source of the mirrors is unreachable', { reason: messageOf(error) });
    this.#awaySinceMs ??= clock.wallTimeMs();
    this.#changed();
  }

  #noteTruncation({ topic, partition, truncation, logEndOffset }: TruncatedMirror): void {
    this.#note({
      kind: truncation.kind === 'cut' ? 'historyChanged' : 'retentionOvertook',
      topic,
      partition,
      heldUpTo: logEndOffset,
      goesOnAt: truncation.kind === 'cut' ? truncation.endOffset : truncation.startOffset,
    });
  }

  #note(notice: MirrorNotice): void {
    this.#options.services.logger.warn('records disappeared from a mirror', { ...notice });
    this.#notices.push(notice);
    if (this.#notices.length > NOTICES_MAX) this.#notices.shift();
    this.#changed();
  }

  #changed(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
