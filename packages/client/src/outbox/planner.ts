/**
 * An outbox stores records locally until its sender uploads them to a server. The planner decides which records the
 * sender uploads next, and in which batches. It also compares the server's state with the sender's saved state
 * (ledger.ts). This reveals whether the server now belongs to another cluster, has recreated a topic or has lost
 * records.
 */
import { ErrorCode, errorName } from '@odradek/protocol';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { BrokerError, ClientError, isRetriable } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import type { Delivery } from './delivery.ts';
import type { OutboxEntry } from './entry.ts';
import { replay } from './ledger.ts';
import type { JournalEvent, Ledger } from './ledger.ts';
import { describeRanges } from './notice.ts';
import type { NoticeKind, UndatedNotice } from './notice.ts';
import { randomFirstSequence } from './own-batch.ts';
import { planRound } from './plan.ts';
import type { Destination } from './plan.ts';
import { noticeOfLosses } from './sent-check.ts';
import type { Loss, SentCheck } from './sent-check.ts';
import { rangesOfTopic } from './sent-history.ts';
import type { ServerLog } from './server-log.ts';
import type { Survey, TopicSeen, Upstream } from './upstream.ts';

export interface PlannerServer {
  readonly upstream: Upstream;
  readonly log: ServerLog;
  readonly sentCheck: SentCheck;
}

export interface PlannerOptions {
  readonly mayCreateTopics: boolean;
  /** How long a topic may be missing before its entries are refused. */
  readonly missingTopicMs: number;
  /** Called for a topic to which nothing was sent yet. */
  readonly onTopicFound: (topic: string) => void;
}

export interface Findings {
  /** The planner's decisions. The sender writes them to its journal, a local topic. */
  readonly events: JournalEvent[];
  readonly notices: UndatedNotice[];
}

export interface Round extends Findings {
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
  /** Whether the server has refused a first sequence number other than 0. */
  mustStartAtZero = false;
  #acceptedClusterId: string | undefined;
  readonly #host: ClientHost;
  readonly #server: PlannerServer;
  readonly #options: PlannerOptions;
  readonly #missingSinceMs = new Map<string, number>();

  constructor(host: ClientHost, server: PlannerServer, options: PlannerOptions) {
    this.#host = host;
    this.#server = server;
    this.#options = options;
  }

