/**
 * Hands out random 32-bit numbers from a pool that is refilled with a single system call. This is faster than one call
 * per number, because a call's overhead is greater than the cost of generating four random bytes.
 */
import type { Random } from './random.ts';

const POOL_NUMBERS = 1024;

export function pooledNumbers(fill: (pool: Uint32Array<ArrayBuffer>) => void): Random['uint32'] {
  const pool = new Uint32Array(POOL_NUMBERS);
  let next = POOL_NUMBERS;
  return () => {
    if (next === POOL_NUMBERS) {
      fill(pool);
      next = 0;
    }
    const number = pool[next]!;
    // Each number is erased from the pool as it is handed out.
    pool[next++] = 0;
    return number;
  };
}
