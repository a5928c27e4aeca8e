/**
 * Checks whether the server's log still holds what an outbox has sent. A server loses acknowledged records when it is
 * restored from a backup, or elects an unclean leader. Others may have written to the same offsets since, so the check
 * reads the batches and does not only compare offsets.
 *
 * A server loses the end of a log. So if it has the last batch that was sent to a partition, it has all earlier ones.
 * That holds only if no batch is sent to a partition whose loss has not been noticed. So the sender checks a partition
 * before it sends there, unless the server has answered without a pause since the last check.
 */
import type { Clock } from '@odradek/ports';
import { BatchVerdict, verdictOn } from '@odradek/protocol';
import type { RecordInput } from '@odradek/protocol';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { partitionOf } from './ledger.ts';
import type { JournalEvent, Ledger } from './ledger.ts';
import { describeRanges } from './notice.ts';
import type { RecordRange, UndatedNotice } from './notice.ts';
import { hasSameContent, isDistinctive } from './own-batch.ts';
import { rangeOf, sentByPartition } from './sent-history.ts';
import type { Sent, SentBatch } from './sent-history.ts';
import type { ServerLog } from './server-log.ts';
import { Stopwatch } from './stopwatch.ts';

export interface SentCheckOptions {
  readonly clock: Clock;
  readonly log: Pick<
    ServerLog,
    'read' | 'verdictOn' | 'recordsOf' | 'latestMs' | 'firstAfter' | 'epochOf' | 'endOfEpoch'
  >;
  readonly isWriteOnly: (topic: string) => boolean;
  /** The server's time, as far as it is known. */
  readonly serverTimeMs: () => Promise<number>;
  /** Reads records of the outbox by local offset. */
  readonly readOwn: (locals: readonly number[]) => Promise<readonly RecordInput[]>;
}

/** What the server has lost of one partition. */
export interface Loss {
  readonly event: Extract<JournalEvent, { type: 'server.wentBack' }>;
  readonly resent: readonly RecordRange[];
  readonly lost: readonly RecordRange[];
}

/** What the journal notes of partitions that the user may not read. */
export type Signs = Pick<Extract<JournalEvent, { type: 'settled' }>, 'latestMs' | 'leaderEpochs'>;

const { NONE, HELD, LOST, COMPACTED } = BatchVerdict;

/** After a longer pause, the server may have been replaced behind a gateway, or while the device slept. */
const PAUSE_MS_MAX = 2_000;
/** A search among all kept batches takes ten reads. Compacted batches add to them. */
const READS_MAX = 24;
/** Compaction keeps the header of a producer's last batch for `producer.id.expiration.ms`, by default twice as long. */
const HEADER_KEPT_MS = 12 * 3_600_000;

const GIVE_READ = 'give the user the right to read it';
const DELAY_COMPACTION = 'compaction has removed the last ones, so raise min.compaction.lag.ms';
const SEND_AGAIN = 'an earlier release has sent the last ones, so send a new one';

export class SentCheck {
  /** The messages about what cannot be checked, in the order in which they arose. */
  readonly warnings = new Set<string>();
  readonly #options: SentCheckOptions;
  /** The partitions that were checked since the last doubt. The sets are replaced, so that late results do not count. */
  #checked = new Set<string>();
  /** Those of them that were checked since the last pause. */
  #fresh = new Set<string>();
  /** Topics that the user may not read, at a server that gives no verdicts. Only their ends, leader epochs and timestamps are compared. */
  #unreadable = new Set<string>();
  /** Topics that the user may not read, and for which the server was asked whether it gives verdicts. */
  readonly #probed = new Set<string>();
  #sinceAnswer: Stopwatch | undefined;

  constructor(options: SentCheckOptions) {
    this.#options = options;
  }

  /** The server may have been replaced. All partitions are checked again. */
  doubt(): void {
    this.#checked = new Set();
    this.#unreadable = new Set();
    this.paused();
  }

  paused(): void {
    this.#fresh = new Set();
  }

  answered(): void {
    this.#sinceAnswer = new Stopwatch(this.#options.clock);
  }

