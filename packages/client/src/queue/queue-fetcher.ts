/**
 * Decides when a member of a share group fetches records, acknowledges them, and renews their acquisition locks. The
 * member may hold only a limited number of records at a time. Its fetches stay within this limit.
 */
import type { TimerHandle } from '@odradek/ports';
import { AcknowledgeType, ErrorCode, StartRule } from '@odradek/protocol';
import type { ShareFetchResponse } from '@odradek/protocol';
import { addTo } from '../support/add-to.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { BrokerError, isRetriable } from '../errors/errors.ts';
import type { LeaderSearch } from '../cluster/leader-search.ts';
import type { ClientParts } from './client-parts.ts';
import type { Deliveries } from './deliveries.ts';
import { Delivery } from './delivery.ts';
import type { AcquiredRange, OffsetRange } from './delivery.ts';
import { LeaderLink } from './leader-link.ts';
import type { FetchPlan, ShareMember } from './leader-link.ts';
import type { PrefetchPolicy } from './prefetch.ts';
import type { QueueSettings } from './queue-options.ts';
import type { SharePartition } from './share-session.ts';

/** The parts of a member that the fetcher needs. */
export interface FetchingMember {
  readonly cluster: Cluster;
  readonly parts: ClientParts;
  readonly topic: string;
  readonly settings: QueueSettings;
  readonly identity: ShareMember;
  /** The numbers of its partitions. */
  readonly partitions: ReadonlySet<number>;
  readonly deliveries: Deliveries;
  readonly prefetch: PrefetchPolicy;
  /** Ends the member with an error. */
  fail(error: unknown): void;
  /** There may be records, or a request has ended. */
  changed(): void;
}

/** Outcomes are sent at the latest after this time, if no fetch takes them along before. */
const REPORT_AFTER_MS = 50;
/** How often the fetcher looks for locks to renew, as a part of the lock time. */
const RENEWAL_LOOK = 0.1;
/** How many full requests a fast member may hold for each leader, so that it never waits for the next one. */
const REQUESTS_AHEAD = 2;

type PartitionAnswer = ShareFetchResponse['responses'][number]['partitions'][number];

export class QueueFetcher {
  readonly #member: FetchingMember;
  readonly #search: LeaderSearch;
  /** By node id. A link moves to the end when it fetches, so that each leader has its turn. */
  readonly #links = new Map<number, LeaderLink>();
  /** How many records were requested and have not arrived. */
  #requested = 0;
  /** Whether all leaders are busy, so that no further fetch can be sent. */
  #isExhausted = false;
  #reportTimer: TimerHandle | undefined;
  #renewalTimer: TimerHandle | undefined;
  /** Whether the member may hold records that it cannot start at once, because they use up no attempt. */
  #mayFetchAhead: boolean;
  #isReportQueued = false;
  /** The member fetches no more. It still renews its locks and reports outcomes. */
  #isStopped = false;
  #isClosing = false;

  constructor(member: FetchingMember) {
    this.#member = member;
    this.#mayFetchAhead = member.prefetch.slots === undefined;
    this.#search = new member.parts.LeaderSearch(member.cluster, false);
  }

