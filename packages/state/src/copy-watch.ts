/** Watches a browser's copy of a server topic: whether it has caught up, and whether it may be read at all. */
import type { StateBus } from './state-bus.ts';

export interface CopyEvents {
  /** The copy has caught up, or cannot do so now. `exists` is false if the browser has no copy. */
  settled(exists: boolean): void;
  /** The topic cannot be copied. `settled` follows if that changes. */
  refused(error: Error): void;
}

export function watchCopy(
  bus: StateBus,
  topic: string,
  events: CopyEvents,
  signal: AbortSignal,
): void {
  let refusal: string | undefined;
  const settle = async (): Promise<void> => {
    const isCopied = await bus.mirrored?.(topic, signal);
    const exists = isCopied === true || (await hasTopic(bus, topic));
    if (!signal.aborted && refusal === undefined) events.settled(exists);
  };
  const settleSoon = (): void =>
    void settle().catch((error: Error) => signal.aborted || events.refused(error));
  const check = (): void => {
    const copy = bus.getSnapshot?.().mirror?.topics.find((it) => it.topic === topic);
    // A page whose login has expired must go on working, as it does offline.
    const reason =
      copy?.state === 'refused' && copy.isTemporary !== true
        ? (copy.reason ?? 'refused')
        : undefined;
    if (reason === refusal) return;
    refusal = reason;
    if (reason === undefined) settleSoon();
    else
      events.refused(new Error(`the topic ${topic} cannot be copied from the server: ${reason}`));
  };
  const unsubscribe = bus.subscribe?.(check);
  signal.addEventListener('abort', () => unsubscribe?.());
  check();
  settleSoon();
}

/** If the local broker does not answer, the topic may exist. The reader then keeps trying. */
async function hasTopic(bus: StateBus, topic: string): Promise<boolean> {
  const answer = await bus.cluster.metadata({ topics: [topic] }).catch(() => undefined);
  return answer === undefined || (answer.topics[0]?.partitions.length ?? 0) > 0;
}
