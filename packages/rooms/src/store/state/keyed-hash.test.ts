import { expect, it } from 'vitest';
import { hashText } from './keyed-hash.ts';

/** The key and the messages of the reference implementation's vectors are the bytes 0, 1, 2 and so on. */
it.each([
  ['', [0x591f_8d21, 0xc83c_b8b9]],
  ['\u0100', [0xef39_4f06, 0x57eb_507c]],
  ['\u0100\u0302', [0x178a_e7d5, 0xa12e_e55b]],
])('is HalfSipHash-2-4 (%j)', (text, expected) => {
  const hash = new Uint32Array(3);
  hashText(0x0302_0100, 0x0706_0504, text, hash);
  expect([hash[0], hash[1]]).toEqual(expected);
});
