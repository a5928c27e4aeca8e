/**
 * A local broker can keep a copy of a server's topic. A sent record is *uncopied* until that copy has it, too. If the
 * network fails in between, only the outbox has the record for an application that shows the topic.
 */
import { fetchApi } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { eachLeader, lookUpOffsets, timestampOf } from '../consumer/offset-lookup.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import { ClientError, check } from '../errors/errors.ts';
import type { Fate } from './fates.ts';
import { sentByPartition } from './sent-history.ts';
import type { Sent, SentHistory } from './sent-history.ts';

export type SentFate = Extract<Fate, { readonly state: 'sent' }>;

/** The outbox keeps at most this many entries for copies that are behind, because a copy may never catch up. */
export const UNCOPIED_MAX = 10_000;

/** The uncopied records of one topic, at one moment. */
export class Uncopied {
  /** No record before this local offset is uncopied. Infinity if none is. */
  readonly first: number;
  /** Whether `fateOf` knows all of them. Otherwise the earlier ones are only in the journal. */
  readonly areKept: boolean;
  readonly #topic: string;
  readonly #ends: ReadonlyMap<number, number>;
  readonly #kept = new Map<number, SentFate>();
  /** The spans that end with an uncopied record. Only the journal tells where their other records are. */
  readonly #spans: readonly Sent[];

  static async of(local: Cluster, history: SentHistory, topic: string): Promise<Uncopied> {
    const sent = [...sentByPartition(history).values()].flat().filter((it) => it.topic === topic);
    return new Uncopied(topic, sent, sent.length > 0 ? await endsOfCopy(local, topic) : new Map());
  }

  private constructor(topic: string, sent: readonly Sent[], ends: ReadonlyMap<number, number>) {
    this.#topic = topic;
    this.#ends = ends;
    const lacking = sent.filter((it) => this.#lacks(it.partition, it.baseOffset + it.count - 1));
    this.first = Math.min(...lacking.map(({ first }) => first));
    this.#spans = lacking.filter(({ locals }) => locals === undefined);
    this.areKept = this.#spans.length === 0;
    for (const { partition, baseOffset, locals = [] } of lacking)
      for (const [at, local] of locals.entries())
        this.#kept.set(local, { state: 'sent', topic, partition, offset: baseOffset + at });
  }

  /** Where the server has an entry, if it is uncopied. `known` is what the caller knows of it. */
  fateOf(local: number, known: Fate | undefined): SentFate | undefined {
    const fate = known ?? this.#kept.get(local);
    if (fate?.state !== 'sent' || fate.topic !== this.#topic) return undefined;
    return this.#lacks(fate.partition, fate.offset) ? fate : undefined;
  }

  /**
   * How far each partition of the copy must get to have the records that the outbox cannot supply. These are the entries
   * before `start`, which are deleted, and those whose fate is forgotten. A partition that needs nothing is left out.
   */
  missingEnds(
    start: number,
    until: number,
    known: (local: number) => Fate | undefined,
  ): ReadonlyMap<number, number> {
    const ends = new Map<number, number>();
    /** The partitions that may still have such a record, each with the offset of the oldest one that can be supplied. */
    const open = new Map<number, number>(this.#spans.map((it) => [it.partition, Infinity]));
    let local = until - 1;
    for (; local >= this.first && open.size > 0; local--) {
      const fate = known(local) ?? this.#kept.get(local);
      if (fate === undefined) break;
      if (fate.state !== 'sent' || fate.topic !== this.#topic || !open.has(fate.partition))
        continue;
      if (local >= start && this.#lacks(fate.partition, fate.offset)) {
        open.set(fate.partition, fate.offset);
      } else {
        open.delete(fate.partition);
        ends.set(fate.partition, fate.offset + 1);
      }
    }
    for (const { partition, first, baseOffset, count } of this.#spans)
      if (first <= local && open.has(partition))
        ends.set(partition, Math.min(baseOffset + count, open.get(partition)!));
    return new Map([...ends].filter(([partition, end]) => this.#lacks(partition, end - 1)));
  }

  #lacks(partition: number, offset: number): boolean {
    return offset >= (this.#ends.get(partition) ?? 0);
  }
}

/** By partition. A copy that does not exist, or cannot be read now, counts as empty. */
async function endsOfCopy(local: Cluster, topic: string): Promise<ReadonlyMap<number, number>> {
  const ends = new Map<number, number>();
  try {
    const { topics } = await local.metadata({ topics: [topic] });
    const wanted = (topics[0]?.partitions ?? []).map(({ partitionIndex }) => ({
      topic,
      partition: partitionIndex,
      timestamp: timestampOf('latest'),
    }));
    // A copy names the end of its source as its latest offset. Only the answer to a fetch has its own.
    const latest = await lookUpOffsets(local, wanted, false);
    await eachLeader(local, wanted, async (nodeId, led) => {
      const partitions = led.map((place) => ({
        partition: place.partition,
        fetchOffset: latest.get(keyOf(place))?.offset ?? 0,
        partitionMaxBytes: 1,
      }));
      const { responses } = await local.ask(nodeId, fetchApi, {
        maxWaitMs: 0,
        minBytes: 0,
        topics: [{ topic, partitions }],
        forgottenTopicsData: [],
      });
      for (const { partitionIndex, errorCode, highWatermark } of responses[0]?.partitions ?? []) {
        check(errorCode, { api: 'Fetch' });
        ends.set(partitionIndex, highWatermark);
      }
    });
  } catch (error) {
    if (!(error instanceof ClientError) || local.isClosed) throw error;
  }
  return ends;
}
