/** The topics of a reader: a single one, or those that match a pattern (jms/topic-pattern.ts). */
import { backoffMs, type TimerHandle } from '@odradek/ports';
import { AmqpError } from '../errors.ts';
import type { Lease } from '../store/clients.ts';

export interface TopicSelection {
  /** The topic, or a name for the pattern that a topic could have. */
  readonly name: string;
  /** Only a pattern has this. It calls `onChange` when a topic is about to be created, until the result is called. */
  readonly watch?: (onChange: () => void) => () => void;
  /** The user's rights for the `known` topics have been checked before. */
  find(lease: Lease, known: readonly string[]): Promise<readonly string[]>;
}

export const oneTopic = (name: string): TopicSelection => ({ name, find: async () => [name] });

/** Kafka clients create topics and partitions without notice. */
export const LOOK_INTERVAL_MS = 30_000;
const FIRST_PAUSE_MS = 25;

export interface TopicFollower {
  /** Called at each look. After a failure, the next look calls it again. */
  onTopics(topics: readonly string[]): Promise<void>;
  /** The reader cannot go on. */
  onLimit(error: AmqpError): void;
}

/** Looks for the topics again and again, until the result is called. */
export function followTopics(
  lease: Lease,
  selection: TopicSelection,
  first: readonly string[],
  { onTopics, onLimit }: TopicFollower,
): () => void {
  const { host, retry } = lease.client.cluster;
  const { clock } = host;
  // A pattern must drop a deleted topic before the consumer gives up on it.
  const maxMs = Math.min(LOOK_INTERVAL_MS, selection.watch ? retry.timeoutMs / 2 : Infinity);
  let known = first;
  let [firstMs, looks] = [maxMs, 0];
  /** Undefined during a look. */
  let timer: TimerHandle | undefined;
  let isStopped = false;
  const plan = (): void => {
    if (!isStopped)
      timer = clock.setTimeout(() => void look(), backoffMs({ firstMs, maxMs }, looks));
  };
  const look = async (): Promise<void> => {
    timer = undefined;
    looks += 1;
    try {
      known = await selection.find(lease, known);
      if (!isStopped) await onTopics(known);
    } catch (error) {
      // If another error lasts, the fetches fail too, and report it.
      if (error instanceof AmqpError && error.kind === 'limit-exceeded') onLimit(error);
    }
    plan();
  };
  const unwatch = selection.watch?.(() => {
    const isSoon = firstMs === FIRST_PAUSE_MS && looks === 0;
    [firstMs, looks] = [FIRST_PAUSE_MS, 0];
    if (timer === undefined || isSoon) return;
    clock.clearTimeout(timer);
    plan();
  });
  // A topic may have been announced between the first look and now.
  if (unwatch !== undefined) firstMs = 40 * FIRST_PAUSE_MS;
  plan();
  return () => {
    isStopped = true;
    unwatch?.();
    if (timer !== undefined) clock.clearTimeout(timer);
  };
}
