/**
 * Runs the commands of one AMQP channel or AMQP session in the order of their arrival. Most commands need no answer
 * from the cluster, and run at once. While a command waits for the cluster, later commands wait behind it.
 */
import type { WorkSlices } from '@odradek/ports';
import type { Socket } from './socket.ts';

export type Command = () => void | Promise<void>;

/** The memory that a waiting command needs in addition to its bytes. */
const OVERHEAD_BYTES = 256;

export class Commands {
  readonly #socket: Socket;
  readonly #work: WorkSlices;
  readonly #onError: (error: unknown) => void;
  #waiting: { readonly command: Command; readonly bytes: number }[] = [];
  #running: Promise<void> | undefined;

  constructor(socket: Socket, work: WorkSlices, onError: (error: unknown) => void) {
    this.#socket = socket;
    this.#work = work;
    this.#onError = onError;
  }

  /** `sizeBytes` is the memory of the command's frames, with their decoded items. */
  run(command: Command, sizeBytes: number): void {
    if (this.#running !== undefined) {
      const bytes = sizeBytes + OVERHEAD_BYTES;
      this.#waiting.push({ command, bytes });
      this.#socket.countUnstored(bytes);
      return;
    }
    const result = this.#start(command);
    if (result !== undefined) this.#running = this.#continueAfter(result);
  }

  /** Resolves when no command is left. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  #start(command: Command): Promise<void> | undefined {
    try {
      const result = command();
      return result instanceof Promise ? result.catch(this.#onError) : undefined;
    } catch (error) {
      this.#onError(error);
      return undefined;
    }
  }

  async #continueAfter(first: Promise<void>): Promise<void> {
    await first;
    while (this.#waiting.length > 0) {
      const waiting = this.#waiting.reverse();
      this.#waiting = [];
      await runInOrder(this.#work, () => {
        const next = waiting.pop();
        if (next === undefined) return DONE;
        const finished = (): void => this.#socket.countUnstored(-next.bytes);
        return this.#start(next.command)?.then(finished) ?? finished();
      });
    }
    this.#running = undefined;
  }
}

export const DONE = Symbol('done');

/** Calls `next` until it returns DONE, and waits for each promise that it returns. Rejects at the first error. */
export function runInOrder(
  work: WorkSlices,
  next: () => void | Promise<void> | typeof DONE,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const task = (): boolean => {
      try {
        const result = next();
        if (result instanceof Promise) result.then(() => work.run(task), reject);
        else if (result === DONE) resolve();
        else return true;
      } catch (error) {
        reject(error);
      }
      return false;
    };
    work.run(task);
  });
}
