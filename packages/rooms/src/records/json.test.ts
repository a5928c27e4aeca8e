import { utf8Encode } from '@odradek/protocol/core';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { copyOfJson, countFields, problemOfJson, shapeOf } from './json.ts';

const text = fc.string({ unit: fc.constantFrom(...'"\\[]{}:,aé😀') });
const { value: anyValue } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 6 },
    fc.oneof(text, fc.integer(), fc.constant(null)),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(text, tie('value'), { maxKeys: 3 }),
  ),
}));

const depthOf = (value: unknown): number =>
  typeof value === 'object' && value !== null
    ? 1 + Math.max(0, ...Object.values(value).map(depthOf))
    : 0;

it('measures what JSON.parse makes', async () => {
  await fc.assert(
    fc.property(anyValue, fc.nat(2), fc.nat(6), (value, indent, depthMax) => {
      const json = JSON.stringify(value, null, indent);
      const parsed: unknown = JSON.parse(json);
      const bytes = utf8Encode(json);
      expect(shapeOf(bytes)).toMatchObject({ depth: depthOf(parsed), fields: countFields(parsed) });
      expect(problemOfJson(bytes, depthMax) !== undefined).toBe(depthOf(parsed) > depthMax);
    }),
    { numRuns: 500 },
  );
});

it('counts more fields than JSON.parse keeps if a name is repeated', async () => {
  await fc.assert(
    fc.property(text, anyValue, anyValue, (name, first, second) => {
      const json = `{${[first, second].map((it) => `${JSON.stringify(name)}:${JSON.stringify(it)}`).join()}}`;
      expect(shapeOf(utf8Encode(json)).fields).toBeGreaterThan(countFields(JSON.parse(json)));
    }),
  );
});

it('copies all objects and arrays, also under the name __proto__', () => {
  const json = '{"a":[{"b":null}],"__proto__":{"c":1}}';
  const parsed = JSON.parse(json);
  const copy = copyOfJson(parsed) as typeof parsed;
  expect(JSON.stringify(copy)).toBe(json);
  delete copy.a[0].b;
  delete copy['__proto__'].c;
  expect(JSON.stringify(parsed)).toBe(json);
});
