/** Tests how the parts of a view find out what a schema does with each field. */
import { topic } from '@odradek/client';
import { withVersion, type Migration } from '@odradek/client/versions';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import type { AnyTopic } from '../../app/rules.ts';
import { withoutComputedValues } from './computed-values.ts';
import { filledFields, mayCompute, type Choice } from './filled-fields.ts';
import { choiceOf, hiddenNames, namesComputedField, shownNames } from './hidden-names.ts';
import { bytesOf, inputOf, isAllKnown, knownPartOf, knownRowOf, outputOf } from './known-row.ts';
import { checkLaterRow } from './later-rows.ts';
import { migratedFor } from './migrated-rows.ts';

const NO_SCHEMA = 'json' as never;
const Id = z.object({ id: z.number() });
const Order = Id.extend({ price: z.number().optional() });

function topicOf(value: z.ZodType, ...migrations: Migration[]): AnyTopic {
  const migrate = Object.fromEntries(migrations.map((it, at) => [at + 2, it]));
  const versions = migrations.length > 0 && { version: migrations.length + 1, migrate };
  return topic('work', { keep: 'latest', value, ...versions });
}

/** The same schema, as a library without Standard JSON Schema has it. */
const unlisted = (schema: z.ZodType): z.ZodType =>
  ({ '~standard': { ...schema['~standard'], jsonSchema: undefined } }) as never;

const encoded = (value: unknown): Uint8Array => utf8Encode(JSON.stringify(value));
const decoded = (bytes: Uint8Array): unknown => JSON.parse(utf8Decode(bytes));

function partOf(work: AnyTopic, value: object) {
  const bytes = encoded(value);
  return { bytes, output: outputOf(work, bytes) };
}

const rowOf = (work: AnyTopic, value: unknown, version = 1) =>
  knownRowOf(work, { value: encoded(value), headers: withVersion([], version) });

const fieldsUpTo = (count: number): Record<string, number> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, at]));

describe('the known part of a row', () => {
  const Renaming = Id.transform(({ id }) => ({ number: id }));

  it('reports each further run of the schema, and throws if these are too many', () => {
    const onProbe = vi.fn<() => void>();
    const bytes = encoded({ id: 1, a: 2, b: 3 });
    const part = knownPartOf(topicOf(unlisted(Renaming)), bytes, { onProbe });
    expect(decoded(part.bytes)).toEqual({ id: 1 });
    expect(onProbe).toHaveBeenCalled();
    expect(() => knownPartOf(topicOf(unlisted(Renaming)), bytes, { probesMax: 1 })).toThrow(
      'renames too many fields',
    );
  });

  it.each<[z.ZodType, unknown, unknown]>([
    [z.array(Id), [{ id: 1, pin: 2 }], [{ id: 1 }]],
    [z.array(z.number()).transform((it) => it.slice(0, 1)), [1, 2], [1, 2]],
    [z.string().transform((it) => it.length), 'text', 'text'],
    [z.null(), null, null],
  ])('is found in a value that is no object: %#', (schema, value, expected) => {
    for (const work of [topicOf(schema), topicOf(unlisted(schema))])
      expect(decoded(knownPartOf(work, encoded(value)).bytes)).toEqual(expected);
  });

  it('is safe from a format that changes the bytes that it reads', () => {
    const serde = {
      serialize: (value: number) => Uint8Array.of(value),
      deserialize: (bytes: Uint8Array) => bytes[0]!++,
    };
    const work = topicOf({ serde, schema: z.number() } as never);
    const bytes = Uint8Array.of(5);
    expect([inputOf(work, bytes), inputOf(work, bytes)]).toEqual([5, 5]);
    expect(bytesOf(work, 6, bytes)).toEqual(Uint8Array.of(6));
  });

  it.each<[Migration[], unknown, number, boolean]>([
    [[{ rename: { a: 'b' } }, { rename: { b: 'c' } }], { a: 1 }, 1, true],
    [[{ rename: { a: 'b' } }, { remove: ['b'], add: { b: 1 } }], { a: 1 }, 1, false],
    [[{ remove: ['a'] }, { add: { n: 0 } }], { a: 1 }, 2, true],
    [[(list) => list], [1], 1, true],
    [[() => 5], { a: 1 }, 1, false],
  ])('is all of an old row unless a migration loses a field: %#', (steps, value, version, all) => {
    const work = topicOf(NO_SCHEMA, ...steps);
    expect(isAllKnown(work, rowOf(work, value, version))).toBe(all);
  });
});

