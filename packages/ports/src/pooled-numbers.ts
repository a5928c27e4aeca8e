/**
 * Random numbers from a pool that is filled with one system call. This is faster than one system call for each number,
 * because the overhead of a call exceeds the time to generate one number (four bytes). Each number is erased from the
 * pool when the caller receives it.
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
