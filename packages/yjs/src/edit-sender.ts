/**
 * Writes a document's own changes. Those that follow each other quickly become one write. Until that write each of them
 * is kept as a draft, because a busy page can be closed without getting any event.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { RoomWrite } from '@odradek/rooms';
import * as Y from 'yjs';
import { accepted, type RowWriter } from './row-writer.ts';

/** The pause after a write, for each write that the server has not answered. So little piles up while offline. */
const PAUSE_MS = 20;
const PAUSE_MS_MAX = 1000;
/** The time of `mergeUpdates` grows with the square of their number. */
const HELD_MAX = 200;

export interface EditListener {
  onAccepted(): void;
  onFailed(error: unknown): void;
}

export class EditSender {
  /** The changes that are not written yet. */
  readonly held: Uint8Array[] = [];
  /** How many writes the server has not answered. */
  unanswered = 0;
  /** Resolves when the writes so far are in the outbox, or have failed. */
  stored: Promise<unknown> = Promise.resolve();
  readonly #writer: RowWriter;
  readonly #clock: Clock;
  readonly #listener: EditListener;
  #pause: TimerHandle | undefined;

  constructor(writer: RowWriter, clock: Clock, listener: EditListener) {
    [this.#writer, this.#clock, this.#listener] = [writer, clock, listener];
  }

  add(update: Uint8Array): void {
    if (this.held.push(update) >= HELD_MAX || this.#pause === undefined) this.write();
    else this.#writer.draft(update);
  }

  /** Forgets the changes that are not written yet. */
  dropHeld(): void {
    this.held.length = 0;
    this.#writer.dropDrafts();
  }

  /** Writes without waiting for the end of the pause. */
  write(): void {
    if (this.#pause !== undefined) this.#clock.clearTimeout(this.#pause);
    this.#pause = undefined;
    if (this.held.length === 0) return;
    this.watch(this.#writer.add(Y.mergeUpdates(this.held.splice(0))));
    this.#writer.dropDrafts();
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS * this.unanswered);
    this.#pause = this.#clock.setTimeout(() => this.write(), pauseMs);
  }

  /** Counts writes among the document's own. */
  watch(
    writes: Promise<readonly RoomWrite[]>,
    onFailed: EditListener['onFailed'] = this.#listener.onFailed,
  ): void {
    this.unanswered++;
    this.stored = writes.catch(() => {});
    writes
      .then(accepted)
      .finally(() => this.unanswered--)
      .then(this.#listener.onAccepted, onFailed);
  }
}
