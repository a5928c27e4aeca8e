import { topic } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { partOf, valueOfPart } from './index-key.ts';
import { mismatchIn } from './comparisons.ts';
import { checkedSelectionOf, type Indexed } from './selection.ts';

const SAMPLES = { boolean: true, number: -1.5, string: 'a b!' };
const ALL = 'boolean number string';

const topicOf = (value: z.ZodType | 'json'): Indexed =>
  topic('rows', { keep: 'latest', value, indexes: { one: ['x'], two: ['first', 'x'] } });

/** The types that a query may compare `x` with. All forms of a condition must agree, as must page and server. */
function allowedBy(of: Indexed): string {
  const allowed = Object.entries(SAMPLES).filter(([, value]) => {
    const conditions = [value, { in: [value] }, { gt: value }, { gte: value }, { lte: value }];
    const verdicts = conditions.flatMap((x) =>
      [
        { index: 'one', where: { x } },
        { index: 'two', where: { first: 'a 1', x } },
      ].flatMap((options) => {
        const { selection, mismatch } = checkedSelectionOf(of, options as never);
        return selection.ranges.length > 0 ? [mismatch, mismatchIn(of, selection)] : [mismatch];
      }),
    );
    expect(new Set(verdicts).size).toBe(1);
    return verdicts[0] === undefined;
  });
  return allowed.map(([type]) => type).join(' ');
}

describe('the types that a query may use', () => {
  it.each<[string, z.ZodType, string]>([
    ['a number', z.number(), 'number'],
    ['a refined integer', z.int().min(1), 'number'],
    ['a boolean', z.boolean(), 'boolean'],
    ['an enum', z.enum(['open']), 'string'],
    ['mixed literals', z.literal([1, 'a']), 'number string'],
    ['a date', z.iso.datetime(), 'string'],
    ['an optional field', z.number().optional(), 'number'],
    ['a nullable field', z.number().nullish(), 'number'],
    ['a union', z.union([z.number(), z.boolean()]), 'boolean number'],
    ['a named schema', z.string().meta({ id: 'Name' }), 'string'],
    ['a transformed field', z.string().transform(Number), ALL],
    ['the end of a pipe', z.string().transform(Number).pipe(z.number()), 'number'],
    ['a list', z.array(z.string()), ''],
    ['a coerced field', z.coerce.number().min(1).optional(), 'number'],
    ['a coerced field in a union', z.coerce.number().nullable(), 'number'],
    ['a coerced date', z.coerce.date(), 'string'],
    ['a preprocessed field', z.preprocess((it) => String(it).length, z.number()), 'number'],
    ['a field with a fallback', z.number().catch(0), 'number'],
    ['anything', z.unknown(), ALL],
  ])('follow from %s', (_, x, expected) => {
    expect(allowedBy(topicOf(z.object({ first: z.string(), x })))).toBe(expected);
  });

  const withNumber = z.object({ kind: z.literal('a'), first: z.string(), x: z.number() });
  const withString = z.object({ kind: z.literal('b'), first: z.string(), x: z.string() });
  const circular: z.ZodType = z.lazy(() => z.union([withNumber, circular]));
  it.each<[string, z.ZodType | 'json', string]>([
    ['a union', z.discriminatedUnion('kind', [withNumber, withString]), 'number string'],
    ['a union with the field in one member', z.union([withNumber, z.object({})]), 'number'],
    ['a union with an open member', z.union([withNumber, z.looseObject({})]), ALL],
    ['an intersection', z.intersection(withNumber, z.object({ y: z.string() })), 'number'],
    ['a nullable row', withNumber.nullable(), 'number'],
    ['a preprocessed row', z.preprocess((it) => it, withNumber), 'number'],
    ['a record', z.record(z.string(), z.unknown()), ALL],
    ['a circular schema', circular, ALL],
    ['no schema', 'json', ALL],
  ])('follow from rows of %s', (_, row, expected) => {
    expect(allowedBy(topicOf(row))).toBe(expected);
  });

  it.each<[z.ZodType | 'json', unknown, string]>([
    [withNumber, { in: [1, '2'] }, 'x has the type number in the schema'],
    [withNumber, { gte: '9', lt: '10' }, 'cannot be compared with a string'],
    [withNumber, new Date(0), 'cannot be compared with a string'],
    ['json', { gte: 1, lt: '9' }, 'the bounds of x must have one type'],
  ])('are checked in each value of a condition (%#)', (row, x, message) => {
    const options = { index: 'one', where: { x } } as never;
    expect(checkedSelectionOf(topicOf(row), options).mismatch).toContain(message);
  });

  it.each([null, { in: [1, null] }])('include null for every field, as in %j', (x) => {
    const of = topicOf(withNumber);
    const { selection, mismatch } = checkedSelectionOf(of, { index: 'one', where: { x } } as never);
    expect([mismatch, mismatchIn(of, selection)]).toEqual([undefined, undefined]);
  });
});

describe('a schema without JSON Schema', () => {
  it.each<[z3.ZodTypeAny, unknown, string | undefined]>([
    [z3.number(), '1', 'number'],
    [z3.number().optional(), '-1.5', 'number'],
    [z3.boolean(), 'true', 'boolean'],
    [z3.string(), -7.25, 'string'],
    [z3.string(), true, 'string'],
    [z3.number(), 1, undefined],
    [z3.number().min(5), 1, undefined],
    [z3.enum(['open']), '1', undefined],
    [z3.coerce.number(), '1', undefined],
    [z3.union([z3.number(), z3.string()]), '1', undefined],
  ])('is tried with the value, in a page and on the server (%#)', (x, value, type) => {
    const of = topicOf(z3.object({ first: z3.string(), x }) as never);
    const expected = type && expect.stringContaining(`x has the type ${type} in the schema`);
    for (const condition of [value, { in: [value] }, { gte: value }, { lte: value }]) {
      const options = { index: 'two', where: { first: 'a', x: condition } };
      const { selection, mismatch } = checkedSelectionOf(of, options as never);
      expect([mismatch, mismatchIn(of, selection)]).toEqual([expected, expected]);
    }
  });
});

it.each([null, true, false, 0, 1, -1.5, 1e300, -Infinity, '', 'a b!\n', 'é\u00a0'])(
  'the part of an index key gives back %j',
  (value) => {
    expect(valueOfPart(partOf(value)!)).toBe(value);
  },
);
