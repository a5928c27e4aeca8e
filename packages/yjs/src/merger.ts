/**
 * Replaces a document's entries by their merged state. A merge removes only what its own state contains, and only after
 * the server has accepted that. So merges at the same time lose nothing, and claims only save work.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { Rows } from '@odradek/rooms';
import * as Y from 'yjs';
import type { Entries } from './entries.ts';
import type { DocumentError } from './errors.ts';
import { CLAIMS } from './format.ts';
import { OVER_QUOTA, accepted, type RowWriter } from './row-writer.ts';
import type { Fields } from './topic.ts';

const REST_BYTES_MIN = 4096;
/** With Base64, a reader then downloads at most 5/3 of the merged state. */
const REST_SHARE_MAX = 1 / 4;
/** A writer that has not given up its claim after this time counts as gone. */
const CLAIM_MS = 30_000;

export interface MergerParts {
  readonly rows: Rows<Fields>;
  readonly entries: Entries;
  readonly writer: RowWriter;
  readonly clock: Clock;
  readonly onFailed: (error: unknown) => void;
}

export class Merger {
  readonly #parts: MergerParts;
  #state: 'idle' | 'claiming' | 'merging' | 'stopped' = 'idle';
  /** The claim that is first in line, and when it was first seen there. */
  #first = { name: '', sinceMs: 0 };
  #timer: TimerHandle | undefined;
  /** It grows after a merge for which a quota had no space. */
  #restBytesMin = REST_BYTES_MIN;

  constructor(parts: MergerParts) {
    this.#parts = parts;
  }

  /** Call it after each change of the rows. */
  check(): void {
    const { rows, writer } = this.#parts;
    if (this.#state === 'claiming' && !rows.isPending(CLAIMS)) this.#afterClaim();
    else if (this.#state === 'idle' && this.#isDue() && !this.#isOthersTurn()) {
      const gone = Object.fromEntries(this.#claims().map((name) => [name, undefined]));
      this.#run(writer.set(CLAIMS, { ...gone, [writer.id]: '' }), 'claiming');
    }
  }

  stop(): void {
    this.#state = 'stopped';
    if (this.#timer !== undefined) this.#parts.clock.clearTimeout(this.#timer);
  }

  #claims(): string[] {
    return Object.keys(this.#parts.rows.get(CLAIMS)?.value ?? {});
  }

  #isDue(): boolean {
    const { largest, rest } = this.#parts.entries.weigh();
    return rest > Math.max(this.#restBytesMin, largest * REST_SHARE_MAX);
  }

  #isOthersTurn(): boolean {
    const { clock, writer } = this.#parts;
    const name = this.#claims().find((claim) => claim !== writer.id) ?? '';
    if (name !== this.#first.name) this.#first = { name, sinceMs: clock.monotonicMs() };
    const leftMs = this.#first.sinceMs + CLAIM_MS - clock.monotonicMs();
    if (name === '' || leftMs <= 0) return false;
    this.#timer ??= clock.setTimeout(() => {
      this.#timer = undefined;
      this.check();
    }, Math.ceil(leftMs));
    return true;
  }

  #afterClaim(): void {
    const { writer } = this.#parts;
    const hasWon = this.#claims()[0] === writer.id && this.#isDue();
    this.#first = { name: '', sinceMs: 0 };
    const merged = hasWon ? this.#merge() : Promise.resolve();
    this.#run(
      merged.then(() => writer.unset(CLAIMS, [writer.id])),
      'idle',
    );
  }

  async #merge(): Promise<void> {
    const { entries, writer } = this.#parts;
    const replaced = [...entries.complete.values()];
    const { rest } = entries.weigh();
    const { pieces, writes } = writer.addCopy(Y.encodeStateAsUpdate(entries.toDoc()));
    const results = await Promise.allSettled(writes.map(async (write) => accepted([await write])));
    const failure = results.find((result) => result.status === 'rejected');
    if (failure === undefined) {
      this.#restBytesMin = REST_BYTES_MIN;
      await writer.remove(replaced);
    } else if ((failure.reason as DocumentError).errorName === OVER_QUOTA) {
      this.#restBytesMin = 2 * rest;
      await writer.removePieces(pieces.filter((_, at) => results[at]!.status === 'fulfilled'));
    } else throw failure.reason;
  }

  #run(last: ReturnType<RowWriter['set']>, next: 'claiming' | 'idle'): void {
    this.#state = 'merging';
    last
      .then((write) => accepted([write]))
      .then(() => {
        if (this.#state === 'stopped') return;
        this.#state = next;
        this.check();
      })
      .catch((error: unknown) =>
        this.#state === 'stopped' ? undefined : this.#parts.onFailed(error),
      );
  }
}
