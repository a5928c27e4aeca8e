/**
 * Tells a script that the servers will undo its `syncTable` or `unsyncTable`. A new server of a deploy makes the same calls, and
 * they hold once its bridge has started. So the message waits until the process ends, or has gone on for long without a bridge.
 */
import { UNCLAIMED_MS, WAY_THROUGH } from './bridge/accepted-options.ts';
import type { AudienceKey } from './tables/audience.ts';
import { keyOf } from './tables/declarations.ts';

/** A program without a server has no logger and no clock of ours, so these come from its host. */
interface Host {
  readonly console: { error(message: string): void };
  readonly process?: Partial<Record<'on' | 'off', (event: 'exit', listener: () => void) => void>>;
  setTimeout(callback: () => void, ms: number): { unref?(): void };
  clearTimeout(timer: unknown): void;
}

// oxlint-disable-next-line no-restricted-globals -- they only time and print a message
const host = globalThis as unknown as Host;

export class UnheardCalls {
  /** For each audience, a function that drops its message. */
  readonly #waiting = new Map<string, () => void>();

  /** Replaces what was noted for the audience. Without an `objection`, its last call will hold. */
  note(call: string, audience: AudienceKey, objection: string | undefined): void {
    const name = JSON.stringify(keyOf(audience));
    this.#waiting.get(name)?.();
    if (objection === undefined) return;
    const drop = (): void => {
      this.#waiting.delete(name);
      host.clearTimeout(timer);
      host.process?.off?.('exit', report);
    };
    const report = (): void => {
      drop();
      host.console.error(
        `odradek: ${call} for ${audience.table_name} in ${audience.topic} does not hold unless this process is a server of the app and starts a bridge with the same pool: ${objection}. ${WAY_THROUGH}`,
      );
    };
    const timer = host.setTimeout(report, UNCLAIMED_MS);
    timer.unref?.();
    host.process?.on?.('exit', report);
    this.#waiting.set(name, drop);
  }

  /** The process has started a bridge, which reports for itself if its options do not hold. */
  clear(): void {
    for (const drop of this.#waiting.values()) drop();
  }
}
