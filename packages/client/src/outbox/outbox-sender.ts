/**
 * Sends the records of an outbox (a local store of unsent records) to a server. The state machine in
 * outbox-sender.machine.ts decides what the sender does next, and this file does the work.
 */
import { asyncDispose, sharingStates } from '@odradek/ports';
import { createActor, fromPromise } from 'xstate';
import type { Actor } from 'xstate';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { deleteRecords } from '../admin/topics.ts';
import { AbortSource } from '../support/abort-source.ts';
import type { Cluster } from '../cluster/cluster.ts';
import {
  AuthenticationFailed,
  BrokerError,
  DeliveryTimedOut,
  isRetriable,
} from '../errors/errors.ts';
import { Producer } from '../producer/producer.ts';
import { readTopic } from '../reader/reader.ts';
import { backoffMs, RETRY_OPTIONS } from '../errors/retry.ts';
import type { RetryPolicy } from '../errors/retry.ts';
import { Delivery } from './delivery.ts';
import { toEntry } from './entry.ts';
import type { OutboxEntry } from './entry.ts';
import { checkDeletion, checkFound, checkedReplay } from './invariants.ts';
import { Journal } from './journal.ts';
import { EMPTY_LEDGER, heldFrom } from './ledger.ts';
import type { JournalEvent, Ledger } from './ledger.ts';
import type { UndatedNotice } from './notice.ts';
import { outboxSenderMachine } from './outbox-sender.machine.ts';
import { Planner } from './planner.ts';
import { toLetter } from './refused.ts';
import { RESUME_OPTIONS, type ResumeOptions } from './resume-options.ts';
import { sendGates } from './send-gate.ts';
import { SentCheck, noticeOfLosses } from './sent-check.ts';
import type { Loss, Signs } from './sent-check.ts';
import { ServerClock } from './server-clock.ts';
import { ServerLog } from './server-log.ts';
import { OUTBOX_PARTITION, ensureOutboxTopics, outboxTopics } from './topics.ts';
import type { OutboxTopics } from './topics.ts';
import { UNCOPIED_MAX, Uncopied } from './uncopied.ts';
import { Upstream } from './upstream.ts';

/** The options of a sender. */
export interface OutboxSenderOptions {
  /**
   * The name of the outbox.
   *
   * @defaultValue 'odradek.outbox'
   */
  readonly name?: string;
  /**
   * Whether the server may create missing topics. For one without `keep` and `partitions`, it also needs
   * `auto.create.topics.enable`.
   *
   * @defaultValue false
   */
  readonly mayCreateTopics?: boolean;
  /**
   * How long the sender waits for a missing topic, in milliseconds. After that, its records are refused.
   *
   * @defaultValue 60000
   */
  readonly missingTopicMs?: number;
  /** Called when the sender finds a topic on the server to which it has not sent anything yet. */
  readonly onTopicFound?: (topic: string) => void;
  /** The pauses between attempts: half a second after the first failure, up to 30 seconds. */
  readonly retry?: Partial<Pick<RetryPolicy, 'backoffMs' | 'backoffMaxMs'>>;
}

const SENDER_OPTIONS: OptionTable<OutboxSenderOptions> = {
  name: 'string',
  mayCreateTopics: 'truthy',
  missingTopicMs: 'numeric',
  onTopicFound: 'function',
  retry: RETRY_OPTIONS,
};

/**
 * Whether a person must solve the error, because waiting does not help. A timeout of the local broker passes by itself.
 * The broker may be unavailable for a long time, because no tab can run it or its storage is full. The sender then
 * writes the record again. After rejected credentials the sender continues as soon as new ones are accepted. The
 * local broker refuses a timestamp if the clock is set back during a write.
 */
export const needsIntervention = (error: unknown): boolean =>
  !isRetriable(error) &&
  !(error instanceof DeliveryTimedOut) &&
  !(error instanceof BrokerError && error.errorName === 'INVALID_TIMESTAMP') &&
  !(error instanceof AuthenticationFailed);

