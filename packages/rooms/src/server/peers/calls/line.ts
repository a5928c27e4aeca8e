/** Questions and answers between two ends. Either may ask. */
import type { Connection } from '@odradek/ports';
import { ClientClosed } from '@odradek/client';
import { OnlyAtCaller } from './api.ts';
import { decodeValue, encodeValue, type ErrorClasses } from './values.ts';
import { MESSAGE_BYTES_MAX } from '../link/api.ts';

type Message = { readonly id: number } & (
  | { readonly question: unknown }
  | { readonly answer: unknown }
  | { readonly error: unknown }
  | { readonly end: unknown }
);

interface Wire {
  send(message: Message): void;
  close(): void;
}

export class Line {
  /** Gets the questions in their order. */
  onQuestion: (question: never) => Promise<unknown> = () => Promise.resolve();
  /** Resolves with the cause, if there is one. */
  readonly ended: Promise<unknown>;
  hasEnded = false;
  readonly #waiting = new Map<number, Record<'resolve' | 'reject', (value: unknown) => void>>();
  #wire!: Wire;
  #onEnded!: (cause: unknown) => void;
  #nextId = 0;

  private constructor() {
    this.ended = new Promise((resolve) => (this.#onEnded = resolve));
  }

  /** Both ends are in this server, so nothing is copied. */
  static pair(): [Line, Line] {
    const [one, other] = [new Line(), new Line()];
    one.#wire = { send: (message) => other.#take(message), close: () => other.end() };
    other.#wire = { send: (message) => one.#take(message), close: () => one.end() };
    return [one, other];
  }

  /** `prepare` comes before the first message. */
  static over(channel: Connection, errors: ErrorClasses, prepare?: (line: Line) => void): Line {
    const line = new Line();
    line.#wire = {
      send(message) {
        const bytes = encodeValue(message, errors);
        if (bytes.length > MESSAGE_BYTES_MAX)
          throw new OnlyAtCaller(`a message between servers may have ${MESSAGE_BYTES_MAX} bytes`);
        // What cannot go yet waits in the channel, where it counts against the link's memory.
        channel.send([bytes]);
      },
      close: () => channel.close(),
    };
    prepare?.(line);
    channel.start({
      onBytes(bytes) {
        try {
          line.#take(decodeValue(bytes, errors) as Message);
        } catch (error) {
          line.end(error);
        }
      },
      onDrain() {},
      onClose: (cause) => line.#finish(cause),
    });
    return line;
  }

  /** Rejects if the line ends first. */
  ask(question: unknown): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.hasEnded) return reject(lineEnded());
      const id = this.#nextId++;
      this.#waiting.set(id, { resolve, reject });
      this.#send({ id, question });
    });
  }

  /** The other end gets the cause. */
  end(cause?: unknown): void {
    if (cause instanceof Error) {
      this.#onEnded(cause);
      this.#send({ id: -1, end: cause });
    }
    this.#finish(cause);
  }

  #finish(cause: unknown): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#onEnded(cause);
    this.#wire.close();
    for (const { reject } of this.#waiting.values()) reject(lineEnded());
    this.#waiting.clear();
  }

  #send(message: Message): void {
    try {
      if (!this.hasEnded) this.#wire.send(message);
    } catch (error) {
      if (!('end' in message)) this.end(error);
    }
  }

  #take(message: Message): void {
    if (this.hasEnded) return;
    const { id } = message;
    if ('end' in message) return this.#finish(message.end);
    if ('question' in message)
      return void this.onQuestion(message.question as never).then(
        (answer) => this.#send({ id, answer }),
        (error: unknown) => this.#send({ id, error }),
      );
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if ('error' in message) waiting?.reject(message.error);
    else waiting?.resolve(message.answer);
  }
}

const lineEnded = (): ClientClosed => new ClientClosed('the other server has left the call');
