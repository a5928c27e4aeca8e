/**
 * Runs the commands of one AMQP channel or AMQP session in the order of their arrival. Most commands need no answer
 * from the cluster, and run at once. While a command waits for the cluster, later commands wait behind it.
 */
import type { Socket } from './socket.ts';

export type Command = () => void | Promise<void>;

/** The memory that a waiting command needs in addition to its bytes. */
const OVERHEAD_BYTES = 256;

export class Commands {
  readonly #socket: Socket;
  readonly #onError: (error: unknown) => void;
  #waiting: { readonly command: Command; readonly bytes: number }[] = [];
  #running: Promise<void> | undefined;

  constructor(socket: Socket, onError: (error: unknown) => void) {
    this.#socket = socket;
    this.#onError = onError;
  }

  /** `sizeBytes` is the size of the command's frames. */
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
      const waiting = this.#waiting;
      this.#waiting = [];
      for (const { command, bytes } of waiting) {
        const result = this.#start(command);
        if (result !== undefined) await result;
        this.#socket.countUnstored(-bytes);
      }
    }
    this.#running = undefined;
  }
}
