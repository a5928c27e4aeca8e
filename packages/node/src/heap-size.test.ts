import { expect, it } from 'vitest';
import { heapBytesOf } from './heap-size.ts';

const MEBIBYTE = 1024 * 1024;

it.each([
  ['Node 20 with a small heap', 176, '--max-old-space-size=128', undefined, 176],
  ['Node 24 with a small heap', 320, '--max-old-space-size=128', undefined, 176],
  [
    'the later of two flags',
    448,
    '--max-old-space-size=128 --max_old_space_size=256',
    undefined,
    304,
  ],
  ['a worker with a limit', 320, '', 128, 176],
  ['a flag that leaves the choice to V8', 4288, '--max-old-space-size=0', undefined, 4288],
  ['no flag', 4288, '--enable-source-maps', undefined, 4288],
])('counts the heap that lasting objects can use: %s', (_, limit, flags, worker, expected) => {
  expect(heapBytesOf(limit * MEBIBYTE, flags, worker)).toBe(expected * MEBIBYTE);
});
