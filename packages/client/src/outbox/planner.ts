/**
 * An outbox stores records locally until its sender uploads them to a server. The planner decides which records the
 * sender uploads next, and in which batches. It also compares the server's state with the sender's saved state
 * (ledger.ts). This reveals whether the server now belongs to another cluster, has recreated a topic or has lost
 * records.
 */
import { ErrorCode, errorName } from '@odradek/protocol';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError, ClientError, isRetriable } from '../errors.ts';
import type { ClientHost } from '../host.ts';
import type { OutboxEntry } from './entry.ts';
import { partitionOf, replay } from './ledger.ts';
import type { JournalEvent, Ledger, Notice, NoticeKind } from './ledger.ts';
import { planRound } from './plan.ts';
import type { Destination, PlanLimits } from './plan.ts';
import type { TopicSeen, Upstream } from './upstream.ts';

export interface PlannerOptions {
  readonly mayCreateTopics: boolean;
  /** How long a topic may be missing before its entries are refused. */
  readonly missingTopicMs: number;
  readonly limits: PlanLimits;
  /** Called for a topic to which nothing was sent yet. */
  readonly onTopicFound: (topic: string) => void;
}

export interface Round {
  /** The planner's decisions. The sender writes them to its journal, a local topic. */
  readonly events: readonly JournalEvent[];
  readonly notices: readonly Notice[];
  /** False if there is no plan yet: write the events, then plan again. */
  readonly hasPlan: boolean;
}

/**
 * The server belongs to another cluster than the one to which the outbox has sent before. The sender has stopped. Call
 * `OutboxSender.resume({ acceptCluster: true })` to send the remaining records to the new cluster.
 */
export class OtherCluster extends ClientError {
  override readonly name = 'OtherCluster';
  readonly retriable = false;
}

export class Planner {
  /** Whether the next cluster that differs from the previous one is accepted. Applies to one change. */
  mayChangeCluster = false;
  #acceptedClusterId: string | undefined;
  readonly #host: ClientHost;
  readonly #upstream: Upstream;
  readonly #options: PlannerOptions;
  readonly #missingSinceMs = new Map<string, number>();

  constructor(host: ClientHost, upstream: Upstream, options: PlannerOptions) {
    this.#host = host;
    this.#upstream = upstream;
    this.#options = options;
  }

