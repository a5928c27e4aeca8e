/** The app of model.ts. */
import { defineApp, mutation, refuse, table, topic, type App } from '@odradek/rooms/strict';
import { z } from 'zod';
import { HIDDEN, INDEXES, type Person } from './model.ts';

export const ROOM = 'firm/7';

export const orders = topic('orders', {
  keep: 'latest',
  partitions: 1,
  indexes: INDEXES,
  value: z.object({
    state: z.enum(['open', 'done']),
    due: z.number(),
    technician: z.string(),
    note: z.string(),
    price: z.number().optional(),
    labels: z.array(z.string()).optional(),
    site: z.object({ city: z.string(), floor: z.number().optional() }).optional(),
    flags: z.array(z.string()).optional(),
    costs: z.array(z.object({ centre: z.string() })).optional(),
    client: z.object({ rank: z.number(), memo: z.string() }).optional(),
  }),
});
export const parts = table(orders, 'parts', {
  value: z.object({ used: z.number() }),
  version: 2,
  migrate: { 2: { convert: { used: () => Number.NaN } } },
});
export const audit = table(orders, 'audit', {
  value: z.object({ order: z.string(), by: z.string(), firm: z.literal('7') }),
  events: true,
});

export const complete = mutation('complete', {
  topic: orders,
  args: z.object({ key: z.string(), part: z.string() }),
  async run(tx, { key, part }) {
    const { id, isOffice } = tx.user as Person;
    const order = await tx.get(key);
    const isForeign = tx.isServer && !isOffice && order?.technician !== id;
    if (order?.state !== 'open' || isForeign) return refuse('you have no such open order');
    await tx.update(key, { state: 'done' });
    const { used = 0 } = (await tx.table(parts).get(part)) ?? {};
    await tx.table(parts).set(part, { used: used + 1 });
    return tx.append(audit, { order: key, by: id, firm: tx.params['id'] as '7' });
  },
});

/** Answers a question from within a mutation. */
export const ask = mutation('ask', {
  topic: orders,
  args: z.any(),
  run: async (tx, question) => ({
    rows: [...(await tx.query(question))],
    count: await tx.count(question),
  }),
});

export const appOf = (people: readonly Person[]): App =>
  defineApp({
    topics: { orders, parts, audit },
    authenticate: (_, { token }) => structuredClone(people.find(({ id }) => id === token)),
    rooms: {
      'firm/:id': {
        read: (_) => true,
        write: { orders: (user, { previous }) => user.isOffice || previous !== undefined },
        mutations: [complete],
        presence: true,
        view: {
          orders: (user, { value }) =>
            user.isOffice || (value.technician === user.id && { except: HIDDEN }),
          audit: (user, { value }) => user.isOffice || value.by === user.id,
        },
      },
      nobody: { read: (_) => false, mutations: [ask] },
    },
  });
