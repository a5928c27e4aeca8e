/**
 * Hands out random 32-bit numbers from a pool that is refilled with a single system call. One call per number would be
 * slower, because the call's overhead exceeds the time to generate four bytes. Each number is erased from the pool as
 * it is handed out.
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
    pool[next++] = 0;
    return number;
  };
}
