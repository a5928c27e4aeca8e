/**
 * Collects the frames of a message. It copies them, because a view of a small frame would keep all bytes in memory that
 * have arrived together with it.
 */
import { ByteWriter } from '../values/bytes.ts';
import type { Allowance } from './allowance.ts';

export class Assembly {
  readonly #allowance: Allowance;
  #writer: ByteWriter | undefined;

  constructor(allowance: Allowance) {
    this.#allowance = allowance;
  }

  get length(): number {
    return this.#writer?.length ?? 0;
  }

  /** Throws AmqpError if the allowance has no room. */
  add(payload: Uint8Array): void {
    this.#allowance.take(payload.length);
    (this.#writer ??= new ByteWriter()).raw(payload);
  }

  /** Returns the whole message, and empties the assembly. A message of one frame is not copied. */
  finish(last: Uint8Array): Uint8Array {
    const writer = this.#writer;
    this.drop();
    writer?.raw(last);
    return writer?.take() ?? last;
  }

  drop(): void {
    this.#allowance.give(this.length);
    this.#writer = undefined;
  }
}
