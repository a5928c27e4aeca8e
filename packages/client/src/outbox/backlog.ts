/**
 * An outbox keeps records on a local broker until they have been delivered to a remote broker (the server). A `Backlog`
 * counts how many records are still pending, how many have been sent, and how many the server has refused.
 */
import { AbortSource } from '../support/abort-source.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerRecord } from '../consumer/fetched.ts';
import { listOffsets } from '../cluster/list-offsets.ts';
import { readTopic } from '../reader/reader.ts';
import type { ReadRecord } from '../reader/read-options.ts';
import { pause } from '../errors/retry.ts';
import { tellEarlier } from './backlog-listener.ts';
import type { BacklogListener, CopyListener } from './backlog-listener.ts';
import { toEntry } from './entry.ts';
import { Fates, fatesIn } from './fates.ts';
import type { Fate } from './fates.ts';
import { latestOf, readJournal, toJournalRecord } from './journal.ts';
import type { JournalSource } from './journal.ts';
import { EMPTY_LEDGER, isLossOf } from './ledger.ts';
import type { Ledger } from './ledger.ts';
import { latestNotices } from './notice.ts';
import type { Notice } from './notice.ts';
import { OUTBOX_PARTITION, ensureOutboxTopics } from './topics.ts';
import type { OutboxTopics } from './topics.ts';

/** The content of an outbox at one moment. */
export interface BacklogSnapshot {
  /** How many records wait to be sent, from all tabs. */
  readonly pending: number;
  readonly pendingBytes: number;
  /** When the oldest pending record was appended; undefined when none is pending. */
  readonly oldestTimestampMs: number | undefined;
  /** How many records were sent since the outbox was created. */
  readonly sent: number;
  /** How many records the server has refused since the outbox was created. */
  readonly refused: number;
  /** The latest unusual events that the outbox has reported (see `Notice`), at most 20. */
  readonly notices: readonly Notice[];
}

type Watcher = BacklogListener & Omit<CopyListener, 'lacksMore'>;

interface Waiting {
  readonly sizeBytes: number;
  readonly timestampMs: number;
}

const RETRY_MS = 250;
const LATEST = -1;
const EARLIEST = -2;
const LOST: Fate = {
  state: 'refused',
  errorName: 'StorageCleared',
  reason:
    'the storage of this browser was cleared, and it is not known whether the record was sent',
};

/**
 * Each browser tab has its own `Backlog`. It gets the counts by reading two topics on the local broker: one holds the
 * outbox's records, and the other (the journal) holds the result of each delivery, as written by the outbox's sender.
 */
export class Backlog {
  readonly #local: Cluster;
  readonly #topics: OutboxTopics;
  readonly #abort = new AbortSource();
  /**
   * Ends the current reads when the storage was cleared. They might not fail by themselves, because the new log may be
   * as long as the old one.
   */
  #reading = new AbortSource();
  readonly #changed: () => void;
  readonly #cutOff: () => void;
  readonly #listeners = new Map<Watcher, string>();
  /** The records that come after the sender's position, and those that the sender must send again. By local offset. */
  readonly #pending = new Map<number, Waiting>();
  #fates = new Fates();
  /**
   * The results that were known when the storage was last cleared. They belong to entries that were appended after the
   * moment `since` (see `moment`).
   */
  #former = { since: -1, fates: this.#fates };
  #ledger: Ledger = EMPTY_LEDGER;
  #pendingBytes = 0;
  #seenTo = 0;
  #notices: readonly Notice[] = [];
  /** The id of the topic with the entries. */
  #topicId: string | undefined;
  /** How often the storage was cleared. After each time, everything is read from the beginning. */
  #losses = 0;
  /** How often the local broker could not be reached. */
  #absences = 0;
  /** The value of `#absences` at the beginning of the last completed check for a cleared storage. */
  #sameAfter = 0;
  /** Entries are lost if they were appended at this moment or earlier (see `moment`). */
  #lostAfter = -1;
  #unsubscribe: () => void = () => {};
  /** Resolves when the results of earlier entries are loaded. */
  #recalling: Promise<void> | undefined;

  /** @param cutOff - is called when `local` was closed, and must close this backlog */
  constructor(local: Cluster, topics: OutboxTopics, changed: () => void, cutOff: () => void) {
    this.#local = local;
    this.#topics = topics;
    this.#changed = changed;
    this.#cutOff = cutOff;
  }