  /** Rejects with a retriable error while the server cannot be reached, or a topic is missing that may still appear. */
  async plan(ledger: Ledger, entries: readonly OutboxEntry[]): Promise<Round> {
    const { upstream, log, sentCheck } = this.#server;
    const names = [...new Set(entries.map(({ topic }) => topic))];
    for (const { topic, settings } of entries)
      if (settings !== undefined) upstream.noteSettings(topic, settings);
    const { clusterId, topics } = await upstream.survey(names, this.#options.mayCreateTopics);
    const findings = this.#compareCluster(ledger, clusterId);
    const { events, notices } = findings;
    const destinations = new Map<string, Destination>();
    for (const name of names) {
      const seen = topics.get(name);
      const destination = this.#destination(name, seen?.errorCode, seen?.partitionCount ?? 0);
      destinations.set(name, destination);
      if ('partitionCount' in destination) this.#compareTopic(ledger, name, seen!, findings);
    }
    const seenLedger = events.reduce(replay, ledger);
    const placed = planRound(seenLedger, entries, destinations, upstream.pace.limits);
    const ends = await log.ends(placed.batches);
    const losses = await sentCheck.losses(seenLedger, placed.batches, ends);
    events.push(...losses.map(({ event }) => event));
    notices.push(...noticeOfLosses(losses));
    const { identity } = events.reduce(replay, ledger);
    if (identity === null || (!identity.firstSequence && !this.mustStartAtZero)) {
      const firstSequence = this.mustStartAtZero ? 0 : randomFirstSequence(this.#host.random);
      const taken = { ...(await upstream.takeIdentity()), firstSequence };
      events.push({ type: 'identity.taken', identity: taken });
      // With a new identity the numbers start again, and a server that has lost records must get them first.
      return { events, notices, hasPlan: false };
    }
    const batches = placed.batches.map((batch) => ({
      ...batch,
      upstreamEnd: ends.get(keyOf(batch)) ?? 0,
    }));
    events.push({ type: 'planned', plan: { ...placed, batches }, clusterId });
    return { events, notices, hasPlan: true };
  }

  /** Checks what was sent to partitions for which nothing is pending. */
  async check(ledger: Ledger, partitions: readonly TopicPartition[]): Promise<Findings> {
    const { upstream, log, sentCheck } = this.#server;
    const names = [...new Set(partitions.map(({ topic }) => topic))];
    const { clusterId, topics } = await upstream.survey(names, false);
    const findings = this.#compareCluster(ledger, clusterId);
    const present: TopicPartition[] = [];
    for (const name of names) {
      const seen = topics.get(name);
      const own = partitions.filter(({ topic }) => topic === name);
      if (seen === undefined || seen.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
        findings.events.push({ type: 'topic.missing', topic: name });
        findings.notices.push(
          noticeOfTopic('topicMissing', `the server does not have ${name} any more`, ledger, name),
        );
      } else if (isDescribed(name, seen)) {
        this.#compareTopic(ledger, name, seen, findings);
        present.push(...own);
      } else sentCheck.skip(own);
    }
    const ends = await log.ends(present.filter((each) => exists(each, topics)));
    const losses = await sentCheck.losses(findings.events.reduce(replay, ledger), present, ends);
    findings.events.push(...losses.map(({ event }) => event));
    findings.notices.push(...noticeOfLosses(losses));
    return findings;
  }

  /**
   * Takes those batches out of a delivery for which the plan is obsolete, because the server has changed since. Returns
   * what the server has lost. Throws if the server belongs to another cluster, and the change is not accepted.
   */
  async revise(ledger: Ledger, delivery: Delivery): Promise<readonly Loss[]> {
    const { upstream, log, sentCheck } = this.#server;
    const { unfinished } = delivery;
    const names = [...new Set(unfinished.map(({ topic }) => topic))];
    const { clusterId, topics } = await upstream.survey(names, false);
    if (this.#hasClusterChanged(ledger, clusterId)) {
      delivery.abandon();
      return [];
    }
    const present = unfinished.filter((each) => {
      const seen = topics.get(each.topic);
      const isMissing =
        seen === undefined || seen.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      // The server will refuse the batch for a topic that it does not describe.
      if (!isMissing && !isDescribed(each.topic, seen)) return false;
      if (exists(each, topics)) return true;
      delivery.missing(each);
      return false;
    });
    const isSameTopic = ({ topic }: TopicPartition): boolean =>
      ledger.topics[topic]?.topicId === topics.get(topic)?.topicId;
    const ends = await log.ends(present);
    const losses = await sentCheck.losses(ledger, present.filter(isSameTopic), ends);
    const behind = new Set(losses.map(({ event }) => keyOf(event)));
    const obsolete = present.filter(
      (each) =>
        !isSameTopic(each) ||
        behind.has(keyOf(each)) ||
        (ends.get(keyOf(each)) ?? 0) < each.endOffset,
    );
    await delivery.withdraw(obsolete);
    return losses;
  }

  #compareCluster(ledger: Ledger, clusterId: string | null): Findings {
    if (!this.#hasClusterChanged(ledger, clusterId)) return { events: [], notices: [] };
    return {
      events: [{ type: 'cluster.changed', clusterId }],
      notices: [{ kind: 'clusterChanged', message: describeChange(ledger.clusterId, clusterId) }],
    };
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

  #compareTopic(ledger: Ledger, name: string, { topicId }: TopicSeen, findings: Findings): void {
    const known = ledger.topics[name]?.topicId;
    if (known === topicId) return;
    this.#options.onTopicFound(name);
    findings.events.push({ type: 'topic.seen', topic: name, topicId });
    if (known === undefined) return;
    const reason = `${name} was deleted and created again since the last record was sent to it`;
    findings.notices.push(noticeOfTopic('topicRecreated', reason, ledger, name));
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
}

/** False if the user may not use the topic. Throws a retriable error if the server cannot describe it for now. */
function isDescribed(topic: string, { errorCode }: TopicSeen): boolean {
  if (errorCode === ErrorCode.NONE) return true;
  const error = new BrokerError(errorCode, { topic });
  if (isRetriable(error)) throw error;
  return false;
}

const exists = ({ topic, partition }: TopicPartition, topics: Survey['topics']): boolean =>
  partition < (topics.get(topic)?.partitionCount ?? 0);

/**
 * The records of a topic that is gone are named, but not sent again. A backup from before the topic's creation looks
 * the same as a deletion on purpose.
 */
function noticeOfTopic(
  kind: NoticeKind,
  reason: string,
  ledger: Ledger,
  topic: string,
): UndatedNotice {
  const lost = rangesOfTopic(ledger, topic);
  if (lost.length === 0) return { kind, message: reason };
  const message = `${reason}. The outbox does not send these again: ${describeRanges(lost)}`;
  return { kind, message, lost };
}

const describeChange = (known: string | null, clusterId: string): string =>
  `the outbox has sent to cluster ${known} so far, but the server is cluster ${clusterId}`;
