/**
 * Holds the pages of this server from the start of its bridge until that has looked at the database, if the log may lack the first
 * copy of a table. From then on stale-rights.ts decides. A log that has all declared tables needs no database to go on.
 */
import type { BridgePort } from '@odradek/rooms/bridges';
import { isAmong, type Declarations } from '../tables/declarations.ts';
import { readMemory } from './accepted-options.ts';

const WARNING_MS = 60_000;
/** A bridge is stopped just before its server, whose pages must not get through in between. */
const AFTER_STOP_MS = 10_000;

async function uncopiedOf(
  port: BridgePort,
  declarations: Declarations,
  topics: readonly string[],
): Promise<readonly string[]> {
  const logs = (await port.sources()).map((source) => port.logOf(source));
  if (logs.length === 0) return topics;
  const uncopied: string[] = [];
  for (const topic of topics) {
    const declared = declarations.ownOf(topic)?.synced ?? [];
    if (declared.length === 0) continue;
    const memories = await Promise.all(logs.map((log) => readMemory(log, topic)));
    const known = memories.flatMap((memory) => memory?.definitions ?? []);
    if (!declared.every((it) => isAmong(known, it))) uncopied.push(topic);
  }
  return uncopied;
}

export class EarlyHold {
  readonly #port: BridgePort;
  readonly #isForReaders: boolean;
  /** Undefined when it has ended. */
  #undo: ((afterMs?: number) => void) | undefined;
  readonly #narrowing: Promise<void>;

  constructor(
    port: BridgePort,
    declarations: Declarations,
    rulesRead: readonly string[] | undefined,
  ) {
    const topics = rulesRead ?? [...port.app.topics.keys()];
    this.#port = port;
    this.#isForReaders = rulesRead === undefined;
    this.#hold(topics);
    // If the log cannot be read, the hold stays. The bridge's registration meets the same error, and reports it.
    this.#narrowing = uncopiedOf(port, declarations, topics).then(
      (uncopied) => this.#undo && this.#hold(uncopied),
      () => {},
    );
  }

  end(afterMs?: number): void {
    this.#undo?.(afterMs);
    this.#undo = undefined;
  }

  onBridgeStopped(): void {
    void this.#narrowing.then(() => this.end(AFTER_STOP_MS));
  }

  /** Replaces the topics of the hold. */
  #hold(topics: readonly string[]): void {
    if (topics.length === 0) return this.end();
    const { clock, logger } = this.#port;
    const release = this.#port.holdLocally({ topics, isForReaders: this.#isForReaders });
    const timer = clock.setTimeout(() => {
      logger.warn(
        'read rules may have to wait until the bridge has reached Postgres, because the log has no copy of these topics yet',
        { topics: topics.join() },
      );
      this.#hold(topics);
    }, WARNING_MS);
    this.#undo?.();
    this.#undo = (afterMs) => {
      clock.clearTimeout(timer);
      release(afterMs);
    };
  }
}