  /** Call this before a step that sends requests. */
  noticePause(): void {
    if ((this.#sinceAnswer?.elapsedMs ?? Infinity) > PAUSE_MS_MAX) this.paused();
  }

  /** Returns a function that says whether there was a doubt or a pause since this call. */
  watch(): () => boolean {
    const fresh = this.#fresh;
    return () => this.#fresh !== fresh;
  }

  isFresh(partition: TopicPartition): boolean {
    return this.#fresh.has(keyOf(partition));
  }

  /** The partitions to which something was sent, and that were not checked since the last doubt. */
  due(ledger: Ledger): readonly TopicPartition[] {
    return [...sentByPartition(ledger)].flatMap(([key, [sent]]) =>
      this.#checked.has(key) ? [] : { topic: sent!.topic, partition: sent!.partition },
    );
  }

  /** What was sent to the partition, if no check could look at its batches. */
  unread(ledger: Ledger, partition: TopicPartition): readonly RecordRange[] {
    if (!this.#unreadable.has(partition.topic)) return [];
    return rangeOf(sentByPartition(ledger).get(keyOf(partition)) ?? []);
  }

  /**
   * For batches that the user may not read back, finds the leader epoch and the highest timestamp of their partition. If a later
   * one ever turns up in front of a batch's end, the log was written anew from there. Never rejects.
   */
  async signsOf(sent: readonly SentBatch[]): Promise<Signs> {
    const { log, isWriteOnly } = this.#options;
    const times: Record<string, number> = {};
    const leaderEpochs: Record<string, number> = {};
    const noteTime = async (batch: SentBatch): Promise<void> => {
      const latestMs = await log.latestMs(batch);
      const end = batch.baseOffset + batch.locals.length;
      if (latestMs >= 0 && (await log.firstAfter(batch, latestMs)) >= end)
        times[keyOf(batch)] = latestMs;
    };
    const noteEpoch = async (batch: SentBatch): Promise<void> => {
      const epoch = await log.epochOf(batch);
      if (epoch >= 0) leaderEpochs[keyOf(batch)] = epoch;
    };
    const probe = async (batch: SentBatch): Promise<void> => {
      const { topic, baseOffset, locals, mark } = batch;
      if (mark === undefined || this.#probed.has(topic)) return;
      this.#probed.add(topic);
      const told = await log.verdictOn(batch, { baseOffset, count: locals.length, mark });
      if (told === NONE) this.#warn(topic, GIVE_READ);
    };
    const unread = sent.filter(
      ({ topic, baseOffset }) =>
        baseOffset >= 0 && (this.#unreadable.has(topic) || isWriteOnly(topic)),
    );
    await Promise.allSettled(
      unread.flatMap((batch) => [noteTime(batch), noteEpoch(batch), probe(batch)]),
    );
    return unread.length > 0 ? { latestMs: times, leaderEpochs } : {};
  }

  /** For partitions that the user may not even describe. */
  skip(partitions: readonly TopicPartition[]): void {
    for (const partition of partitions) {
      this.#checked.add(keyOf(partition));
      this.#warn(partition.topic, GIVE_READ);
    }
  }

  #warn(topic: string, advice: string): void {
    this.warnings.add(
      `the outbox may not notice if a restore loses records of ${topic}: ${advice}`,
    );
  }

  /** A partition that `ends` lacks does not exist on the server any more. */
  async losses(
    ledger: Ledger,
    partitions: readonly TopicPartition[],
    ends: ReadonlyMap<string, number>,
  ): Promise<readonly Loss[]> {
    const [checked, fresh] = [this.#checked, this.#fresh];
    const history = sentByPartition(ledger);
    const losses = await Promise.all(
      partitions.map(async (each) => {
        const key = keyOf(each);
        const end = ends.get(key) ?? 0;
        const known = partitionOf(ledger, each.topic, each.partition);
        if (fresh.has(key) && end >= (known?.endOffset ?? 0)) return [];
        const { latestMs, leaderEpoch, sentAtMs } = known ?? {};
        const { log } = this.#options;
        const newFrom = await Promise.all([
          latestMs === undefined || end === 0 ? end : log.firstAfter(each, latestMs),
          leaderEpoch === undefined || end === 0 ? end : log.endOfEpoch(each, leaderEpoch),
        ]);
        const loss = await this.#lossOf(
          history.get(key) ?? [],
          Math.min(end, ...newFrom),
          sentAtMs,
        );
        if (loss !== undefined) return [loss];
        checked.add(key);
        fresh.add(key);
        return [];
      }),
    );
    // A server that has lost records of one partition has probably lost others.
    if (losses.some((loss) => loss.length > 0)) this.#checked = new Set(this.#fresh);
    this.answered();
    return losses.flat();
  }

  async #lossOf(
    sent: readonly Sent[],
    end: number,
    sentAtMs: number | undefined,
  ): Promise<Loss | undefined> {
    // A binary search for the last batch that is held and the first that is lost. It begins with the latest batch.
    let held = -1;
    let open = [...sent.keys()].filter((at) => sent[at]!.baseOffset + sent[at]!.count <= end);
    let lost = open.length;
    let isLastCompacted = false;
    for (let reads = 0; open.length > 0 && reads < READS_MAX; reads++) {
      const at = reads === 0 ? open.at(-1)! : open[open.length >> 1]!;
      const verdict = await this.#verdictOn(sent[at]!);
      if (verdict === HELD) held = at;
      else if (verdict === LOST) lost = at;
      else if (verdict === COMPACTED) isLastCompacted ||= at === sent.length - 1;
      open = open.filter((each) => each > held && each < lost && each !== at);
    }
    if (lost === sent.length) {
      if (held === lost - 1) return undefined;
      // So soon, compaction can have removed the header only if the batch was another producer's.
      const isForeign =
        isLastCompacted &&
        sentAtMs !== undefined &&
        (await this.#options.serverTimeMs()) - sentAtMs <= HEADER_KEPT_MS;
      if (!isForeign) {
        const { topic } = sent[0]!;
        if (!this.#unreadable.has(topic))
          this.#warn(topic, isLastCompacted ? DELAY_COMPACTION : SEND_AGAIN);
        return undefined;
      }
    }
    // A compacted batch is not sent again: if the server did have it, it would replace the later records of its keys.
    const missing = sent.slice(held + 1);
    const resent = sent.slice(lost).filter(({ locals }) => locals !== undefined);
    const { topic, partition, baseOffset: doubtedFrom } = missing[0]!;
    const endOffset = Math.min(end, sent[lost]?.baseOffset ?? end);
    return {
      event: { type: 'server.wentBack', topic, partition, endOffset, doubtedFrom },
      resent: rangeOf(resent),
      lost: rangeOf(missing.slice(0, missing.length - resent.length)),
    };
  }

  async #verdictOn(sent: Sent): Promise<number> {
    const { topic, baseOffset, count, mark, locals } = sent;
    if (this.#unreadable.has(topic) || (mark === undefined && locals === undefined)) return NONE;
    const { log, readOwn, isWriteOnly } = this.#options;
    const batches = isWriteOnly(topic) ? 'unreadable' : await log.read(sent, baseOffset);
    if (typeof batches === 'number') return HELD;
    if (batches === 'unreadable') {
      const told =
        mark === undefined ? NONE : await log.verdictOn(sent, { baseOffset, count, mark });
      if (told === NONE) {
        this.#unreadable.add(topic);
        this.#warn(topic, GIVE_READ);
      }
      return told;
    }
    const batch = batches[0]!;
    const verdict = verdictOn(sent, batch);
    const isIdentified = mark !== undefined && isDistinctive(batch.baseSequence);
    if (verdict !== HELD || locals === undefined || isIdentified) return verdict;
    const [stored, own] = await Promise.all([log.recordsOf(batch), readOwn(locals)]);
    return stored.every((record) => hasSameContent(record, own[record.index])) ? HELD : LOST;
  }
}

/** One notice for all partitions. None if nothing is lost. */
export function noticeOfLosses(losses: readonly Omit<Loss, 'event'>[]): readonly UndatedNotice[] {
  if (losses.length === 0) return [];
  const resent = losses.flatMap((loss) => loss.resent);
  const lost = losses.flatMap((loss) => loss.lost);
  const message = [
    'the server has lost records that it had acknowledged, for example because it was restored from a backup',
    ...(resent.length > 0 ? [`The outbox sends these again: ${describeRanges(resent)}`] : []),
    ...(lost.length > 0 ? [`It cannot send these again: ${describeRanges(lost)}`] : []),
  ].join('. ');
  return [{ kind: 'serverWentBack', message, resent, lost }];
}
