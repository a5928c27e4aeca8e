import { serdes, topic } from '@odradek/client';
import { expect, it } from 'vitest';
import { z } from 'zod';
import type { Mutation } from './api.ts';
import { runDraft } from './draft.ts';
import { mutation } from './mutation.ts';

const cents = z.number().transform((euros) => euros * 100);
const items = z.array(z.object({ price: cents, n: z.number() }));
const order = z.object({
  price: cents,
  n: z.number(),
  items,
  tips: z.array(cents),
  fee: cents.prefault(7),
});
const ORDER = {
  price: 1,
  n: 0,
  items: [
    { price: 2, n: 0 },
    { price: 3, n: 0 },
  ],
  tips: [4, 5],
  fee: 6,
};

/** What readers get of the row that `run` writes, if the row 'a' is stored. */
async function written(value: z.ZodType, stored: unknown, run: Mutation['run']): Promise<unknown> {
  const rows = new Map([['a', { value: serdes.json.serialize(stored), headers: [] }]]);
  const called = mutation('change', { topic: topic('rows', { keep: 'latest', value }), run });
  const context = {
    user: { id: 'ann' },
    room: 'r',
    params: {},
    isServer: true,
    timestampMs: 0,
    eventKeyOf: String,
  };
  const drafted = await runDraft(called, undefined, context, {
    get: (key) => rows.get(key),
    select: () => rows,
    count: () => rows.size,
  });
  return 'reason' in drafted
    ? drafted
    : called.topic.value.decode([...drafted.changes.values()][0]!);
}

type Change = (tx: Parameters<Mutation['run']>[0], row: z.output<typeof order>) => Promise<void>;

it.each<[string, Change, object]>([
  ['unchanged', (tx, row) => tx.set('a', row), {}],
  ['spread', (tx, row) => tx.set('a', { ...row, n: 1 }), { n: 1 }],
  ['changed in place', (tx, row) => tx.set('a', Object.assign(row, { n: 1 })), { n: 1 }],
  ['cloned', (tx, row) => tx.set('a', { ...JSON.parse(JSON.stringify(row)), n: 1 }), { n: 1 }],
  ['under another key', (tx, row) => tx.set('b', { ...row, n: 1 }), { n: 1 }],
  ['with new input', (tx, row) => tx.set('a', { ...row, price: 9 }), { price: 9 }],
  [
    'with a moved item',
    (tx, row) => tx.set('a', { ...row, items: [{ ...row.items[1], n: 1 }] }),
    { items: [{ price: 3, n: 1 }] },
  ],
  ['as an update', (tx, row) => tx.update('a', { ...row, n: 1 }), { n: 1 }],
  [
    'as the update of a list',
    (tx, row) => tx.update('a', { tips: [9, ...row.tips] }),
    { tips: [9, 4, 5] },
  ],
  ['with input that equals the output', (tx) => tx.update('a', { price: 100 }), { price: 100 }],
])('converts a row once that is written back %s', async (_, change, fields) => {
  const expected = order.parse({ ...ORDER, ...fields });
  expect(await written(order, ORDER, async (tx) => change(tx, await tx.get('a')))).toEqual(
    expected,
  );
  expect(await written(order, ORDER, async (tx) => change(tx, (await tx.list()).get('a')))).toEqual(
    expected,
  );
});

it.each<[string, z.ZodType, object]>([
  ['a default that is converted', order, { ...ORDER, fee: undefined }],
  [
    'a date',
    z.object({ n: z.number(), at: z.string().transform((text) => new Date(text)) }),
    { n: 0, at: '2020-01-01' },
  ],
])('keeps %s', async (_, schema, row) => {
  expect(
    await written(schema, row, async (tx) => tx.set('a', { ...(await tx.get('a')), n: 1 })),
  ).toEqual(schema.parse({ ...row, n: 1 }));
});

it('does not mix up the items of a list that the schema sorts', async () => {
  const schema = z.object({
    price: cents,
    tags: z.array(z.string()).transform((all) => all.toSorted()),
  });
  const row = await written(schema, { price: 1, tags: ['b', 'a'] }, async (tx) =>
    tx.set('a', { ...(await tx.get('a')), tags: ['a'] }),
  );
  expect(row).toEqual({ price: 100, tags: ['a'] });
});
