import { expect, it } from 'vitest';
import { pack } from './pack.ts';
import { unpack } from './unpack.ts';

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
let seed = 1;
const noise = (length: number, values: number): Uint8Array =>
  Uint8Array.from({ length }, () => ((seed = (seed * 48_271) % 2_147_483_647) >> 8) % values);

it.each([
  ['nothing', utf8('')],
  ['one byte', utf8('a')],
  ['a period', utf8('abc'.repeat(100))],
  ['a long run before another byte', utf8(`${'\0'.repeat(3_000)}ÿ€😀`)],
  ['every byte', noise(100_000, 256)],
  ['few different bytes', noise(100_000, 3)],
])('unpacks what it has packed: %s', (_, text) => {
  expect(unpack(pack(text)).join()).toBe(text.join());
});
