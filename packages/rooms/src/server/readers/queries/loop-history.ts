/**
 * Remembers what a page's loop over a table with a view has been sent: the digest of its rows at each of its last positions.
 * A loop that cannot compare its rows, because it begins at a stored position or has too many rows, goes on from such
 * a position if the digest still holds. From any other it has to begin again.
 */
import type { Recipient } from '../recipient.ts';

const LOOPS_MAX = 1000;
/** A loop that stops a long load has not seen the messages that were still on their way. */
const POSITIONS_MAX = 256;

const byServer = /*@__PURE__*/ new WeakMap<Recipient['services'], Map<string, LoopHistory>>();

export class LoopHistory {
  /** By offset, the oldest first. */
  readonly #digests = new Map<number, number>();

  /** `name` is the `topic` of the `follow`. The history that was asked for least recently makes room for a new one. */
  static of({ services, output }: Recipient, room: string, name: string): LoopHistory {
    const all = byServer.get(services) ?? new Map<string, LoopHistory>();
    byServer.set(services, all);
    const key = JSON.stringify([output.writer, room, name]);
    const history = all.get(key) ?? new LoopHistory();
    all.delete(key);
    all.set(key, history);
    if (all.size > LOOPS_MAX) all.delete(all.keys().next().value!);
    return history;
  }

  digestAt(offset: number): number | undefined {
    return this.#digests.get(offset);
  }

  add(offset: number, digest: number): void {
    this.#digests.set(offset, digest);
    if (this.#digests.size > POSITIONS_MAX)
      this.#digests.delete(this.#digests.keys().next().value!);
  }

  /** To be called when the loop's rows turn out to be wrong. A position then no longer tells what the loop has. */
  clear(): void {
    this.#digests.clear();
  }
}
