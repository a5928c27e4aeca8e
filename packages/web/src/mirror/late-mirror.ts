/**
 * Starts the mirror, which copies topics from a server to the broker in this browser. The broker starts first, without
 * waiting for the mirror's code to load. This lets a page read previously copied records immediately, even when it is
 * offline.
 */
import type { Broker } from '@odradek/broker';
import type { MirrorSnapshot } from '@odradek/broker/mirror';
import type { Credentials } from '../credentials/token-source.ts';
import { createBrowserClock } from '../host.ts';
import type { MirrorOptions } from './selection.ts';
import type { StartedMirror, startMirror } from './start-mirror.ts';

const RETRY_MS = 5_000;

export class LateMirror {
  readonly #clock = createBrowserClock();
  #started: StartedMirror | undefined;
  #reason: string | undefined;

  constructor(broker: Broker, name: string, options: MirrorOptions, credentials?: Credentials) {
    void this.#start(broker, name, options, credentials);
  }

  getSnapshot(): MirrorSnapshot {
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

  async #start(...[broker, ...options]: Parameters<typeof startMirror>): Promise<void> {
    while (broker.isReady)
      try {
        const { startMirror } = await import('./start-mirror.ts');
        if (broker.isReady) this.#started = startMirror(broker, ...options);
        return;
      } catch (error) {
        this.#reason = String(error);
        await new Promise<void>((resolve) => void this.#clock.setTimeout(resolve, RETRY_MS));
      }
  }
}
