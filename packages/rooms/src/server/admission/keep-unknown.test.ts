/** Tests a user's write to a row that has unknown fields, or fields that a view hides. */
import { topic } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp } from '../../app/define-app.ts';
import { recordKeyOf } from '../../records/keys.ts';
import { LogRecord } from '../log/log-record.ts';
import type { Candidate } from './gate.ts';
import { validateUnderView } from './keep-unknown.ts';
import { sightOf } from './views.ts';

const RECORD_BYTES = 1024;
const Name = z.object({ name: z.string() });
const Priced = Name.extend({ price: z.number().optional() });
const HIDE_PRICE = { except: ['price'] };

const encoded = (value: unknown): Uint8Array => utf8Encode(JSON.stringify(value));

function start(schema: z.ZodType, verdict: unknown, stored: object) {
  const app = defineApp({
    topics: [topic('work', { keep: 'latest', value: schema })],
    authenticate: () => undefined,
    rooms: { firm: { read: () => true, view: { work: () => verdict as true } } },
    limits: { recordBytes: RECORD_BYTES },
  });
  const warn = vi.fn<(message: string, details: object) => void>();
  const take = vi.fn<(rate: string, amount: number) => void>();
  const services = { app, warnings: { warn } } as never;
  const key = recordKeyOf('firm', 'a');
  const row = new LogRecord({
    offset: 1,
    timestampMs: 1,
    key,
    value: encoded(stored),
    headers: [],
  });
  const sight = sightOf(services, { id: 'ann' }, 'firm', 'work', '')!(row)!;
  /** Resolves with the value that is to be stored, or with the refusal as a text. */
  async function write(value: unknown, more: Partial<Candidate> = {}): Promise<unknown> {
    const bytes = value === null ? null : encoded(value);
    const candidate = { topic: 'work', room: 'firm', key: 'a', value: bytes, headers: [], ...more };
    const origin = { services, allowance: { take } as never };
    const result = await validateUnderView(origin, app.topics.get('work')!, candidate, sight);
    if ('reason' in result) return `${result.errorName}: ${result.reason}`;
    return result.content.value && JSON.parse(utf8Decode(result.content.value));
  }
  return { write, warn, take };
}

const TOO_LARGE = 'RecordTooLarge: the write does not fit the rest of the row';
/** A text that fills a row with the key `a`, the name `A` and this text in `memo` to the limit. */
const FULL = 'x'.repeat(RECORD_BYTES - 1 - encoded({ name: 'A', memo: '' }).length);

describe('a write to a row with an unknown field', () => {
  it('keeps the field without a warning, unless it deletes the row', async () => {
    const { write, warn } = start(Name, true, { name: 'A', memo: 'x' });
    expect(await write({ name: 'B' })).toEqual({ name: 'B', memo: 'x' });
    expect(await write({ name: 5 })).toMatch(/^SchemaMismatch/);
    expect(await write(null)).toBeNull();
    expect(warn).not.toHaveBeenCalled();
  });

  it('may fill the row to its limit, but no further', async () => {
    const { write } = start(Name, true, { name: '', memo: FULL });
    expect(await write({ name: 'B' })).toEqual({ name: 'B', memo: FULL });
    expect(await write({ name: 'BB' })).toBe(TOO_LARGE);
  });

  it('may change a row that is too large already, if that does not grow', async () => {
    const { write } = start(Name, true, { name: 'AA', memo: FULL });
    expect(await write({ name: 'BB' })).toEqual({ name: 'BB', memo: FULL });
    expect(await write({ name: 'BBB' })).toBe(TOO_LARGE);
  });

  const union = (salary: z.ZodType) =>
    z.discriminatedUnion('kind', [
      z.object({ kind: z.literal('a') }),
      z.object({ kind: z.literal('b'), salary: salary.optional() }),
    ]);

  it.each([
    ['read', z.number()],
    ['refuse', z.string()],
  ])('drops the field and warns if the schema would %s it in the new row', async (_, salary) => {
    const { write, warn } = start(union(salary), true, { kind: 'a', one: 1, salary: 5, two: 2 });
    expect(await write({ kind: 'b' })).toEqual({ kind: 'b', one: 1, two: 2 });
    expect(warn).toHaveBeenCalledExactlyOnceWith(
      expect.stringContaining('dropped an unknown field'),
      { topic: 'work' },
      'work',
    );
  });

  it('charges the user for the further runs of the schema', async () => {
    const plain = start(Name, true, { name: 'A' });
    const wider = start(Name, true, { name: 'A', memo: 'x' });
    for (const { write } of [plain, wider]) await write({ name: 'B' });
    expect(wider.take.mock.calls.length).toBeGreaterThanOrEqual(plain.take.mock.calls.length + 2);
  });
});