const MISSING_TOPIC_MS = 60_000;
const RETRY: RetryPolicy = { timeoutMs: 0, backoffMs: 500, backoffMaxMs: 30_000 };
const CHECKED_AT_ONCE = 16;
/**
 * Servers and proxies close idle connections, and each check opens a new one. So an idle sender stops checking after
 * this many lost connections in a row at which the server could be reached again at once.
 */
const IDLE_CHECKS_MAX = 3;
/** How many entries are read for one plan. */
const ROUND_ENTRIES_MAX = 4000;
/** Sent entries are deleted from the local broker when there are this many. */
const TRIM_ENTRIES = 1000;

/**
 * Sends the records of an outbox to a server, each one once and in order. It starts immediately, and repeats failed
 * attempts until it is closed. After a restart it continues where the last sender has stopped. Run only one for each
 * outbox, where the local broker runs: of two senders, one stalls with `SenderFenced`.
 *
 * See `Outbox` for an example.
 */
export class OutboxSender {
  /**
   * The state machine of the sender, for a program that shows its state. In the state 'stalled' it waits for `resume`;
   * `context.error` is the reason.
   */
  readonly actor: Actor<typeof outboxSenderMachine>;
  /** The topics of the outbox on the local broker. */
  readonly topics: OutboxTopics;
  readonly #local: Cluster;
  readonly #upstream: Upstream;
  readonly #log: ServerLog;
  readonly #serverClock: ServerClock;
  readonly #sentCheck: SentCheck;
  readonly #planner: Planner;
  readonly #unwatch: () => void;
  readonly #abort = new AbortSource();
  readonly #producer: Producer;
  readonly #connectionName: string;
  readonly #journal: Journal;
  #ledger: Ledger = EMPTY_LEDGER;
  #delivery: Delivery | undefined;
  /** What the server has lost since the current plan was made. The journal gets it together with the plan's results. */
  #losses: Loss[] = [];
  #signs: Signs = {};
  #nextEntry: Promise<void> | undefined;
  #idleChecksLeft = IDLE_CHECKS_MAX;
  #trimmedTo = 0;
  /** How many warnings of the check are in the journal. */
  #warnedCount = 0;

