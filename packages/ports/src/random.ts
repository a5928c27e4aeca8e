/**
 * The interface for getting random numbers. In production the numbers are cryptographically secure. In a simulation
 * they come from a seeded generator.
 */
export interface Random {
  /** Returns a uniformly distributed integer in [0, 2^32). */
  uint32(): number;
  /** Returns `length` random bytes in a new array, which belongs to the caller. */
  bytes(length: number): Uint8Array;
}
