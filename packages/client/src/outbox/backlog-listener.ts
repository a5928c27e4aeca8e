/** What an outbox tells a listener about the records of one topic, and how a new listener learns of the earlier ones. */
import type { AbortSignalLike } from '@odradek/ports';
import type { Cluster } from '../cluster/cluster.ts';
import { BrokerError } from '../errors/errors.ts';
import { readTopic } from '../reader/reader.ts';
import { toEntry } from './entry.ts';
import type { OutboxEntry } from './entry.ts';
import type { Fate } from './fates.ts';
import type { Ledger } from './ledger.ts';
import { Uncopied, type SentFate } from './uncopied.ts';

/** Is told about the records of one topic that wait for the server. */
export interface BacklogListener {
  /** A record waits. It is called once for each record, in the order of their local offsets. */
  appended(entry: OutboxEntry): void;
  /** The record was sent or refused. It is also called for records of other topics. */
  settled(localOffset: number, fate: Fate): void;
  /** The storage was cleared, so all records that waited are lost. */
  cleared(): void;
}

/** Is told about the records that the server has, but the local broker's copy of their topic does not have yet. */
export interface CopyListener {
  /**
   * Is called in place of `BacklogListener.appended` for a record that is sent already, in the same order. The copy may have got the record
   * just now.
   */
  lacks(entry: OutboxEntry, fate: SentFate): void;
  /**
   * The copy lacks more records than the outbox has kept, so `lacks` is not called for the oldest. The copy has those when each
   * partition in `ends` has reached its offset.
   */
  lacksMore(ends: ReadonlyMap<number, number>): void;
  /** The server has lost records of the topic, or the whole topic. The copy may never get those that were sent. */
  doubted(): void;
}

/** What a `Backlog` knows when a listener begins. */
export interface Earlier {
  readonly local: Cluster;
  /** The outbox's topic. */
  readonly entries: string;
  readonly signal: AbortSignalLike;
  readonly ledger: Ledger;
  readonly firstPending: number;
  /** The listener gets the entries from this local offset on in another way. */
  readonly until: number;
  /** Resolves when `fateOf` also knows the results from before the outbox was opened. */
  readonly recalling: Promise<void> | undefined;
  fateOf(local: number): Fate | undefined;
  /** The local offset of the first entry that is not deleted. */
  start(): Promise<number>;
}

export async function tellEarlier(
  topic: string,
  listener: BacklogListener,
  copy: CopyListener | undefined,
  earlier: Earlier,
): Promise<void> {
  const { local: cluster, entries, signal, until } = earlier;
  const uncopied = copy && (await Uncopied.of(cluster, earlier.ledger, topic));
  if (uncopied?.areKept === false) await earlier.recalling;
  const ifUncopied = (local: number): SentFate | undefined =>
    uncopied?.fateOf(local, earlier.fateOf(local));
  let next = Math.min(earlier.firstPending, uncopied?.first ?? until);
  let deletedTo = 0;
  while (next < until)
    try {
      const range = { from: { offset: next }, until: { offset: until } };
      for await (const records of readTopic(cluster, { topic: entries, signal, ...range }))
        for (const entry of records.map(toEntry).filter((it) => it.topic === topic)) {
          const local = entry.localOffset;
          const fate = ifUncopied(local);
          if (fate !== undefined) copy!.lacks(entry, fate);
          else if (earlier.fateOf(local)?.state === 'pending') listener.appended(entry);
          next = local + 1;
        }
      break;
    } catch (error) {
      // The sender has deleted entries, perhaps just now.
      const isDeleted = error instanceof BrokerError && error.errorName === 'OFFSET_OUT_OF_RANGE';
      const start = isDeleted ? await earlier.start() : next;
      if (start <= next) throw error;
      deletedTo = start;
      next = start;
    }
  const ends = uncopied?.missingEnds(deletedTo, until, (local) => earlier.fateOf(local));
  if (ends !== undefined && ends.size > 0) copy!.lacksMore(ends);
}