  constructor(local: Cluster, upstream: Cluster, options: OutboxSenderOptions = {}) {
    checkOptions('OutboxSender', options, SENDER_OPTIONS);
    this.topics = outboxTopics(options.name);
    this.#local = local;
    this.#upstream = new Upstream(upstream);
    this.#log = new ServerLog(upstream);
    this.#serverClock = new ServerClock(local.host.clock, () => this.#upstream.timeMs());
    this.#sentCheck = new SentCheck({
      clock: local.host.clock,
      log: this.#log,
      isWriteOnly: (topic) => this.#upstream.isWriteOnly(topic),
      serverTimeMs: () => this.#serverClock.nowMs(),
      readOwn: async (locals) => (await this.#readThese(new Set(locals))).map((it) => it.record),
    });
    const server = { upstream: this.#upstream, log: this.#log, sentCheck: this.#sentCheck };
    this.#planner = new Planner(local.host, server, {
      mayCreateTopics: options.mayCreateTopics ?? false,
      missingTopicMs: options.missingTopicMs ?? MISSING_TOPIC_MS,
      onTopicFound: options.onTopicFound ?? (() => {}),
    });
    this.#producer = new Producer(local);
    this.#connectionName = local.newLane('outbox');
    this.#journal = new Journal(this.#producer, {
      local,
      topic: this.topics.journal,
      signal: this.#abort,
    });
    const policy = { ...RETRY, ...options.retry };
    const logic = sharingStates(outboxSenderMachine).provide({
      delays: {
        retryBackoff: ({ context }) => backoffMs(local.host, policy, context.failures - 1),
      },
      guards: {
        needsIntervention: (_, { error }) => needsIntervention(error),
        isCheckDue: () => this.#sentCheck.due(this.#ledger).length > 0,
      },
      actors: {
        recover: fromPromise(() => this.#recover()),
        awaitEntry: fromPromise(() => this.#awaitEntry()),
        makePlan: fromPromise(() => this.#withServer(() => this.#makePlan())),
        deliver: fromPromise(() => this.#withServer(() => this.#deliver())),
        settle: fromPromise(() => this.#settle()),
        checkSent: fromPromise(() => this.#withServer(() => this.#checkSent())),
      },
    });
    this.actor = createActor(logic, { clock: local.host.clock }).start();
    this.#unwatch = this.#watchConnection(upstream);
  }

  /**
   * Reports that the network is back. The sender then starts its next attempt at once, and checks whether the server
   * still has what was sent.
   */
  reachable(): void {
    this.#idleChecksLeft = IDLE_CHECKS_MAX;
    this.#doubtServer();
    this.#sendEvent({ type: 'upstream.reachable' });
  }

  /**
   * Continues after the state 'stalled', and ends the pause before the next attempt. With `acceptCluster`, the
   * remaining records may go to another cluster than before.
   */
  resume(options: ResumeOptions = {}): void {
    checkOptions('sender.resume', options, RESUME_OPTIONS);
    const { acceptCluster = false } = options;
    this.#planner.mayChangeCluster ||= acceptCluster;
    this.#sendEvent({ type: 'resume.requested' });
    this.reachable();
  }

  /** Stops sending. The remaining records stay in the outbox. */
  async close(): Promise<void> {
    this.#sendEvent({ type: 'close.requested' });
    this.#unwatch();
    this.#abort.abort(new Error('the outbox was closed'));
    this.#local.closeLane(this.#connectionName);
    await this.#producer.close();
  }

  /** For `await using`: the same as `close`. */
  [asyncDispose](): Promise<void> {
    return this.close();
  }

  async #recover(): Promise<boolean> {
    await ensureOutboxTopics(this.#local, this.topics);
    this.#ledger = await this.#journal.recover();
    const { plan } = this.#ledger;
    if (plan === null) return false;
    // It is not known which batches of the plan were sent.
    const locals = new Set(plan.batches.flatMap((batch) => batch.locals));
    this.#beginDelivery(locals.size === 0 ? [] : await this.#readThese(locals), true);
    return true;
  }

  /** The state machine may stop waiting and begin again. The read goes on meanwhile. */
  #awaitEntry(): Promise<void> {
    if (this.#ledger.again.length > 0) return Promise.resolve();
    this.#nextEntry ??= this.#readNextEntry().finally(() => (this.#nextEntry = undefined));
    return this.#nextEntry;
  }

  async #readNextEntry(): Promise<void> {
    const options = {
      topic: this.topics.entries,
      from: { offset: this.#ledger.position },
      signal: this.#abort,
      lane: this.#connectionName,
    };
    for await (const _ of readTopic(this.#local, options)) return;
  }

  async #makePlan(): Promise<boolean> {
    for (;;) {
      const entries = await this.#admitted(await this.#nextEntries());
      if (entries.length === 0) {
        this.#sentCheck.paused();
        return false;
      }
      this.#sentCheck.noticePause();
      const { events, notices, hasPlan } = await this.#planner.plan(this.#ledger, entries);
      await this.#write(events, notices);
      if (!hasPlan) continue;
      this.#beginDelivery(entries, false);
      return true;
    }
  }

  #beginDelivery(entries: readonly OutboxEntry[], isUncertain: boolean): void {
    this.#losses = [];
    this.#idleChecksLeft = IDLE_CHECKS_MAX;
    this.#delivery = new Delivery({
      host: this.#local.host,
      upstream: this.#upstream,
      log: this.#log,
      serverClock: this.#serverClock,
      plan: this.#ledger.plan!,
      identity: this.#ledger.identity!,
      entries,
      isUncertain,
      unread: (partition) => this.#sentCheck.unread(this.#ledger, partition),
      signal: this.#abort,
    });
  }

  async #deliver(): Promise<void> {
    const delivery = this.#delivery!;
    while (delivery.unfinished.length > 0) {
      this.#sentCheck.noticePause();
      // A request opens a lost connection again by itself, perhaps to a server that was restored meanwhile.
      const isDoubted = this.#sentCheck.watch();
      if (!delivery.unfinished.every((each) => this.#sentCheck.isFresh(each)))
        this.#losses.push(...(await this.#planner.revise(this.#ledger, delivery)));
      await delivery.attempt(isDoubted);
    }
    this.#sentCheck.answered();
    this.#signs = await this.#sentCheck.signsOf(delivery.results.sent);
    this.#planner.mustStartAtZero ||= delivery.isFirstSequenceRefused;
    if (delivery.results.isIdentityLost) this.#sentCheck.doubt();
  }

  /** Checks only a few partitions, so that a new record does not wait for all of them. */
  async #checkSent(): Promise<void> {
    const partitions = this.#sentCheck.due(this.#ledger).slice(0, CHECKED_AT_ONCE);
    if (partitions.length === 0) return;
    const { events, notices } = await this.#planner.check(this.#ledger, partitions);
    await this.#write(events, notices);
  }

  /** A step that uses the server. After its failure, the server that answers may be a restored one. */
  async #withServer<T>(step: () => Promise<T>): Promise<T> {
    try {
      return await step();
    } catch (error) {
      this.#idleChecksLeft = IDLE_CHECKS_MAX;
      this.#sentCheck.doubt();
      throw error;
    }
  }

  /** Returns a function that ends the watch. */
  #watchConnection(upstream: Cluster): () => void {
    const { status } = upstream;
    let isConnected = status.getSnapshot().value === 'connected';
    return status.subscribe(() => {
      const wasConnected = isConnected;
      isConnected = status.getSnapshot().value === 'connected';
      if (!wasConnected || isConnected || upstream.isClosed) return;
      if (this.#idleChecksLeft-- > 0) this.#doubtServer();
      else this.#sentCheck.paused();
    });
  }

  #doubtServer(): void {
    this.#sentCheck.doubt();
    this.#sendEvent({ type: 'upstream.doubted' });
  }

  async #settle(): Promise<void> {
    // The step is repeated if only the trimming has failed.
    if (this.#delivery === undefined) return this.#trim();
    const { results, notices } = this.#delivery;
    const refused = [...this.#ledger.plan!.refused, ...results.refused];
    if (refused.length > 0) {
      // Refused entries are stored before they leave the outbox. After a crash they are stored again with the same key.
      const entries = await this.#readThese(new Set(refused.map(({ local }) => local)));
      await this.#producer.send(
        this.topics.refused,
        refused.map((fate) =>
          toLetter(
            fate,
            entries.find(({ localOffset }) => localOffset === fate.local)!,
            this.#local.host.clock.wallTimeMs(),
          ),
        ),
      );
    }
    await this.#write(
      [
        ...this.#losses.map(({ event }) => event),
        {
          type: 'settled',
          ...results,
          refused,
          ...this.#signs,
        },
      ],
      [...noticeOfLosses(this.#losses), ...notices],
    );
    this.#delivery = undefined;
    await this.#trim();
  }

  async #write(events: readonly JournalEvent[], undated: readonly UndatedNotice[]): Promise<void> {
    const warnings = [...this.#sentCheck.warnings]
      .slice(this.#warnedCount)
      .map((message): UndatedNotice => ({ kind: 'restoreUnchecked', message }));
    if (events.length + warnings.length === 0) return;
    const ledger = events.reduce(checkedReplay, this.#ledger);
    const atMs = this.#local.host.clock.wallTimeMs();
    const notices = [...warnings, ...undated].map((notice) => ({ ...notice, atMs }));
    await this.#journal.write({ events, notices, ledger });
    this.#ledger = ledger;
    this.#warnedCount += warnings.length;
  }

  async #nextEntries(): Promise<readonly OutboxEntry[]> {
    const { again, position } = this.#ledger;
    const first = again.length === 0 ? [] : await this.#readThese(new Set(again));
    const entries = [...first];
    const records = readTopic(this.#local, {
      topic: this.topics.entries,
      from: { offset: position },
      until: { at: 'latest' },
      signal: this.#abort,
    });
    const { requestBytes } = this.#upstream.pace.limits;
    let bytes = 0;
    for await (const some of records) {
      for (const record of some) {
        const entry = toEntry(record);
        entries.push(entry);
        bytes += entry.sizeBytes;
      }
      if (entries.length >= ROUND_ENTRIES_MAX || bytes >= requestBytes) break;
    }
    return entries.slice(0, Math.max(first.length, ROUND_ENTRIES_MAX));
  }

  /** Entries that are sent again do not wait, because their times are not those by which other senders go. */
  async #admitted(entries: readonly OutboxEntry[]): Promise<readonly OutboxEntry[]> {
    const gate = sendGates.get(this);
    if (gate === undefined || entries.length === 0) return entries;
    const { again } = this.#ledger;
    const timesMs = entries.map(({ record }, at) => (at < again.length ? 0 : record.timestampMs));
    const reach = (): Promise<unknown> => this.#upstream.survey([], false);
    const count = await gate(timesMs, reach);
    if (this.#abort.aborted) throw this.#abort.reason;
    return entries.slice(0, count);
  }

  /** Reads entries by local offset. */
  async #readThese(locals: ReadonlySet<number>): Promise<readonly OutboxEntry[]> {
    const sorted = [...locals].sort((a, b) => a - b);
    const records = readTopic(this.#local, {
      topic: this.topics.entries,
      from: { offset: sorted[0]! },
      until: { offset: sorted.at(-1)! + 1 },
      signal: this.#abort,
    });
    const entries: OutboxEntry[] = [];
    for await (const some of records)
      for (const record of some) if (locals.has(record.offset)) entries.push(toEntry(record));
    checkFound(locals.size, entries.length);
    return entries;
  }

  async #trim(): Promise<void> {
    const unneededTo = heldFrom(this.#ledger);
    if (unneededTo - this.#trimmedTo < TRIM_ENTRIES) return;
    const copiedTo = Math.max(await this.#firstUncopied(), unneededTo - UNCOPIED_MAX);
    const offset = Math.min(unneededTo, copiedTo);
    if (offset - this.#trimmedTo < TRIM_ENTRIES) return;
    checkDeletion(this.#ledger, offset);
    const { entries: topic } = this.topics;
    await deleteRecords(this.#local, [{ topic, partition: OUTBOX_PARTITION, offset }]);
    this.#trimmedTo = offset;
  }

  /** Asks only about topics of which the sender no longer needs some entries. */
  async #firstUncopied(): Promise<number> {
    const { older = [] } = this.#ledger;
    const topics = older.filter(({ last }) => last >= this.#trimmedTo).map(({ topic }) => topic);
    const copied = [...new Set(topics)].filter(
      (topic) => this.#local.isMirrored?.(topic) === true && !this.#upstream.isWriteOnly(topic),
    );
    const all = await Promise.all(copied.map((it) => Uncopied.of(this.#local, this.#ledger, it)));
    return Math.min(...all.map(({ first }) => first));
  }

  #sendEvent(event: Parameters<Actor<typeof outboxSenderMachine>['send']>[0]): void {
    if (this.actor.getSnapshot().status === 'active') this.actor.send(event);
  }
}