  /** Resolves when all pending entries are known. The results of earlier entries are then loaded in the background. */
  async open(): Promise<void> {
    await this.#lookWhetherLost();
    // After an absence, another broker with an empty storage may answer. Reads do not notice that if its log has
    // already become longer than the part of the old log that was read. So look after each absence.
    const { status } = this.#local;
    let isConnected = true;
    this.#unsubscribe = status.subscribe(() => {
      const wasConnected = isConnected;
      isConnected = status.getSnapshot().value === 'connected';
      if (wasConnected && !isConnected) this.#absences += 1;
      if (isConnected && !wasConnected) void this.#lookWhetherLost().catch(() => {});
    });
    const journal = { local: this.#local, topic: this.#topics.journal, signal: this.#reading };
    const { startOffset, endOffset, latest } = await latestOf(journal);
    const journalFrom = latest?.expectedOffset ?? startOffset;
    await this.#follow(journal.topic, journalFrom, endOffset, (record) => this.#journalled(record));
    const { entries } = this.#topics;
    const from = Math.max(await this.#offset(entries, EARLIEST), this.#firstPending());
    this.#seenTo = from;
    await this.#follow(entries, from, await this.#offset(entries, LATEST), (record) =>
      this.#appended(record),
    );
    this.#recalling = this.#recall(journal, startOffset, journalFrom);
  }

  snapshot(): BacklogSnapshot {
    const [oldest] = this.#pending.values();
    return {
      pending: this.#pending.size,
      pendingBytes: this.#pendingBytes,
      oldestTimestampMs: oldest?.timestampMs,
      sent: this.#ledger.sentCount,
      refused: this.#ledger.refusedCount,
      notices: this.#notices,
    };
  }

  /**
   * The present moment, for `fateOf`. It counts absences, because the storage is cleared only while the local broker
   * is away.
   */
  get moment(): number {
    return this.#absences;
  }

  /**
   * Returns undefined when the result is not known (any more). If the storage was cleared since `appendedAt`, another
   * entry may now have the same local offset.
   */
  fateOf(local: number, appendedAt = Infinity): Fate | undefined {
    if (appendedAt <= this.#lostAfter)
      return (appendedAt > this.#former.since && this.#former.fates.get(local)) || LOST;
    if (this.#pending.has(local)) return { state: 'pending' };
    return this.#fates.get(local);
  }

  /** See `Outbox.pendingAt`. The sender writes its plan to the journal before it sends a batch. */
  pendingAt({ topic, partition, offset, batch }: ConsumerRecord): number | undefined {
    const { plan, identity } = this.#ledger;
    if (plan === null || identity?.producerId !== batch.producerId) return undefined;
    const planned = plan.batches.find((it) => it.topic === topic && it.partition === partition);
    const isSame = planned?.baseSequence === batch.baseSequence && offset >= planned.upstreamEnd;
    return isSame ? planned.locals[offset - batch.baseOffset] : undefined;
  }

  /** Whether all entries before `end` are known here and have a result. */
  isSettledTo(end: number): boolean {
    if (this.#seenTo < end) return false;
    for (const local of this.#pending.keys()) if (local < end) return false;
    return true;
  }

  /**
   * Tells `listener` about the records of a topic: first those that wait already, then each new one. Returns a function
   * that ends this.
   */
  async watch(topic: string, listener: BacklogListener, copy?: CopyListener): Promise<() => void> {
    const later: (() => void)[] = [];
    // Records that arrive while the earlier ones are read follow after them.
    const waiting: Watcher = {
      appended: (entry) => later.push(() => listener.appended(entry)),
      settled: (local, fate) => later.push(() => listener.settled(local, fate)),
      cleared: () => later.push(() => listener.cleared()),
      lacks: (entry, fate) => later.push(() => copy?.lacks(entry, fate)),
      doubted: () => later.push(() => copy?.doubted()),
    };
    this.#listeners.set(waiting, topic);
    try {
      await tellEarlier(topic, listener, copy, {
        local: this.#local,
        entries: this.#topics.entries,
        signal: this.#reading,
        ledger: this.#ledger,
        firstPending: this.#pending.size > 0 ? this.#firstPending() : this.#seenTo,
        until: this.#seenTo,
        recalling: this.#recalling,
        fateOf: (local) => this.fateOf(local),
        start: () => this.#offset(this.#topics.entries, EARLIEST),
      });
    } finally {
      this.#listeners.delete(waiting);
    }
    for (const call of later) call();
    const watcher: Watcher = {
      appended: (entry) => listener.appended(entry),
      settled: (local, fate) => listener.settled(local, fate),
      cleared: () => listener.cleared(),
      lacks: (entry, fate) => copy?.lacks(entry, fate),
      doubted: () => copy?.doubted(),
    };
    this.#listeners.set(watcher, topic);
    return () => void this.#listeners.delete(watcher);
  }

  /** Returns the local offset after the last entry, from all tabs. */
  end(): Promise<number> {
    return this.#offset(this.#topics.entries, LATEST);
  }

  close(): void {
    this.#unsubscribe();
    for (const work of [this.#abort, this.#reading]) work.abort(new Error('the outbox was closed'));
  }

  #firstPending(): number {
    const { position, again } = this.#ledger;
    return Math.min(position, again[0] ?? position);
  }

  #appended(record: ReadRecord): void {
    const { position, again } = this.#ledger;
    const entry = toEntry(record);
    const { localOffset, sizeBytes, record: of } = entry;
    this.#seenTo = localOffset + 1;
    if (localOffset < position && !again.includes(localOffset)) {
      const fate = this.#fates.get(localOffset);
      for (const [watcher, topic] of this.#listeners)
        if (topic === entry.topic && fate?.state === 'sent') watcher.lacks(entry, fate);
      return;
    }
    this.#pending.set(localOffset, { sizeBytes, timestampMs: of.timestampMs });
    this.#pendingBytes += sizeBytes;
    for (const [listener, topic] of this.#listeners)
      if (topic === entry.topic) listener.appended(entry);
  }

  #journalled(record: ReadRecord): void {
    const journal = toJournalRecord(record);
    if (journal === undefined) return;
    this.#ledger = journal.ledger;
    this.#notices = latestNotices([...this.#notices, ...journal.notices]);
    for (const [watcher, topic] of this.#listeners)
      if (journal.events.some((event) => isLossOf(event, topic))) watcher.doubted();
    for (const [local, fate] of fatesIn(journal)) this.#settled(local, fate);
    // The server has lost these records, so they are pending again. Their sizes are not known any more.
    for (const local of journal.ledger.again) {
      this.#fates.delete(local);
      if (!this.#pending.has(local) && local < this.#seenTo)
        this.#pending.set(local, { sizeBytes: 0, timestampMs: record.timestampMs });
    }
  }

  #settled(local: number, fate: Fate): void {
    this.#fates.set(local, fate);
    for (const listener of this.#listeners.keys()) listener.settled(local, fate);
    const waiting = this.#pending.get(local);
    if (waiting === undefined) return;
    this.#pending.delete(local);
    this.#pendingBytes -= waiting.sizeBytes;
  }

  /** Loads the results of earlier entries, for callers that still ask for them. Does not retry after an error. */
  async #recall(journal: JournalSource, from: number, to: number): Promise<void> {
    const notices: Notice[] = [];
    try {
      for await (const records of readJournal(journal, from, to)) {
        notices.push(...records.flatMap((record) => record.notices));
        for (const [local, fate] of records.flatMap((record) => [...fatesIn(record)]))
          if (!this.#pending.has(local)) this.#fates.setEarlier(local, fate);
        this.#changed();
      }
      this.#notices = latestNotices([...notices, ...this.#notices]);
      this.#changed();
    } catch {
      // These results stay unknown, like those that the journal no longer has.
    }
  }

  /** Reads without end. Resolves when it has reached `until`. After errors of the local broker it continues. */
  #follow(
    topic: string,
    from: number,
    until: number,
    take: (record: ReadRecord) => void,
  ): Promise<void> {
    let next = from;
    return new Promise((resolve) => {
      if (next >= until) resolve();
      void (async () => {
        while (!this.#abort.aborted) {
          const losses = this.#losses;
          try {
            const options = { topic, from: { offset: next }, signal: this.#reading };
            for await (const records of readTopic(this.#local, options)) {
              if (this.#losses !== losses) break;
              for (const record of records) {
                take(record);
                next = record.offset + 1;
              }
              if (next >= until) resolve();
              this.#changed();
            }
          } catch {
            if (this.#local.isClosed) this.#cutOff();
            if (this.#abort.aborted) break;
            await pause(this.#local.host, RETRY_MS, this.#abort).catch(() => {});
            await this.#lookWhetherLost().catch(() => {});
            // Entries from `next` on may have been deleted. Deleted entries have a result.
            next = Math.max(next, await this.#offset(topic, EARLIEST).catch(() => next));
          }
          if (this.#losses !== losses) next = 0;
        }
        resolve();
      })();
    });
  }

  /** If the storage was cleared, the topics are created again here and get other ids. */
  async #lookWhetherLost(): Promise<void> {
    const absences = this.#absences;
    await ensureOutboxTopics(this.#local, this.#topics);
    const { topicId } = await this.#local.topic(this.#topics.entries);
    const known = this.#topicId;
    this.#topicId = topicId;
    if (known !== undefined && known !== topicId) this.#lostAll();
    this.#sameAfter = Math.max(this.#sameAfter, absences);
  }

  /**
   * The storage of the local broker was cleared. Callers that wait for a record are informed, and everything is
   * forgotten.
   */
  #lostAll(): void {
    const count = this.#pending.size;
    for (const local of [...this.#pending.keys()]) this.#settled(local, LOST);
    if (count > 0 || this.#seenTo > 0) {
      const message = `the storage of this browser was cleared: ${count} records are lost that were perhaps not sent`;
      const atMs = this.#local.host.clock.wallTimeMs();
      this.#notices = [{ kind: 'storageCleared', message, atMs }];
    }
    for (const listener of this.#listeners.keys()) listener.cleared();
    this.#changed();
    this.#pending.clear();
    this.#former = { since: this.#lostAfter, fates: this.#fates };
    this.#fates = new Fates();
    this.#ledger = EMPTY_LEDGER;
    this.#seenTo = 0;
    this.#losses += 1;
    this.#reading.abort(new Error('the storage was cleared'));
    this.#reading = new AbortSource();
    // This informs callers that wait for an entry that was never read here.
    this.#lostAfter = this.#sameAfter;
    this.#changed();
  }

  async #offset(topic: string, timestamp: number): Promise<number> {
    return (
      (await listOffsets(this.#local, topic, [OUTBOX_PARTITION], timestamp)).get(
        OUTBOX_PARTITION,
      ) ?? 0
    );
  }
}
