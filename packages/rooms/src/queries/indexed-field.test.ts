import { topic } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';
import { problemOfField } from './index-problems.ts';
import { IndexedField } from './indexed-field.ts';
import { hiddenPlacesOf, indexKeyOfJson } from './row-keys.ts';
import { checkedSelectionOf, isWithin, selectionOf } from './selection.ts';
import { nameOf, selectionIn } from './virtual-topic.ts';

const topicOf = (value: unknown) =>
  topic('rows', { keep: 'latest', value: value as 'json', indexes: { x: ['x'], yx: ['y', 'x'] } });
const fieldIn = (row: unknown): IndexedField => IndexedField.of(topicOf(row).value, 'x');
const rowWith = (x: z.ZodType) => z.object({ x, y: z.string() });
const ofOtherLibrary = (validate: (row: { x?: number }) => unknown) => ({
  '~standard': { version: 1, vendor: 'other', validate },
});

describe('an indexed field', () => {
  it.each<[string, unknown]>([
    ['no schema', 'json'],
    ['checks', rowWith(z.string().min(1).refine(Boolean).nullish())],
    ['an asynchronous check', rowWith(z.string().refine(async () => true))],
    ['a conversion of another field', z.object({ x: z.int(), y: z.coerce.date() })],
    ['a union that agrees', z.union([rowWith(z.int()), rowWith(z.string())])],
    ['a loose object', z.looseObject({})],
    ['Zod Mini', mini.object({ x: mini.optional(mini.string()) })],
    ['Zod 3', z3.object({ x: z3.string().refine(Boolean).optional() })],
  ])('needs no schema with %s', (_, row) => {
    expect(fieldIn(row).effect).toBe('kept');
    expect(problemOfField(topicOf(row).value, 'x')).toBeUndefined();
  });

  it.each<[string, unknown, unknown, unknown]>([
    ['a default', rowWith(z.boolean().default(false)), undefined, false],
    ['a fallback', rowWith(z.number().catch(0)), 'a', 0],
    ['lower case', rowWith(z.string().toLowerCase()), 'Eve', 'eve'],
    ['a URL', rowWith(z.url()), ' https://example.org', 'https://example.org'],
    ['a coercion', rowWith(z.coerce.number().optional()), '10', 10],
    ['a date', rowWith(z.coerce.date()), '2025-03-01', '2025-03-01T00:00:00.000Z'],
    ['a transform', rowWith(z.number().transform((it) => it / 100)), 250, 2.5],
    ['a value that is rejected', rowWith(z.coerce.number()), 'a', 'a'],
    ['a function that throws', rowWith(z.any().transform((it) => it.a.b)), 1, 1],
    ['an output without an order', rowWith(z.coerce.bigint()), '5', '5'],
    ['a computed field', z.object({ y: z.string() }).transform(({ y }) => ({ x: y })), 1, 'y'],
    ['a member that drops it', z.union([rowWith(z.null()), z.object({})]), 1, undefined],
    ['Zod Mini', mini.object({ x: mini.prefault(mini.int(), 3) }), undefined, 3],
    ['Zod 3', z3.object({ x: z3.string().trim() }), ' a', 'a'],
    ['another library', ofOtherLibrary(({ x = 0 }) => ({ value: { x: x + 1 } })), 1, 2],
  ])('has the output for %s', (_, row, stored, expected) => {
    const json = JSON.parse(JSON.stringify({ x: stored, y: 'y' })) as object;
    expect(fieldIn(row).valueIn(json)).toBe(expected);
  });

  it('has a fingerprint that follows its own schema, and no other field', () => {
    const prints = [
      z.object({ x: z.string().trim() }),
      z.object({ x: z.string().trim(), y: z.int().default(1) }),
      z.object({ x: z.string().toLowerCase() }),
      z.object({ x: z.string().transform((it) => it.length) }),
      z.object({ x: z.string().transform((it) => it.length + 1) }),
    ].map((row) => fieldIn(row).fingerprint);
    expect(prints.map((it) => prints.indexOf(it))).toEqual([0, 0, 2, 3, 4]);
  });

  let calls = 0;
  it.each<[unknown, string, boolean]>([
    [z.object({ y: z.string() }), 'not in the schema', true],
    [rowWith(z.array(z.string()).default([])), 'a list or an object', true],
    [mini.object({ x: mini.optional(mini.object({})) }), 'a list or an object', true],
    [rowWith(z.object({}).nullable()), 'can be a list', false],
    [rowWith(z.string().transform(async (it) => it)), 'asynchronous', true],
    [rowWith(z.string().transform((it) => Promise.resolve(it))), 'asynchronous', true],
    [ofOtherLibrary(async (value) => ({ value })), 'as it is stored', false],
    [rowWith(z.number().default(() => calls++)), 'differs each time', false],
  ])('is reported if it cannot work (%#)', (row, text, isFatal) => {
    const of = topicOf(row);
    expect(problemOfField(of.value, 'x')).toMatchObject({
      text: expect.stringContaining(text),
      isFatal,
    });
    expect(checkedSelectionOf(of, { index: 'x' }).mismatch !== undefined).toBe(isFatal);
  });

  it('takes a default that turns out to depend on the time for missing', () => {
    let now = 1;
    const field = fieldIn(rowWith(z.number().default(() => now)));
    now++;
    expect(field.valueIn({})).toBe(1);
    field.checkDefault();
    expect([field.valueIn({}), field.valueIn({ x: 7 })]).toEqual([undefined, 7]);
  });
});

describe('a selection', () => {
  it('orders all dates, and finds them by a date or any ISO text', () => {
    const of = topicOf(rowWith(z.coerce.date()));
    const order = selectionOf(of, { index: 'x' });
    const keyOf = (x: unknown) => indexKeyOfJson(of, order, 'k', { x })!;
    const keys = [-8e15, -7e13, -1, '2025-03-01', '2025-03-01T01:00:00-05:00', 3e14, 8e15].map(
      keyOf,
    );
    expect(keys.toSorted()).toEqual(keys);
    for (const x of [new Date('2025-03-01'), '2025-03-01', '2025-03-01T01:00:00+01:00']) {
      const { ranges } = selectionOf(of, { index: 'x', where: { x } });
      expect(keys.filter((key) => isWithin(ranges, key))).toEqual([keys[3]]);
    }
  });

  it.each([
    [rowWith(z.int()), undefined],
    [rowWith(z.int().optional()), 'stored'],
    ['json', 'stored'],
    [rowWith(z.int().default(1)), 'output'],
  ])('says in its name which values it expects (%#)', (row, indexing) => {
    const name = nameOf('rows', selectionOf(topicOf(row), { index: 'yx' }, 5));
    expect(selectionIn(name)).toMatchObject({ fields: ['y', 'x'], indexing });
  });
});

it('a row has a hidden place for each choice of the fields that it has', () => {
  const keyOf = (row: object) =>
    indexKeyOfJson(topicOf('json'), { fields: [...'abcd'], indexing: 'stored' }, 'k/', row)!;
  expect(hiddenPlacesOf(keyOf({ a: '/ ', b: true, d: 0 }), [1, 2, 3])).toEqual(
    [{ d: 0 }, { b: true }, {}].map((rest) => keyOf({ a: '/ ', ...rest })),
  );
});
