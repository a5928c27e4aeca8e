import { topic } from '@odradek/client';
import { withVersion } from '@odradek/client/versions';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineApp } from '../../app/define-app.ts';
import { refuse } from '../../app/refusal.ts';
import { VIEW_HEADER, recordKeyOf } from '../../records/keys.ts';
import { LogRecord, textHeader } from '../log/log-record.ts';
import { viewOf } from './views.ts';

const Order = z.object({ id: z.number(), price: z.number().optional() });

const rowOf = (json = '{"id":1,"price":2}', version = 1): LogRecord =>
  new LogRecord({
    ...{ offset: 1, timestampMs: 1, key: recordKeyOf('firm', 'a'), value: utf8Encode(json) },
    headers: withVersion([textHeader('trace', 'x')], version),
  });

function start(rule: () => unknown, value: z.ZodType = Order) {
  const app = defineApp({
    topics: [topic('work', { keep: 'latest', value })],
    authenticate: () => undefined,
    rooms: { firm: { read: () => true, view: { work: rule as () => true } } },
  });
  const warn = vi.fn<(message: string) => void>();
  const show = (row = rowOf(), id = 'ann', table = '') =>
    viewOf({ app, warnings: { warn } } as never, { id }, 'firm', 'work', table)!(row);
  return { show, warn };
}

describe('a view', () => {
  it('hides the row if it has called refuse() without return', () => {
    const { show, warn } = start(() => (refuse('not for guests'), true));
    expect(show()).toBeUndefined();
    expect(warn).toHaveBeenCalledOnce();
  });

  it('shows fields with their own text, and parses a record once for all users', () => {
    const check = vi.fn<() => boolean>(() => true);
    const { show } = start(() => ({ only: ['id'] }), Order.refine(check));
    const row = rowOf('{"id":9007199254740993,"price":2}');
    const shown = show(row)!;
    expect(utf8Decode(shown.value!)).toBe('{"id":9007199254740993}');
    expect(shown.headers.map(({ key }) => key)).toEqual([VIEW_HEADER]);
    check.mockClear();
    expect(show(row, 'bob')).toBe(shown);
    expect(check).not.toHaveBeenCalled();
  });

  it('hides a field that it names as the schema has renamed it', () => {
    const { show } = start(
      () => ({ except: ['euros'] }),
      Order.transform(({ id, price }) => ({ id, euros: price })),
    );
    expect(utf8Decode(show()!.value!)).toBe('{"id":1}');
  });

  it.each<[() => unknown, string]>([
    [() => JSON.parse('{'), 'has failed'],
    [async () => true, 'has failed'],
    [() => Promise.reject(new Error('late')), 'has failed'],
    [() => undefined, 'has failed'],
    [() => 'yes', 'has failed'],
    [() => ({ except: 'price' }), 'has failed'],
    [() => ({ only: ['id'], except: [] }), 'has failed'],
    [() => ({ except: ['id'] }), 'make the field optional'],
  ])('hides the row and warns for %s', (rule, warning) => {
    const { show, warn } = start(rule);
    expect(show()).toBeUndefined();
    expect(warn.mock.calls[0]![0]).toContain(warning);
  });

  it.each([
    ['a schema', Order],
    ['a strict schema', Order.strict()],
    [
      'a schema that lists no fields',
      { '~standard': { ...Order['~standard'], jsonSchema: undefined } } as never,
    ],
  ])('tells a misspelt field from a missing one by %s', (_, schema) => {
    const { show, warn } = start(() => ({ except: ['prices'] }), schema);
    expect(show()).toBeUndefined();
    expect(warn.mock.calls[0]![0]).toContain('names a field');
    expect(start(() => ({ except: ['price'] }), schema).show(rowOf('{"id":1}'))).toBeDefined();
  });

  it('may name a field of another member of a union', () => {
    const schema = z.union([Order, z.object({ note: z.string().optional() })]);
    expect(start(() => ({ except: ['note'] }), schema).show()).toBeDefined();
  });

  it('hides the row for a path into a field, also without a schema', () => {
    const { show } = start(() => ({ except: ['home.phone'] }), 'json' as never);
    expect(show(rowOf('{"home":{"phone":1}}'))).toBeUndefined();
    expect(utf8Decode(show(rowOf('{"home.phone":1}'))!.value!)).toBe('{}');
  });

  it('hides what it cannot read', () => {
    const { show, warn } = start(() => true);
    expect(show()).toBeDefined();
    for (const row of [rowOf('{}'), rowOf('{'), rowOf(undefined, 2)])
      expect(show(row)).toBeUndefined();
    expect(warn).toHaveBeenCalledTimes(3);
    expect(show(rowOf(), 'ann', 'unknown')).toBeUndefined();
    expect(
      start(
        () => true,
        Order.refine(async () => true),
      ).show(),
    ).toBeUndefined();
  });
});