  /** Sends every request that can be sent now. */
  pump(): void {
    const { cluster, deliveries } = this.#member;
    if (this.#isClosing) return;
    if (cluster.isClosed) {
      for (const link of this.#links.values()) link.forget();
      this.#member.changed();
      return;
    }
    const leaders = this.#leaders();
    for (const link of this.#links.values()) {
      if (!this.#isReady(link)) continue;
      const due = deliveries.dueForRenewal(link, this.#nowMs);
      if (due !== undefined) void this.renew(due);
      else if (link.mustFlush) this.#run(link.flush());
    }
    if (!this.#isStopped) this.#fetch(leaders);
    // If the next record crashes the member, the finished ones must not lose an attempt with it.
    if (!this.#mayFetchAhead || this.#isStopped) this.#reportNow();
    this.#reportInTime();
  }

  /** Whether records that have used up an attempt are waiting for the program, or may be on their way. */
  get expectsCounted(): boolean {
    return (
      this.#member.deliveries.waiting + this.#requested > 0 &&
      [...this.#links.values()].some((link) => link.countsEveryDelivery === true)
    );
  }

  /** Fetches no more, and gives back the waiting records, except those that would lose an attempt. */
  stop(): void {
    this.#isStopped = true;
    this.#returnWaiting();
    this.pump();
  }

  /** Sends the acknowledgement that was just added for a record. Resolves with whether the leader has accepted it. */
  confirm(link: LeaderLink, delivery: Delivery, offset: number): Promise<boolean> {
    // The program may take several records in a row. One request is enough for them.
    if (!this.#isReportQueued)
      void Promise.resolve().then(() => {
        this.#isReportQueued = false;
        for (const each of this.#links.values())
          each.mustFlush ||= each.acknowledgedAtMs !== undefined;
        this.pump();
      });
    this.#isReportQueued = true;
    return link.confirmation(delivery, offset);
  }

  /** A slot of the program has become free. */
  slotFreed(): void {
    if (!this.#mayFetchAhead) this.pump();
  }

  /** Reports the outcome of records, with the next request to their leader. */
  acknowledge(delivery: Delivery, range: OffsetRange, type: AcknowledgeType): void {
    this.#member.deliveries.linkOf(delivery)?.acknowledge(delivery, range, type);
  }

  /** Called for each finished record, so it does little. */
  finished(): void {
    if (this.#isStopped || (!this.#isExhausted && this.#free > 0)) this.pump();
    else this.#reportInTime();
  }

  /** Whether the leader of a delivery can be asked now. */
  isBusy(delivery: Delivery): boolean {
    return this.#member.deliveries.linkOf(delivery)?.isBusy === true;
  }

  /** Renews the locks of a delivery. Resolves with whether they were renewed. */
  async renew(delivery: Delivery): Promise<boolean> {
    const { deliveries } = this.#member;
    const link = deliveries.linkOf(delivery);
    if (link === undefined) return false;
    let isRenewed = false;
    try {
      isRenewed = await link.renew(delivery);
    } catch (error) {
      this.#member.fail(error);
    }
    if (!isRenewed) deliveries.cannotRenew(delivery);
    this.#continue();
    return isRenewed;
  }

  /** Sends all outcomes, and releases the records that the member still holds. */
  async close(): Promise<void> {
    this.#isClosing = true;
    const { clock } = this.#member.cluster.host;
    for (const timer of [this.#reportTimer, this.#renewalTimer])
      if (timer !== undefined) clock.clearTimeout(timer);
    this.#isStopped = true;
    this.#returnWaiting();
    const { deliveries } = this.#member;
    for (const delivery of deliveries.held(this.#nowMs))
      for (const offset of delivery.isCounted ? [] : [...delivery.started]) {
        if (delivery.unannounced.has(offset)) continue;
        // The program has had this record, so the delivery counts.
        const range = { firstOffset: offset, lastOffset: offset };
        this.acknowledge(delivery, range, AcknowledgeType.RELEASE);
        deliveries.finished(delivery, offset);
      }
    await Promise.all([...this.#links.values()].map((link) => link.close()));
  }

  #returnWaiting(): void {
    const { deliveries } = this.#member;
    for (const delivery of deliveries.held(this.#nowMs)) {
      if (delivery.isCounted) continue;
      for (const range of delivery.unstarted)
        this.acknowledge(delivery, range, AcknowledgeType.RETURN);
      deliveries.dropWaiting(delivery);
    }
  }

  #reportNow(): void {
    for (const link of this.#links.values())
      if (this.#isReady(link) && link.acknowledgedAtMs !== undefined) this.#run(link.flush());
  }

  get #nowMs(): number {
    return this.#member.cluster.host.clock.monotonicMs();
  }

  /** The most records that the member may hold. */
  get #most(): number {
    return REQUESTS_AHEAD * this.#member.settings.maxRecords * Math.max(1, this.#links.size);
  }

  /** How many more records the member may request now. */
  get #free(): number {
    const { deliveries, prefetch } = this.#member;
    if (!this.#mayFetchAhead) {
      const { concurrency, busy } = prefetch.slots!;
      return concurrency - busy - deliveries.waiting - this.#requested;
    }
    const limit = prefetch.limit(this.#most);
    const free = limit - deliveries.waiting - deliveries.started - this.#requested;
    // A request for a few records costs as much as one for many.
    return deliveries.waiting === 0 || free * 2 >= limit ? free : 0;
  }

  #isReady(link: LeaderLink): boolean {
    return !link.isBusy && link.notBeforeMs <= this.#nowMs;
  }

  /** The partitions of each leader. Leaders that are not known are looked up. */
  #leaders(): ReadonlyMap<number, readonly SharePartition[]> {
    const { cluster, parts, topic, partitions, identity, deliveries } = this.#member;
    const leaders = new Map<number, SharePartition[]>();
    let isSomeMissing = false;
    for (const partition of partitions) {
      const leader = cluster.leader(topic, partition);
      if (leader?.topicId === undefined) isSomeMissing = true;
      else addTo(leaders, leader.nodeId, { topicId: leader.topicId, partition });
    }
    for (const nodeId of leaders.keys())
      if (!this.#links.has(nodeId))
        this.#links.set(
          nodeId,
          new LeaderLink(cluster, nodeId, identity, parts, (link, error) => {
            const isRefused =
              (error as BrokerError | undefined)?.code === ErrorCode.SHARE_SESSION_LIMIT_REACHED;
            if (isRefused && this.#member.prefetch.needsSession) this.#member.fail(error);
            deliveries.lose(link);
            // Another broker may be the leader now.
            cluster.forgetLeaders(topic);
          }),
        );
    if (isSomeMissing) this.#findLeaders();
    return leaders;
  }

  #findLeaders(): void {
    const { cluster, topic, partitions, fail } = this.#member;
    void this.#search.find(
      [topic],
      () =>
        !this.#isClosing &&
        [...partitions].some((partition) => cluster.leader(topic, partition) === undefined),
      () => this.pump(),
      (error) => {
        if (!isRetriable(error)) fail(error);
      },
    );
  }

  /**
   * Asks the leaders for records. If the member may hold fewer records than there are leaders, some leaders wait for
   * their turn. Then a leader without records is asked for a shorter time.
   */
  #fetch(leaders: ReadonlyMap<number, readonly SharePartition[]>): void {
    const { settings, prefetch, deliveries } = this.#member;
    const { maxRecords, maxWaitMs, fetchMaxBytes: maxBytes } = settings;
    const most = this.#most;
    const { slots } = prefetch;
    const limit = this.#mayFetchAhead ? prefetch.limit(most) : slots!.concurrency;
    const share = Math.min(maxRecords, Math.max(1, Math.floor(limit / leaders.size)));
    // A slot must not wait at an empty leader while another leader has records.
    const isInHurry =
      !this.#mayFetchAhead &&
      leaders.size > 1 &&
      [...leaders.keys()].some((nodeId) => this.#links.get(nodeId)!.hadRecords);
    const waitMs = isInHurry ? 0 : Math.ceil(maxWaitMs * Math.min(1, limit / leaders.size));
    for (const [nodeId, link] of [...this.#links]) {
      const wanted = leaders.get(nodeId);
      if (wanted === undefined || !this.#isReady(link) || deliveries.needs(link)) continue;
      const free = this.#free;
      if (free < 1) return;
      this.#links.delete(nodeId);
      this.#links.set(nodeId, link);
      const isIdle =
        prefetch.idleWaitMs !== undefined &&
        leaders.size === 1 &&
        deliveries.waiting + deliveries.started === 0 &&
        link.acknowledgedAtMs === undefined;
      // A leader that may count every delivery gets asked for few records, until its first ones show that it does not.
      const isAhead =
        slots === undefined || (limit > slots.concurrency && link.countsEveryDelivery === false);
      const plan: FetchPlan = {
        maxRecords: Math.min(share, free, isAhead ? Infinity : slots.concurrency),
        maxWaitMs: isIdle ? prefetch.idleWaitMs : waitMs,
        maxBytes,
        isByBatch: isAhead && limit === most,
        isIdle,
        reportsStarts: slots !== undefined,
      };
      void this.#fetchFrom(link, wanted, plan, limit === slots?.concurrency);
    }
    this.#isExhausted = true;
  }

  /** With `announcesAll`, the records are slow enough, or the first ones, so that a request for each start costs little. */
  async #fetchFrom(
    link: LeaderLink,
    wanted: readonly SharePartition[],
    plan: FetchPlan,
    announcesAll: boolean,
  ): Promise<void> {
    this.#requested += plan.maxRecords;
    const sentMs = this.#nowMs;
    try {
      const answer = await link.fetch(wanted, plan);
      // The leader locked the records shortly before it answered.
      const lockedMs = Math.max(sentMs, this.#nowMs - this.#member.settings.maxWaitMs);
      link.hadRecords = false;
      if (answer !== undefined) this.#received(link, answer, lockedMs + link.lockMs, announcesAll);
    } catch (error) {
      this.#member.fail(error);
    }
    this.#requested -= plan.maxRecords;
    this.#continue();
  }

  #received(
    link: LeaderLink,
    { responses, nodeEndpoints }: ShareFetchResponse,
    lockEndsMs: number,
    announcesAll: boolean,
  ): void {
    const { cluster, parts, topic, deliveries, prefetch } = this.#member;
    for (const { topicId, partitions } of responses)
      for (const answer of partitions) {
        const { partitionIndex: partition, records, acquiredRecords } = answer;
        if (answer.errorCode !== ErrorCode.NONE) this.#refused(link, answer, nodeEndpoints);
        else if (acquiredRecords.length > 0) {
          const delivery = new Delivery(
            cluster.host,
            { topic, partition, topicId },
            new parts.Fetched(records, null),
            announcesAll ? acquiredRecords.map(announced) : acquiredRecords,
            lockEndsMs,
          );
          link.hadRecords = true;
          link.countsEveryDelivery = delivery.isCounted;
          deliveries.add(delivery, link);
        }
      }
    this.#mayFetchAhead = prefetch.slots === undefined || this.#countsOnlyStarts();
    if (this.#isStopped) this.#returnWaiting();
    if (deliveries.waiting > 0 && !this.#isClosing) this.#renewInTime(link.lockMs);
  }

  #countsOnlyStarts(): boolean {
    const known = [...this.#links.values()].map((link) => link.countsEveryDelivery);
    return known.includes(false) && !known.includes(true);
  }

  #refused(
    link: LeaderLink,
    { partitionIndex: partition, errorCode, errorMessage, currentLeader }: PartitionAnswer,
    nodeEndpoints: ShareFetchResponse['nodeEndpoints'],
  ): void {
    const { cluster, topic, deliveries, fail } = this.#member;
    const error = new BrokerError(errorCode, { topic, partition, detail: errorMessage });
    if (!error.retriable) {
      fail(error);
      return;
    }
    deliveries.lose(link, (delivery) => delivery.partition === partition);
    // The response may name the new leader (KIP-951). Then neither Metadata nor a pause is needed.
    if (cluster.learnLeader(topic, partition, currentLeader, nodeEndpoints)) return;
    cluster.forgetLeaders(topic);
    link.notBeforeMs = this.#nowMs + cluster.retry.backoffMs;
  }

  #run(work: Promise<unknown>): void {
    void work.catch((error: unknown) => this.#member.fail(error)).then(() => this.#continue());
  }

  #continue(): void {
    this.#isExhausted = false;
    this.pump();
    this.#member.changed();
  }

  /** Sends outcomes that no fetch has taken along, and repeats requests after a pause. */
  #reportInTime(): void {
    if (this.#reportTimer !== undefined) return;
    const { clock } = this.#member.cluster.host;
    let atMs = Infinity;
    for (const { isBusy, acknowledgedAtMs, notBeforeMs } of this.#links.values()) {
      if (isBusy) continue;
      const reportAtMs = (acknowledgedAtMs ?? Infinity) + REPORT_AFTER_MS;
      const mustWait = notBeforeMs > this.#nowMs;
      atMs = Math.min(atMs, mustWait ? notBeforeMs : reportAtMs);
    }
    if (atMs === Infinity) return;
    this.#reportTimer = clock.setTimeout(
      () => {
        this.#reportTimer = undefined;
        this.#reportNow();
        this.#isExhausted = false;
        this.pump();
      },
      Math.max(0, atMs - this.#nowMs),
    );
  }

  #renewInTime(lockMs: number): void {
    this.#renewalTimer ??= this.#member.cluster.host.clock.setTimeout(() => {
      this.#renewalTimer = undefined;
      const { cluster, deliveries } = this.#member;
      if (cluster.isClosed || deliveries.waiting + deliveries.started === 0) return;
      this.pump();
      this.#renewInTime(lockMs);
    }, lockMs * RENEWAL_LOOK);
  }
}

const announced = (range: AcquiredRange): AcquiredRange =>
  range.startRule === StartRule.FREE ? { ...range, startRule: StartRule.ANNOUNCED } : range;
