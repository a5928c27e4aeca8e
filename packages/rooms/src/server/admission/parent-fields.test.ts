import { describe, expect, it } from 'vitest';
import type { ParentLink } from '../../app/child-of.ts';
import { storedKeyOf } from '../../queries/tables.ts';
import type { LogRecord } from '../log/log-record.ts';
import { differsForRule, parentForRule } from './parent-fields.ts';

type Fields = Record<string | symbol, unknown>;
type Rule = (parent: { key: string; author: string | null; value: Fields }) => unknown;

/** In these tests a row has its value as the schema returns it, or else the schema's error. */
const rowOf = (value: unknown, author = 'ann'): LogRecord =>
  ({ key: storedKeyOf('issues', 'a'), author, value }) as never;

function valueOf({ value }: LogRecord): unknown {
  if (value instanceof Error) throw value;
  return value;
}

/** Runs a rule on a parent with this value. */
function afterRule(rule: Rule, value: unknown = { open: true }) {
  const link = {} as ParentLink;
  const result = rule(parentForRule(link, rowOf(value), valueOf) as never);
  const differs = (before: unknown, after: unknown, author = 'ann'): boolean =>
    differsForRule(link, rowOf(before), rowOf(after, author), valueOf);
  return { result, differs };
}

describe('the change of a parent', () => {
  it('does not matter to a rule that reads only its key', () => {
    const { result, differs } = afterRule(({ key }) => key);
    expect(result).toBe('a');
    expect(differs({ open: true }, new Error('unfit'), 'bob')).toBe(false);
  });

  it('matters to a rule that reads the author if that has changed', () => {
    const { result, differs } = afterRule(({ author }) => author);
    expect(result).toBe('ann');
    expect([differs({}, { n: 1 }), differs({}, {}, 'bob')]).toEqual([false, true]);
  });

  it.each<Rule>([
    ({ value }) => value.open,
    ({ value }) => 'open' in value,
    ({ value }) => Object.hasOwn(value, 'open'),
  ])('matters only in the field that the rule reads: %#', (rule) => {
    const { result, differs } = afterRule(rule);
    expect(result).toBe(true);
    expect(differs({ open: true, n: 1 }, { open: true, n: 2 }, 'bob')).toBe(false);
    expect(differs({ open: true }, { open: false })).toBe(true);
    expect(differs({ open: undefined }, {})).toBe(true);
  });

  it('matters in each of several fields that the rule reads', () => {
    const { differs } = afterRule(({ value }) => [value.a, value.b]);
    expect(differs({ a: 1, b: 1 }, { a: 1, b: 2 })).toBe(true);
  });

  const reading =
    (count: number): Rule =>
    ({ value }) =>
      Array.from({ length: count }, (_, at) => value[`field${at}`]);

  it.each<[string, Rule, unknown, boolean]>([
    ['reads 64 fields', reading(64), {}, false],
    ['reads more fields', reading(66), {}, true],
    ['lists the fields', ({ value }) => Object.keys(value), {}, true],
    ['reads a symbol', ({ value }) => value[Symbol.iterator], {}, true],
    ['gets a list', ({ value }) => value.length, [], true],
    ['gets a number', ({ value }) => value, 5, true],
    ['gets null', ({ value }) => value, null, true],
  ])('may matter in any field if the rule %s', (_, rule, value, expected) => {
    expect(afterRule(rule, value).differs({ n: 1 }, { n: 2 })).toBe(expected);
  });

  it.each([[new Error('unfit')], [[]], [new Map()], [null]])('matters if a value is %o', (odd) => {
    const { differs } = afterRule(({ value }) => value.open);
    expect([differs({}, odd), differs(odd, {})]).toEqual([true, true]);
  });

  it.each<[unknown, unknown, boolean]>([
    [NaN, NaN, false],
    [new Date(1), new Date(1), false],
    [new Date(1), new Date(2), true],
    [new Date(1), 1, true],
    [[1, { a: [2] }], [1, { a: [2] }], false],
    [[1, 2], [1, 3], true],
    [[1], [1, 2], true],
    [['a'], 'a', true],
    [{ a: 1 }, { b: 1 }, true],
    [{}, new Map(), true],
    [new Set([1]), new Set([2]), true],
  ])('compares the values %o and %o', (one, other, expected) => {
    const { differs } = afterRule(({ value }) => value.open);
    expect(differs({ open: one }, { open: other })).toBe(expected);
    expect(differs({ open: other }, { open: one })).toBe(expected);
  });
});
