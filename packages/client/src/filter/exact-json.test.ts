import { utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { parseExactly, stringifyExactly } from './exact-json.ts';
import { recordFilter } from './record-filter.ts';

const nested = (inner: string): string =>
  `${'[{"a":'.repeat(20_000)}${inner}${'}]'.repeat(20_000)}`;

it.each([
  ['long numbers', '{"a":[1.50,"x",null,{}],"__proto__":12345678901234567890,"b":[]}'],
  ['a single number', '1.0'],
  ['deep nesting', nested('1')],
  ['deep nesting around a long number', nested('12345678901234567890')],
  ['a string that looks like a marked number', '["\\u0000number 1,2"]'],
  ['a huge string', `["${'x'.repeat(12_000_000)}",1.0]`],
])('JSON with %s is written as it was read', (_, json) => {
  expect(stringifyExactly(parseExactly(json)) === json).toBe(true);
});

it('a filter reads a record with deeply nested JSON', () => {
  const record = { key: null, headers: [], value: utf8Encode(`{"n":1.50,"deep":${nested('7')}}`) };
  expect(recordFilter({ where: ['n=1.5', 'deep~7'] })!(record)).toBe(true);
});
