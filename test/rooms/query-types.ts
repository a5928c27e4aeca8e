/** What compiles of queries, tables and views, and what does not. The type check is the test. */
import {
  children,
  count,
  hasParent,
  mutation,
  parent,
  query,
  table,
  topic,
  totals,
  words,
  type Room,
  type RowsTopic,
  type Table,
} from '@odradek/rooms/strict';
import { expectTypeOf } from 'vitest';
import { z } from 'zod';

const Order = z.object({
  kind: z.literal('order'),
  state: z.enum(['open', 'done']),
  due: z.number(),
});
const Part = z.object({ kind: z.literal('part'), left: z.number() });
const orders = topic('orders', {
  keep: 'latest',
  value: Order,
  indexes: { byState: ['state', 'due'] },
});
const parts = table(orders, 'parts', { value: Part, indexes: { byLeft: ['left'] } });
const mixed = topic('mixed', {
  keep: 'latest',
  value: z.discriminatedUnion('kind', [Order, Part]),
});
const untyped = topic('untyped', { keep: 'latest', indexes: { byAge: ['age'] } });

const converted = topic('converted', {
  keep: 'latest',
  value: z
    .object({ day: z.string().transform((it) => new Date(it)) })
    .transform((it) => ({ ...it, isLate: true })),
  indexes: { byDay: ['isLate', 'day'] },
});

// @ts-expect-error -- an order has no such field
topic('orders', { keep: 'latest', value: Order, indexes: { byLeft: ['left'] } });

export function inPage(room: Room): void {
  const open = query(room, orders, { index: 'byState', where: { state: 'open', due: { lt: 1 } } });
  expectTypeOf(open.getSnapshot().rows[0]!.value).toEqualTypeOf<z.infer<typeof Order>>();
  count(room, parts, { index: 'byLeft', where: { left: { in: [0] } } });
  query(room, untyped, { index: 'byAge', where: { age: 3 } });
  query(room, converted, { index: 'byDay', where: { isLate: true, day: new Date(0) } });
  count(room, converted, { index: 'byDay', where: { isLate: true, day: { gte: new Date(0) } } });
  // @ts-expect-error -- the index is that of the table
  query(room, orders, { index: 'byLeft' });
  // @ts-expect-error -- there is no such state
  query(room, orders, { index: 'byState', where: { state: 'late' } });
  // @ts-expect-error -- the first field is missing
  query(room, orders, { index: 'byState', where: { due: 1 } });
  // @ts-expect-error -- events have no indexes
  query(room, topic('messages'));
}

const issues = topic('issues', {
  keep: 'latest',
  value: z.object({
    state: z.enum(['open', 'done']),
    labels: z.array(z.string()),
    author: z.object({ age: z.number() }).optional(),
  }),
  indexes: { byLabel: ['labels[]', 'state', 'author.age'] },
});

// A path or a search names no field of a row, so a topic without a type has unknown rows.
const byLabel = { byLabel: ['labels[]', 'n'], byState: ['state'] } as const;
const listed = topic('listed', {
  keep: 'latest',
  indexes: { byLabel: ['labels[]', 'n'], byState: ['state'] },
});
const nested = topic('nested', { keep: 'latest', indexes: { byAuthor: ['author.name'] } });
const searched = topic('searched', { keep: 'latest', indexes: { byText: [words('text'), 'n'] } });
const untypedTable = table(listed, 'notes', { indexes: byLabel });
expectTypeOf(listed).toEqualTypeOf<RowsTopic<unknown>>();
expectTypeOf(nested).toEqualTypeOf<RowsTopic<unknown>>();
expectTypeOf(searched).toEqualTypeOf<RowsTopic<unknown>>();
expectTypeOf(untypedTable).toEqualTypeOf<Table<unknown, unknown>>();
// @ts-expect-error -- a type that is given still checks the paths
topic<{ labels: string[] }>('typed', { keep: 'latest', indexes: { byTag: ['tags[]'] } });

// Rows without a type may have further fields than those of their indexes.
const notes = table(untyped, 'notes', { indexes: { byPerson: ['person', 'at'] } });
const teams = table(untyped, 'teams');
export const declared: RowsTopic<{ age: number }> = topic('declared', {
  keep: 'latest',
  indexes: { byAge: ['age'] },
});

export function withoutTypes(room: Room): void {
  const people = query(room, untyped, {
    index: 'byAge',
    filter: { OR: [{ name: 'Ann' }, { tags: { has: 'new' } }] },
    with: {
      boss: parent(untyped, 'boss'),
      notes: children(notes, { index: 'byPerson', filter: { isRead: false }, limit: 3 }),
    },
  });
  const { value, related } = people.getSnapshot().rows[0]!;
  expectTypeOf(value).toExtend<{ age: number }>();
  expectTypeOf(related.notes[0]!.value['text']).toBeAny();
  query(room, notes, {
    filter: hasParent(teams, 'team', { filter: { isPaid: true } }),
  });
  totals(room, listed, { by: 'state', sum: ['n'] });
}

mutation('note', { topic: notes, run: (tx) => tx.set('n1', { person: 'a', at: 1, text: 'Hi' }) });

// @ts-expect-error -- the state is no list
topic('orders', { keep: 'latest', value: Order, indexes: { byState: ['state[]'] } });

export function withFilters(room: Room): void {
  const where = { labels: { in: ['bug'] }, state: 'open', 'author.age': { gt: 1 } } as const;
  query(room, issues, { index: 'byLabel', where, orderBy: 'state' });
  count(room, issues, { filter: { labels: { hasEvery: ['a'] }, NOT: { 'author.age': 3 } } });
  // @ts-expect-error -- a label is a string
  query(room, issues, { index: 'byLabel', where: { labels: 1 } });
  // @ts-expect-error -- an author has no such field
  query(room, issues, { filter: { OR: [{ 'author.name': 'ann' }] } });
  // @ts-expect-error -- the state is no list
  query(room, issues, { filter: { state: { has: 'open' } } });
  // @ts-expect-error -- there is no such state
  query(room, issues, { filter: { NOT: { state: 'late' } } });
}

mutation('union', { topic: mixed, run: (tx) => tx.update('a', { state: 'done' }) });
mutation('tables', {
  topic: orders,
  async run(tx) {
    expectTypeOf(await tx.table(parts).query({ index: 'byLeft' })).toEqualTypeOf<
      Map<string, z.infer<typeof Part>>
    >();
    // @ts-expect-error -- the index is that of the table
    await tx.count({ index: 'byLeft' });
    // @ts-expect-error -- a part has no state
    await tx.table(parts).update('a', { state: 'done' });
  },
});
