/**
 * An outbox stores records locally and sends them to a server. This module remembers the result, or "fate", of each
 * record that was sent: where the server stored it, or why the server refused it.
 */
import type { JournalRecord } from './journal.ts';

/**
 * The result of an appended record:
 *
 * - 'pending': it has not been sent yet, or the answer has not arrived.
 * - 'sent': the server has it, at this offset.
 * - 'refused': the server does not accept it. `errorName` is Kafka's name of the error.
 */
export type Fate =
  | { readonly state: 'pending' }
  | {
      readonly state: 'sent';
      readonly topic: string;
      readonly partition: number;
      /** -1 when the server did not report it. */
      readonly offset: number;
    }
  | { readonly state: 'refused'; readonly errorName: string; readonly reason: string };

/** How many results are remembered. The oldest are forgotten first. */
export const FATES_MAX = 100_000;

/** The results that a record of the journal contains, by local offset. */
export function* fatesIn({
  events,
}: JournalRecord): Generator<readonly [number, Fate], void, undefined> {
  for (const event of events) {
    if (event.type !== 'settled') continue;
    for (const { topic, partition, baseOffset, locals } of event.sent)
      for (const [index, local] of locals.entries())
        yield [
          local,
          { state: 'sent', topic, partition, offset: baseOffset < 0 ? -1 : baseOffset + index },
        ];
    for (const { local, errorName, reason } of event.refused)
      yield [local, { state: 'refused', errorName, reason }];
  }
}

/** The latest results, by local offset. */
export class Fates {
  readonly #recent = new Map<number, Fate>();
  /** Results from before the outbox was opened. They are loaded in the background, and forgotten first. */
  readonly #earlier = new Map<number, Fate>();

  get(local: number): Fate | undefined {
    return this.#recent.get(local) ?? this.#earlier.get(local);
  }

  set(local: number, fate: Fate): void {
    this.#recent.set(local, fate);
    this.#forgetOldest();
  }

  /** Adds a result from before the outbox was opened, unless there is a newer one. */
  setEarlier(local: number, fate: Fate): void {
    if (this.#recent.has(local)) return;
    this.#earlier.set(local, fate);
    this.#forgetOldest();
  }

  delete(local: number): void {
    this.#recent.delete(local);
    this.#earlier.delete(local);
  }

  #forgetOldest(): void {
    if (this.#recent.size + this.#earlier.size <= FATES_MAX) return;
    const oldest = this.#earlier.size > 0 ? this.#earlier : this.#recent;
    oldest.delete(oldest.keys().next().value!);
  }
}
