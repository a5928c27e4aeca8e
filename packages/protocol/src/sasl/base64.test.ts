import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { base64ToBytes, bytesToBase64 } from './base64.ts';

it('base64 is the same as that of Node', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      const text = Buffer.from(bytes).toString('base64');
      expect(bytesToBase64(bytes)).toBe(text);
      expect(Buffer.from(base64ToBytes(text)!)).toEqual(Buffer.from(bytes));
    }),
  );
});

it.each(['a', 'ab', 'abc', 'ab=', 'a===', 'ab==cd==', 'ab-_', 'ab c', 'abcd\n'])(
  '%j is not valid base64',
  (text) => {
    expect(base64ToBytes(text)).toBeUndefined();
  },
);

it('converts several megabytes', () => {
  const text = bytesToBase64(new Uint8Array(6_000_000).fill(0xff));
  expect(text === '/'.repeat(8_000_000)).toBe(true);
  expect(base64ToBytes(text)?.length).toBe(6_000_000);
});
