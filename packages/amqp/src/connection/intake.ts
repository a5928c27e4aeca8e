/**
 * Passes the received frames of a connection to its protocol, one in each step. It stops between two frames when the
 * connection has too much in memory, or when other connections need a turn. The socket is not read meanwhile.
 */
import type { Connection, WorkSlices } from '@odradek/ports';
import { Input } from './input.ts';

/** So few bytes are usually handled in one turn, and need not wait for the pause after another client's long step. */
const BRIEF_INPUT_BYTES_MAX = 1024;

export interface IntakeOptions {
  readonly connection: Connection;
  readonly work: WorkSlices;
  /** While this is true, no frame is read. Call `proceed` when it has changed. */
  readonly isFull: () => boolean;
  /** Handles the next frame. Returns false if there is none. */
  readonly readFrame: (input: Input) => boolean;
  /** The start of the next frame is unknown after an error, so nothing more is read. */
  readonly onError: (error: unknown) => void;
}

export class Intake {
  readonly #options: IntakeOptions;
  readonly #input = new Input();
  #mayHaveFrames = false;
  #isPaused = false;
  #isBroken = false;
  /** Set when the connection has ended. */
  #onFinished: (() => void) | undefined;

  constructor(options: IntakeOptions) {
    this.#options = options;
  }

  push(chunk: Uint8Array, owned: boolean): void {
    if (this.#isBroken) return;
    this.#input.push(owned ? chunk : new Uint8Array(chunk));
    this.proceed();
  }

  proceed(): void {
    if (this.#isBroken) return;
    this.#mayHaveFrames = true;
    const { work } = this.#options;
    if (this.#input.length <= BRIEF_INPUT_BYTES_MAX) work.runBrief(this.#step);
    else work.run(this.#step);
    if (!this.#mayHaveFrames || this.#isPaused) return;
    this.#isPaused = true;
    this.#options.connection.pause();
  }

  /** Call this when the connection has ended. Resolves when the frames that had arrived are handled. */
  finish(): Promise<void> {
    if (!this.#mayHaveFrames) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onFinished = resolve;
      this.proceed();
    });
  }

  readonly #step = (): boolean => {
    const { connection, isFull, readFrame, onError } = this.#options;
    if (this.#isBroken || (this.#onFinished === undefined && isFull())) return false;
    try {
      if (readFrame(this.#input)) return true;
    } catch (error) {
      this.#isBroken = true;
      onError(error);
    }
    this.#mayHaveFrames = false;
    this.#onFinished?.();
    if (this.#isPaused) {
      this.#isPaused = false;
      // Not within this call, because resuming delivers further frames.
      void Promise.resolve().then(() => this.#isPaused || connection.resume());
    }
    return false;
  };
}