describe('a write to a row with a hidden field', () => {
  const row = { name: 'A', price: 90 };
  const FORBIDDEN = 'NotAllowed: you may not write the field "price"';

  it('keeps the field, and cannot change it, remove it or delete the row', async () => {
    const { write, warn } = start(Priced, HIDE_PRICE, row);
    expect(await write({ name: 'B' })).toEqual({ name: 'B', price: 90 });
    expect(await write({ name: 'B' }, { removed: [] })).toEqual({ name: 'B', price: 90 });
    expect(await write(row)).toBe(FORBIDDEN);
    expect(await write({}, { removed: ['price'] })).toBe(FORBIDDEN);
    expect(await write(null)).toMatch(/^NotAllowed: you may not delete/);
    expect(warn).not.toHaveBeenCalled();
  });

  it.each([[5], [['a']]])('cannot turn the row into %j', async (value) => {
    const { write } = start('json' as never, HIDE_PRICE, row);
    expect(await write(value)).toBe('InvalidRecord: the row must stay an object');
  });

  it('tells only the operator why it does not fit the hidden field', async () => {
    const schema = Priced.refine((it) => it.name !== 'free' || !it.price, 'the price is not 0');
    const { write, warn } = start(schema, HIDE_PRICE, row);
    expect(await write({ name: 'free' })).toBe(
      'SchemaMismatch: the write does not fit the rest of the row',
    );
    expect(warn.mock.calls).toEqual([
      [
        expect.stringContaining('cannot see'),
        { topic: 'work', room: 'firm', reason: expect.stringContaining('the price is not 0') },
      ],
    ]);
  });

  it.each<[number, string[] | undefined, unknown]>([
    [0, undefined, row],
    [0, [], row],
    [7, ['price'], row],
    [7, [], FORBIDDEN],
    [7, undefined, FORBIDDEN],
  ])('tells whether %i is a default if the page names %j', async (price, defaults, expected) => {
    const schema = Name.extend({ price: z.number().default(0) });
    const { write, warn } = start(schema, HIDE_PRICE, row);
    expect(await write({ name: 'A', price }, { defaults })).toEqual(expected);
    expect(warn).not.toHaveBeenCalled();
  });

  it('warns if it takes a value of an earlier release for a computed default', async () => {
    let next = 0;
    const schema = Name.extend({ price: z.number().default(() => next++) });
    const { write, warn } = start(schema, HIDE_PRICE, row);
    expect(await write({ name: 'A', price: -1 }, { defaults: [] })).toBe(FORBIDDEN);
    expect(await write({ name: 'A', price: -1 })).toEqual(row);
    expect(warn).toHaveBeenCalledExactlyOnceWith(
      expect.stringContaining('taken for a default'),
      { topic: 'work', field: 'price' },
      'work',
    );
  });

  it('quotes at most 200 characters of a name', async () => {
    const { write } = start('json' as never, { only: ['name'] }, row);
    expect(await write({ ['n'.repeat(300)]: 1 })).toBe(
      `NotAllowed: you may not write the field "${'n'.repeat(200)}"`,
    );
  });
});