describe('a stored value that the schema computes', () => {
  /** What is sent of a row if its price is hidden. */
  function sent(work: AnyTopic, shown: object, price = 21): unknown {
    const whole = outputOf(work, encoded({ ...shown, price }));
    return decoded(withoutComputedValues(work, partOf(work, shown), whole));
  }

  it.each([0, false, 'none', null])('is left out also if it equals the output %j', (value) => {
    const schema = Order.extend({ extra: z.unknown().optional() });
    const work = topicOf(schema.transform((it) => ({ ...it, extra: value })));
    for (const _ of [1, 2]) expect(sent(work, { id: 1, extra: value })).toEqual({ id: 1 });
  });

  it.each<[z.ZodType, unknown]>([
    [z.number().default(0), 0],
    [z.number().catch(0), 0],
    [z.boolean().catch(false), false],
    [z.string().catch('none'), 'none'],
  ])('is told from a written value that equals a default: %#', (extra, value) => {
    const work = topicOf(Order.extend({ extra }).transform((it) => it));
    const shown = partOf(work, { id: 1, extra: value });
    expect(withoutComputedValues(work, shown, shown.output)).toBe(shown.bytes);
  });

  it('costs no further run of the schema for the fields that are known to be read', () => {
    const convert = vi.fn<(it: object) => object>((it) => it);
    const work = topicOf(Order.transform(convert));
    const shown = partOf(work, { id: 1, price: 2 });
    withoutComputedValues(work, shown, shown.output);
    convert.mockClear();
    withoutComputedValues(work, shown, shown.output);
    expect(convert).not.toHaveBeenCalled();
  });

  it('is left out of an inner object, and of a list that the schema makes anew', () => {
    const schema = Order.extend({ home: Id.loose(), parts: z.array(z.unknown()).optional() });
    const work = topicOf(
      schema.transform((it) => ({
        ...it,
        home: { ...it.home, rent: it.price ?? 0 },
        parts: it.price ? [{ n: 1 }, { n: it.price }] : [{ n: 1 }],
      })),
    );
    for (const parts of [[{ n: 1 }, { n: 21 }], [21]])
      expect(sent(work, { id: 1, home: { id: 2, rent: 21 }, parts })).toEqual({
        id: 1,
        home: { id: 2 },
      });
  });

  it.each([true, false])(
    'is left out if only one output has it: with the price, %s',
    (isPriced) => {
      const work = topicOf(
        Order.extend({ note: z.string().optional() }).transform(({ id, price }) =>
          (price !== undefined) === isPriced ? { id, note: 'computed' } : { id },
        ),
      );
      expect(sent(work, { id: 1, note: 'costs 21' })).toEqual({ id: 1 });
    },
  );

  it('stays in a required field if it does not depend on a hidden one', () => {
    const work = topicOf(Order.transform((it) => ({ ...it, id: Math.round(it.id) })));
    expect(sent(work, { id: 1.2 })).toEqual({ id: 1.2 });
  });

  it('is left out although the output has a value that differs in each run', () => {
    let runs = 0;
    const work = topicOf(Order.loose().transform((it) => ({ ...it, total: it.price, n: runs++ })));
    expect(sent(work, { id: 1, total: 21 })).toEqual({ id: 1 });
  });

  it('is tried in at most 256 places, where the items of a list count as one', () => {
    const Numbers = z.record(z.string(), z.number());
    const work = topicOf(
      Order.extend({ items: z.array(Numbers) }).transform((it) => ({
        ...it,
        items: it.items.map((item) => Object.fromEntries(Object.keys(item).map((n) => [n, -1]))),
      })),
    );
    const many = { id: 1, items: Array.from({ length: 300 }, () => fieldsUpTo(1)) };
    expect(() => sent(work, many)).not.toThrow();
    expect(() => sent(work, { id: 1, items: [fieldsUpTo(257)] })).toThrow('too many fields');
  });
});

