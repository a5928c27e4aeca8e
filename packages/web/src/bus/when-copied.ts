/**
 * A browser can keep a local copy of a topic that is stored on a server. `whenCopied` waits until this copy has caught
 * up with the server.
 */
import type { MirrorSnapshot } from '@odradek/broker/mirror';
import type { Cluster } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol/core';

type Mirroring = { readonly mirror: MirrorSnapshot | undefined };

export interface ReportingBus {
  readonly getSnapshot: () => Mirroring;
  readonly subscribe: (listener: () => void) => () => void;
  readonly server: Pick<Cluster, 'metadata'> | undefined;
}

/** For how long a page waits for the first answer of the server. A browser often does not know that it is offline. */
const FIRST_ANSWER_MS = 3_000;

/**
 * Resolves with true when the copy has all records of the server. Resolves with false if the copy cannot get these
 * records now, because the server does not have the topic or cannot be reached. Then there may be no copy at all.
 */
export function whenCopied(
  bus: ReportingBus,
  clock: Clock,
  topic: string,
  signal: AbortSignal,
): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (isCopied: boolean): void => {
      unsubscribe();
      clock.clearTimeout(timer);
      signal.removeEventListener('abort', abort);
      resolve(isCopied);
    };
    const abort = (): void => end(false);
    const check = (): void => {
      const isCopied = stateOf(bus.getSnapshot(), topic);
      if (isCopied !== undefined) end(isCopied);
    };
    const unsubscribe = bus.subscribe(check);
    const timer = clock.setTimeout(() => {
      if ((bus.getSnapshot().mirror?.state ?? 'connecting') === 'connecting') end(false);
    }, FIRST_ANSWER_MS);
    signal.addEventListener('abort', abort);
    check();
    // With a pattern in `mirror`, the report does not list topics that the server does not have.
    bus.server?.metadata({ topics: [topic] }).then(
      ({ topics }) => {
        if (topics[0]?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) end(false);
      },
      () => {},
    );
  });
}

/** Undefined while it is not known. */
function stateOf({ mirror }: Mirroring, topic: string): boolean | undefined {
  if (mirror === undefined || mirror.state === 'connecting') return undefined;
  const copy = mirror.topics.find((each) => each.topic === topic);
  if (mirror.state !== 'following' || (copy && copy.state !== 'mirrored')) return false;
  return copy?.lag === 0 ? true : undefined;
}
