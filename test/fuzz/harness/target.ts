/** Describes a parser for the fuzzer (fuzz.ts). */
import type { Randomness } from '@odradek/protocol/testing';

export type Input = Uint8Array | string;
export type Outcome = 'accepted' | 'refused';

/** Creates the inputs of a parser. The campaign `strangers` sends the same inputs over sockets. */
export interface Inputs<T extends Input> {
  /** Returns a well-formed input. The fuzzer damages most of them. */
  wellFormed(randomness: Randomness): T;
  /** Pieces of the grammar, such as keywords or type codes, which the fuzzer inserts. */
  readonly words?: readonly T[];
  /** Inputs that are made to be expensive, by name. Each function returns about `size` bytes or characters. */
  readonly costly?: Readonly<Record<string, (size: number) => T>>;
}

/** What one input may cost: a fixed amount, and an amount for each of its bytes. */
export interface Budget {
  /** All allocations count, including garbage. */
  readonly allocatedBytes: number;
  readonly allocatedBytesPerByte: number;
  readonly processorMs: number;
  readonly processorMsPerKib: number;
}

export interface Target<T extends Input> extends Inputs<T> {
  readonly name: string;
  /**
   * Gives the input to the parser. A parser refuses an input by returning 'refused' or by throwing an error that
   * `isRefusal` accepts. The fuzzer may repeat a call, so a call must not depend on earlier ones.
   */
  run(input: T): Outcome | Promise<Outcome>;
  /** The fuzzer never accepts an error of the engine, such as a TypeError, not even as the cause of a refusal. */
  isRefusal?(error: Error): boolean;
  readonly budget?: Partial<Budget>;
  /** The size of the largest input that can reach the parser. The default is 128 KiB. */
  readonly sizeMax?: number;
}