  /** Rejects with a retriable error while the server cannot be reached, or a topic is missing that may still appear. */
  async plan(ledger: Ledger, entries: readonly OutboxEntry[]): Promise<Round> {
    const names = [...new Set(entries.map(({ topic }) => topic))];
    for (const { topic, settings } of entries)
      if (settings !== undefined) this.#upstream.noteSettings(topic, settings);
    const { clusterId, topics } = await this.#upstream.survey(names, this.#options.mayCreateTopics);
    const events: JournalEvent[] = [];
    const notices: Notice[] = [];
    if (this.#hasClusterChanged(ledger, clusterId)) {
      events.push({ type: 'cluster.changed', clusterId });
      notices.push(this.notice('clusterChanged', describeChange(ledger.clusterId, clusterId)));
    }
    const destinations = this.#destinations(ledger, names, topics, events, notices);
    const seenLedger = events.reduce(replay, ledger);
    const placed = planRound(seenLedger, entries, destinations, this.#options.limits);
    const ends = await this.#upstream.ends(placed.batches);
    const isBehind = this.#wentBack(seenLedger, placed.batches, ends, events, notices);
    let next = events.reduce(replay, ledger);
    if (next.identity === null) {
      const identity = await this.#upstream.takeIdentity();
      events.push({ type: 'identity.taken', identity });
      next = replay(next, events.at(-1)!);
    }
    // With a new identity the numbers start again, and a server that has lost records must get them first.
    if (isBehind || next.identity !== ledger.identity) return { events, notices, hasPlan: false };
    const batches = placed.batches.map((batch) => ({
      ...batch,
      upstreamEnd: ends.get(keyOf(batch)) ?? 0,
    }));
    events.push({ type: 'planned', plan: { ...placed, batches }, clusterId });
    return { events, notices, hasPlan: true };
  }

  notice(kind: NoticeKind, message: string): Notice {
    return { kind, message, atMs: this.#host.clock.wallTimeMs() };
  }

  /** Whether the current plan is for another cluster than the server's. Throws if the change is not accepted. */
  async isPlanObsolete(ledger: Ledger): Promise<boolean> {
    const { clusterId } = await this.#upstream.survey([], false);
    return this.#hasClusterChanged(ledger, clusterId);
  }

  #hasClusterChanged({ clusterId: known }: Ledger, clusterId: string | null): clusterId is string {
    if (known === null || clusterId === null || known === clusterId) return false;
    if (this.mayChangeCluster) {
      this.mayChangeCluster = false;
      this.#acceptedClusterId = clusterId;
    }
    if (clusterId === this.#acceptedClusterId) return true;
    const change = describeChange(known, clusterId);
    throw new OtherCluster(`${change}: call resume({ acceptCluster: true }) to send to it`);
  }

  #destinations(
    ledger: Ledger,
    names: readonly string[],
    topics: ReadonlyMap<string, TopicSeen>,
    events: JournalEvent[],
    notices: Notice[],
  ): ReadonlyMap<string, Destination> {
    const destinations = new Map<string, Destination>();
    for (const name of names) {
      const seen = topics.get(name);
      const destination = this.#destination(name, seen?.errorCode, seen?.partitionCount ?? 0);
      destinations.set(name, destination);
      if (!('partitionCount' in destination)) continue;
      const known = ledger.topics[name]?.topicId;
      if (known === seen!.topicId) continue;
      this.#options.onTopicFound(name);
      events.push({ type: 'topic.seen', topic: name, topicId: seen!.topicId });
      if (known !== undefined)
        notices.push(
          this.notice(
            'topicRecreated',
            `${name} was deleted and created again since the last record was sent to it`,
          ),
        );
    }
    return destinations;
  }

  /** Throws a retriable error while the topic may still appear. */
  #destination(topic: string, errorCode: number | undefined, partitionCount: number): Destination {
    const code = errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (code === ErrorCode.NONE && partitionCount > 0) {
      this.#missingSinceMs.delete(topic);
      return { partitionCount };
    }
    const error = new BrokerError(code === ErrorCode.NONE ? ErrorCode.LEADER_NOT_AVAILABLE : code, {
      topic,
      retriable: true,
    });
    const isMissing = code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (!isMissing && isRetriable(new BrokerError(code))) throw error;
    if (isMissing) {
      const nowMs = this.#host.clock.monotonicMs();
      const sinceMs = this.#missingSinceMs.get(topic) ?? nowMs;
      this.#missingSinceMs.set(topic, sinceMs);
      if (nowMs - sinceMs < this.#options.missingTopicMs) throw error;
    }
    return { errorName: errorName(code), reason: error.message };
  }

  /**
   * Finds partitions that end before records which the server had acknowledged. The server was restored from a backup,
   * or has elected an unclean leader. Returns whether there are any.
   */
  #wentBack(
    ledger: Ledger,
    batches: readonly TopicPartition[],
    ends: ReadonlyMap<string, number>,
    events: JournalEvent[],
    notices: Notice[],
  ): boolean {
    let isBehind = false;
    for (const { topic, partition } of batches) {
      const had = partitionOf(ledger, topic, partition)?.endOffset ?? 0;
      const endOffset = ends.get(keyOf({ topic, partition })) ?? 0;
      if (endOffset >= had) continue;
      isBehind = true;
      events.push({ type: 'server.wentBack', topic, partition, endOffset });
      notices.push(
        this.notice(
          'serverWentBack',
          `${topic}-${partition} ends at offset ${endOffset} on the server, which had acknowledged records up to ${had}: the outbox sends again those that it still has`,
        ),
      );
    }
    return isBehind;
  }
}

const describeChange = (known: string | null, clusterId: string): string =>
  `the outbox has sent to cluster ${known} so far, but the server is cluster ${clusterId}`;
