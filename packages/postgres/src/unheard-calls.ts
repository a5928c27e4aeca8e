/**
 * Tells a script that the servers will undo its `syncTable` or `unsyncTable`. A new server of a deploy makes the same calls, and
 * they hold once its bridge has started. So the message waits until the process ends, or has gone on for long without a bridge.
 */
import { UNCLAIMED_MS } from './bridge/accepted-options.ts';
import type { ScriptHost } from './script-host.ts';
import type { AudienceKey } from './tables/audience.ts';
import { keyOf } from './tables/declarations.ts';

export class UnheardCalls {
  /** For each audience, a function that cancels its message. */
  readonly #waiting = new Map<string, () => void>();

  /** Replaces what was noted for the audience. Without a `warning`, its last call will hold. */
  note(host: ScriptHost, call: string, audience: AudienceKey, warning: string | undefined): void {
    const name = JSON.stringify(keyOf(audience));
    this.#waiting.get(name)?.();
    this.#waiting.delete(name);
    if (warning === undefined) return;
    const cancel = host.atExitOrAfter(UNCLAIMED_MS, () => {
      this.#waiting.delete(name);
      host.warn(`odradek: ${call} for ${audience.table_name} in ${audience.topic} ${warning}`);
    });
    this.#waiting.set(name, cancel);
  }

  /** The process has started a bridge, which reports for itself if its options do not hold. */
  clear(): void {
    for (const cancel of this.#waiting.values()) cancel();
    this.#waiting.clear();
  }
}
