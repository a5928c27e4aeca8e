import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { base64ToBytes, bytesToBase64 } from './base64.ts';

describe.each([true, false])('if the engine has its own methods: %s', (hasMethods) => {
  const places = [
    [Uint8Array, 'fromBase64'],
    [Uint8Array.prototype, 'toBase64'],
  ] as const;
  const methods = places.map(([owner, name]) => Object.getOwnPropertyDescriptor(owner, name)!);
  beforeAll(() => {
    if (!hasMethods) for (const [owner, name] of places) Reflect.deleteProperty(owner, name);
  });
  afterAll(() => {
    places.forEach(([owner, name], at) => Object.defineProperty(owner, name, methods[at]!));
  });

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

  it('ignores the bits that are left over in the last sign', () => {
    expect(base64ToBytes('AB==')).toEqual(Uint8Array.of(0));
  });
});
