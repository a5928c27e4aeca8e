/**
 * A cluster link copies topics from a source cluster to this cluster. This module waits until a link can end without
 * leaving records behind: the copies must have caught up, and producers must have stopped writing to the source.
 */
import type { Clock } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import type { LinkSource } from './link-source.ts';
import type { LinkServices } from './services.ts';

export interface CompletionOptions {
  readonly services: Pick<LinkServices, 'clock' | 'image' | 'replicas'>;
  readonly source: LinkSource;
  /** As in the mirror: null for all topics of the source. */
  readonly topics: readonly string[] | null;
  readonly isWanted: (topic: string) => boolean;
  /** Whether the copy is known to have the source's records, and not only its offsets. */
  readonly isVerified: (topic: string) => boolean;
  /** Called for a topic of the source that has no copy yet. */
  readonly onMissing: (topic: string) => void;
  /** Called after each check that finds the copies incomplete. */
  readonly onIncomplete: (reason: string) => void;
  readonly isStopped: () => boolean;
}

/** The interval between two checks. */
const CHECK_MS = 1_000;
/** After this time without progress, the wait fails. */
const WITHOUT_PROGRESS_MS_MAX = 60_000;

/** What one check has found. */
interface Rest {
  /**
   * The number of offsets that are not copied yet. Each topic without a complete copy and each open transaction adds 1.
   */
  readonly size: number;
  /** The ends of all partitions at the source. */
  readonly ends: string;
  /** Why the copies are not complete. */
  readonly reason: string;
}

/** A reason why waiting does not help: an operator must change something first. */
class Obstacle extends Error {}

/** Rejects with the reason if there is no progress for a minute. */
export const untilComplete = async (options: CompletionOptions): Promise<void> => {
  const { clock } = options.services;
  let least = Infinity;
  let progressMs = clock.monotonicMs();
  let completeEnds: string | undefined;
  while (!options.isStopped()) {
    const rest = await restOf(options);
    // The copies must be complete in two consecutive checks, with the same end offsets at the source. If an end offset
    // has moved, a producer is still writing, and its later records would not be copied if the link ended now.
    if (rest.size === 0 && rest.ends === completeEnds) return;
    const reason =
      rest.size === 0 && completeEnds !== undefined
        ? 'the source still receives records: stop its producers'
        : rest.reason;
    completeEnds = rest.size === 0 ? rest.ends : undefined;
    if (rest.size < least) {
      least = rest.size;
      progressMs = clock.monotonicMs();
    }
    if (clock.monotonicMs() - progressMs > WITHOUT_PROGRESS_MS_MAX)
      throw new Error(`no progress for ${WITHOUT_PROGRESS_MS_MAX / 1_000} seconds: ${reason}`);
    if (reason !== '') options.onIncomplete(reason);
    await pause(clock, CHECK_MS);
  }
  throw new Error('the link was stopped');
};

const restOf = async (options: CompletionOptions): Promise<Rest> => {
  try {
    return await compare(options);
  } catch (error) {
    if (error instanceof Obstacle) throw error;
    const reason = messageOf(error);
    return {
      size: Infinity,
      ends: '',
      reason: `the source does not answer (${reason}). If it is lost, force the promotion`,
    };
  }
};

const compare = async ({
  services: { image, replicas },
  source,
  topics,
  isWanted,
  isVerified,
  onMissing,
}: CompletionOptions): Promise<Rest> => {
  let size = 0;
  let reason = '';
  const ends: string[] = [];
  const add = (more: number, why: string): void => {
    if (more <= 0) return;
    size += more;
    reason ||= why;
  };
  for (const { name, isInternal, partitions, topicId } of (await source.describe(topics)).topics) {
    if (isInternal || partitions.length === 0 || !isWanted(name)) continue;
    const copy = image.topics.get(name);
    if (copy !== undefined && copy.mirrorOf === undefined)
      throw new Obstacle(
        `topic "${name}" is not copied, because a topic with this name exists here and is not a copy: delete it, or create a link for other topics`,
      );
    if (copy?.mirrorOf?.topicId !== topicId || copy.partitions.length < partitions.length) {
      onMissing(name);
      add(1, `topic "${name}" is not copied yet`);
      continue;
    }
    const sourceEnds = await source.endsOf(name, partitions.length);
    sourceEnds.forEach((end, partition) => {
      ends.push(`${name}/${partition}=${end}`);
      const log = replicas.get(name, partition)?.log;
      const ownEnd = log?.highWatermark ?? 0;
      add(end - ownEnd, `${name}-${partition} is ${end - ownEnd} offsets behind`);
      if (log !== undefined && log.lastStableOffset < log.highWatermark)
        add(1, `${name}-${partition} has an open transaction at the source`);
    });
    if (!isVerified(name)) add(1, `topic "${name}" is not compared with the source yet`);
  }
  return { size, reason, ends: ends.join() };
};

const pause = (clock: Clock, timeMs: number): Promise<void> =>
  new Promise((resolve) => void clock.setTimeout(resolve, timeMs));
