/**
 * What an outbox's sender remembers about the records that it has sent, so that it can find out later whether the
 * server still has them. The latest batches are *kept*: their records are still in the outbox, and can be sent again.
 * Older batches are merged into a few *spans* for each partition, which are only enough to name their records.
 */
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import type { RecordRange } from './notice.ts';

/** A batch that the server has. Entry n is at offset `baseOffset` + n. */
export interface SentBatch extends TopicPartition {
  readonly baseOffset: number;
  readonly locals: readonly number[];
  /** See `markOf`. Earlier versions do not write it. */
  readonly mark?: number;
}

/** Consecutive batches of a partition. `baseOffset`, `count` and `mark` describe the last one. */
export interface SentSpan extends RecordRange {
  readonly baseOffset: number;
  readonly count: number;
  readonly mark?: number;
}

export interface SentHistory {
  /** Oldest first. */
  readonly kept: readonly SentBatch[];
  /** The batches before those in `kept`, oldest first. Earlier versions do not write it, and leave it unchanged. */
  readonly older?: readonly SentSpan[];
}

/** A span, or a kept batch with its `locals`. */
export type Sent = SentSpan & { readonly locals?: readonly number[] };

/** About how many sent entries are kept. */
export const KEPT_ENTRIES_MAX = 1000;
/** Each record of the journal contains the spans. A partition always keeps one, so there can be more. */
const SPANS_MAX = 32;

export function withSent(
  { kept, older = [] }: SentHistory,
  sent: readonly SentBatch[],
): Required<SentHistory> {
  const all = [...kept, ...sent];
  let count = 0;
  let first = all.length;
  while (first > 0 && count < KEPT_ENTRIES_MAX) count += all[--first]!.locals.length;
  const aged = all.slice(0, first).filter(hasOffset).map(spanOf);
  return { kept: all.slice(first), older: aged.reduce(withSpan, older) };
}

export const without = (
  { kept, older = [] }: SentHistory,
  isDropped: (sent: SentSpan) => boolean,
): Required<SentHistory> => ({
  kept: kept.filter((batch) => !isDropped(spanOf(batch))),
  older: older.filter((span) => !isDropped(span)),
});

/** Everything that was sent to each partition, oldest first, by `partitionKey`. */
export function sentByPartition({ kept, older = [] }: SentHistory): ReadonlyMap<string, Sent[]> {
  const byPartition = new Map<string, Sent[]>();
  const batches = kept.filter(hasOffset).map((it) => ({ ...spanOf(it), locals: it.locals }));
  for (const sent of [...older, ...batches]) {
    const known = byPartition.get(keyOf(sent));
    if (known === undefined) byPartition.set(keyOf(sent), [sent]);
    else known.push(sent);
  }
  return byPartition;
}

/** `parts` belong to one partition. Returns no range if there are none. */
export function rangeOf(parts: readonly RecordRange[]): readonly RecordRange[] {
  if (parts.length === 0) return [];
  const { topic, partition } = parts[0]!;
  const first = Math.min(...parts.map((part) => part.first));
  return [{ topic, partition, first, last: Math.max(...parts.map((part) => part.last)) }];
}

export const rangesOfTopic = (history: SentHistory, topic: string): readonly RecordRange[] =>
  [...sentByPartition(history).values()].flatMap(rangeOf).filter((it) => it.topic === topic);

const hasOffset = ({ baseOffset }: SentBatch): boolean => baseOffset >= 0;

const spanOf = ({ topic, partition, baseOffset, locals, mark }: SentBatch): SentSpan => ({
  topic,
  partition,
  first: locals[0]!,
  last: locals.at(-1)!,
  baseOffset,
  count: locals.length,
  ...(mark !== undefined && { mark }),
});

/** Above the limit, merges the two neighbours of a partition that cover the fewest local offsets together. */
function withSpan(spans: readonly SentSpan[], added: SentSpan): readonly SentSpan[] {
  const all = [...spans, added];
  if (all.length <= SPANS_MAX) return all;
  const previous = new Map<string, number>();
  let best: { readonly from: number; readonly into: number; readonly width: number } | undefined;
  for (const [into, span] of all.entries()) {
    const from = previous.get(keyOf(span));
    previous.set(keyOf(span), into);
    if (from === undefined) continue;
    const width = span.last - all[from]!.first;
    if (best === undefined || width < best.width) best = { from, into, width };
  }
  if (best === undefined) return all;
  const { from, into } = best;
  all[into] = { ...all[into]!, ...rangeOf([all[from]!, all[into]!])[0]! };
  return all.filter((_, at) => at !== from);
}
