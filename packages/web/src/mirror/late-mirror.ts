/**
 * Starts the mirror, which copies topics from a server to the broker in this browser. The broker starts first, without
 * waiting for the mirror's code to load. This lets a page read previously copied records immediately, even when it is
 * offline. As long as no tab wants a topic, the code is not loaded at all.
 */
import type { Broker } from '@odradek/broker';
import type { MirrorSnapshot } from '@odradek/broker/mirror';
import type { Credentials } from '../credentials/token-source.ts';
import { pause } from '../timing.ts';
import type { Wishes } from './all-wishes.ts';
import type { MirrorOptions } from './selection.ts';
import type { StartedMirror } from './start-mirror.ts';

export interface LateMirrorOptions {
  /** The name of the bus. */
  readonly name: string;
  readonly mirror: MirrorOptions;
  readonly credentials?: Credentials;
  readonly wishes?: Wishes;
}

const RETRY_MS = 5_000;

export class LateMirror {
  #isNeeded = false;
  #started: StartedMirror | undefined;
  #reason: string | undefined;

  constructor(broker: Broker, options: LateMirrorOptions) {
    const { mirror, wishes } = options;
    const startIfNeeded = (): void => {
      if (this.#isNeeded) return;
      this.#isNeeded =
        wishes === undefined ||
        wishes.isIncomplete ||
        [mirror, ...wishes.selections].some(({ topics }) => topics.length > 0);
      if (this.#isNeeded) void this.#start(broker, options);
    };
    const unsubscribe = wishes?.subscribe(startIfNeeded) ?? (() => {});
    broker.stopped.then(unsubscribe, unsubscribe);
    startIfNeeded();
  }

  /** Undefined until a tab has wanted a topic. */
  getSnapshot(): MirrorSnapshot | undefined {
    if (!this.#isNeeded) return undefined;
    const reason = this.#reason;
    return (
      this.#started?.getSnapshot() ?? {
        state: 'connecting',
        topics: [],
        notices: [],
        ...(reason !== undefined && { reason }),
      }
    );
  }

  async #start(broker: Broker, options: LateMirrorOptions): Promise<void> {
    const { name, mirror, credentials, wishes } = options;
    while (broker.isReady)
      try {
        const { startMirror } = await import('./start-mirror.ts');
        if (broker.isReady) this.#started = startMirror(broker, name, mirror, credentials, wishes);
        return;
      } catch (error) {
        this.#reason = String(error);
        await pause(RETRY_MS);
      }
  }
}
