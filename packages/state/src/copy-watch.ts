/** Watches a browser's copy of a server topic: whether it has caught up, and whether it may be read at all. */
import { BrokerError } from '@odradek/client/errors';
import { backoffMs, type Backoff } from '@odradek/ports';
import { pause } from './pause.ts';
import type { StateBus } from './state-bus.ts';

export interface CopyEvents {
  /** The copy has caught up, or cannot do so now. `exists` is false if the browser has no copy. */
  settled(exists: boolean): void;
  /** The topic cannot be copied. `settled` follows if that changes. */
  refused(error: Error): void;
}

const QUESTIONS: Backoff = { firstMs: 500, maxMs: 30_000 };

export function watchCopy(
  bus: StateBus,
  topic: string,
  events: CopyEvents,
  signal: AbortSignal,
): void {
  let refusal: string | undefined;
  /** Why the server refuses a topic that the status does not list. A pattern in `mirror` finds no such topic. */
  let denial: string | undefined;
  let isSettled = false;
  let isAsking = false;
  let questions = 0;
  const settle = async (): Promise<void> => {
    const isCopied = await bus.mirrored?.(topic, signal);
    const exists = isCopied === true || (await hasTopic(bus, topic));
    if (signal.aborted || refusal !== undefined) return;
    isSettled = true;
    events.settled(exists);
  };
  const settleSoon = (): void =>
    void settle().catch((error: Error) => signal.aborted || events.refused(error));
  const ask = async (): Promise<void> => {
    isAsking = true;
    const answer = await bus.server?.metadata({ topics: [topic] }).catch(() => undefined);
    const code = answer?.topics[0]?.errorCode;
    const error = code ? new BrokerError(code) : undefined;
    if (code !== undefined) denial = error?.retriable === false ? error.errorName : undefined;
    // The question that `mirrored` has asked may have failed.
    if (questions > 0 && error?.errorName === 'UNKNOWN_TOPIC_OR_PARTITION') settleSoon();
    check();
    await pause(bus, backoffMs(QUESTIONS, questions++), signal);
    isAsking = false;
    check();
  };
  const check = (): void => {
    if (signal.aborted || bus.cluster.isClosed) return;
    const mirror = bus.getSnapshot?.().mirror;
    const copy = mirror?.topics.find((it) => it.topic === topic);
    if (copy !== undefined) denial = undefined;
    else if (mirror?.state === 'following' && !isSettled && !isAsking) void ask();
    // A page whose login has expired must go on working, as it does offline.
    const reason =
      copy?.state === 'refused' && copy.isTemporary !== true ? (copy.reason ?? 'refused') : denial;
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