describe('the fields that a schema fills in for hidden ones', () => {
  const filled = (schema: z.ZodType, kind: Choice['kind'], ...names: string[]): string[] => {
    const work = topicOf(schema);
    return filledFields(work, partOf(work, { id: 1 }), ['id'], { kind, names });
  };

  it('are listed in one order, whatever that of the schema is', () => {
    const schema = Id.extend({ b: z.number().default(0), a: z.number().default(0) });
    expect(filled(schema, 'except', 'b', 'a')).toEqual(['a', 'b']);
    const converting = schema.transform((it) => ({ ...it, a2: it.a, label: 'x' }));
    expect(filled(converting, 'except', 'b', 'a')).toEqual(['a', 'a2', 'b']);
  });

  it.each<[string, z.ZodType]>([
    ['a text', z.string().default('')],
    ['true', z.boolean().default(true)],
    ['false', z.boolean().default(false)],
    ['a time', z.iso.datetime().default('2000-01-01T00:00:00.000Z')],
    ['a list of numbers', z.array(z.number()).default([])],
    ['a list of texts', z.array(z.string()).default([])],
    ['a choice', z.enum(['low', 'high']).default('low')],
  ])('include what is computed from a default that is %s', (_, secret) => {
    const schema = Id.extend({ secret }).transform((it) => ({ ...it, copy: it.secret, n: it.id }));
    expect(filled(schema, 'except', 'secret')).toEqual(['copy', 'secret']);
    expect(filled(schema, 'only', 'id')).toEqual(['copy', 'secret']);
  });

  it('include no value that is computed without an optional field, or differs in each run', () => {
    let runs = 0;
    const Total = Order.transform((it) => ({ ...it, total: it.price ?? 0 }));
    expect(filled(Total, 'except', 'price')).toEqual([]);
    const Counting = Id.extend({ price: z.number().default(0) }).transform((it) => ({
      ...it,
      run: runs++,
      nothing: undefined,
    }));
    expect(filled(Counting, 'except', 'price', 'nothing')).toEqual(['price']);
  });

  it.each<[z.ZodType, boolean]>([
    [z.number(), true],
    [z.enum(['low', 'high']), true],
    [z.object({}), true],
    [z.never(), false],
  ])('are recognized under a name that only the output of other rows has: %#', (type, expected) => {
    const work = topicOf(
      Id.extend({ old: type.optional() }).transform(({ id, old }) => ({
        id,
        ...(old !== undefined && { renamed: old }),
      })),
    );
    const row = rowOf(work, { id: 1 });
    expect(mayCompute(work, row, 'renamed')).toBe(expected);
    expect(mayCompute(work, row, 'other')).toBe(false);
    expect(namesComputedField(work, row, ['id'], ['id', 'renamed'])).toBe(expected);
    expect(namesComputedField(work, row, ['id'], ['id', 'old'])).toBe(false);
  });
});

describe('the names in a view', () => {
  it.each([{ only: ['id', 5] }, { except: [null] }, { only: ['id'], omit: [] }, {}, null])(
    'cannot be given as %j',
    (verdict) => expect(() => choiceOf(verdict)).toThrow('a view must return'),
  );

  it('show a reused name only together with all fields that have had it', () => {
    const twice = topicOf(
      NO_SCHEMA,
      { rename: { a: 'b', x: 'a' } },
      { rename: { a: 'c', y: 'a' } },
    );
    expect(shownNames(twice, ['a', 'b'])).toEqual(['b']);
    expect(shownNames(twice, ['a', 'b', 'c'])).toEqual(['a', 'b', 'c']);
    const removed = topicOf(NO_SCHEMA, { remove: ['a'] }, { rename: { x: 'a' } });
    expect(shownNames(removed, ['a'])).toEqual([]);
  });

  it('hide both fields that have had a name in a topic without a schema', () => {
    const work = topicOf(NO_SCHEMA, { rename: { price: 'cost' } });
    const row = rowOf(work, { price: 1, cost: 2 }, 2);
    expect(hiddenNames(work, row, ['price', 'cost'], ['price'])).toEqual(['price', 'cost']);
  });

  it('hide a required field under its new name if no other field has taken the old one', () => {
    const work = topicOf(z.object({ cost: z.number() }), { rename: { price: 'cost' } });
    const row = rowOf(work, { cost: 2 }, 2);
    expect(hiddenNames(work, row, ['cost'], ['price'])).toEqual(['price', 'cost']);
  });

  it('are checked for old and later rows although the schema still has the field', () => {
    const schema = Order.extend({ cost: z.number().optional() });
    const work = topicOf(schema, ({ price, ...rest }) => ({ ...rest, cost: price }));
    const later = rowOf(work, { id: 1, cost: 2 }, 2);
    const choice: Choice = { kind: 'except', names: ['price'] };
    expect(() => checkLaterRow(work, later, ['id', 'cost'], choice)).toThrow('from a hidden field');
    expect(() => migratedFor(work, rowOf(work, { id: 1, price: 2 }), choice)).toThrow(
      'from a hidden field',
    );
  });

  it('cover a copy that a later migration has renamed', () => {
    const copy: Migration = (row) => ({ ...row, cost: row.price });
    const work = topicOf(NO_SCHEMA, copy, { rename: { cost: 'fee' } });
    const row = rowOf(work, { price: 2 });
    expect(hiddenNames(work, row, ['price', 'fee'], ['price', 'fee'])).toEqual(['price', 'fee']);
  });

  it('of `only` are not checked against a migration that the row has not passed', () => {
    const work = topicOf(NO_SCHEMA, ({ title, secret }) => ({ title: secret ?? title }));
    const value = { title: 'a', secret: 'b' };
    const choice: Choice = { kind: 'only', names: ['title'] };
    expect(migratedFor(work, rowOf(work, value, 2), choice).replaced).toEqual([]);
    expect(() => migratedFor(work, rowOf(work, value), choice)).toThrow('from a hidden field');
  });
});
