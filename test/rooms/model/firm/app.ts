/** The app of model.ts. */
import { deflateSync, inflateSync } from 'node:zlib';
import {
  childOf,
  defineApp,
  mutation,
  refuse,
  table,
  topic,
  words,
  type App,
} from '@odradek/rooms/strict';
import { z } from 'zod';
import { plainTreeOf } from '../relations.ts';
import { optionsOf } from './asking.ts';
import {
  CUSTOMER_INDEXES,
  HIDDEN,
  INDEXES,
  VISIT_INDEXES,
  type Person,
  type Visit,
} from './model.ts';

export const ROOM = 'firm/7';

export const orders = topic('orders', {
  keep: 'latest',
  partitions: 1,
  indexes: {
    ...INDEXES,
    byText: [words('title', 'remarks[]'), 'state', 'price'],
    byTextAndLabel: [words('title', 'remarks[]', 'site.city'), 'labels[]', 'due'],
  },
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
    title: z.string(),
    remarks: z.array(z.string()).optional(),
    customer: z.string().optional(),
    payer: z.string().optional(),
    weight: z.number(),
    margin: z.number().optional(),
  }),
});
export const customers = table(orders, 'customers', {
  indexes: CUSTOMER_INDEXES,
  value: z.object({
    name: z.string(),
    isPrivate: z.boolean(),
    group: z.object({ head: z.string() }).optional(),
    payer: z.string().optional(),
  }),
});
export const visits = table(orders, 'visits', {
  indexes: VISIT_INDEXES,
  value: z.object({
    order: z.string(),
    day: z.number(),
    note: z.string(),
    isInternal: z.boolean(),
    customer: z.string().optional(),
    price: z.number().optional(),
  }),
});
export const TABLES = { orders, customers, visits };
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
  async run(tx, question) {
    const options = optionsOf(question, TABLES);
    const rows = [...(await tx.query(options.query))];
    const answer = {
      rows: rows.map(([key, it]) => plainTreeOf(question.with ? it : { key, value: it })),
      count: await tx.count(options.count),
    };
    return deflateSync(JSON.stringify(answer)).toString('base64');
  },
});

/** Takes a result of `ask`, which is compressed because it may have only 16 KiB. */
export const answerOfAsk = (result: unknown): unknown =>
  JSON.parse(inflateSync(Buffer.from(result as string, 'base64')).toString());

export const appOf = (people: readonly Person[]): App =>
  defineApp({
    topics: { ...TABLES, parts, audit },
    authenticate: (_, { token }) => structuredClone(people.find(({ id }) => id === token)),
    rooms: {
      'firm/:id': {
        read: (_) => true,
        write: {
          orders: (user, { previous }) => user.isOffice || previous !== undefined,
          customers: () => true,
          visits: () => true,
        },
        mutations: [complete],
        presence: true,
        view: {
          orders: (user, { value }) =>
            user.isOffice || (value.technician === user.id && { except: HIDDEN }),
          customers: (user, { value }) =>
            user.isOffice || (!value.isPrivate && { except: ['payer'] }),
          visits: childOf(
            orders,
            'order',
            (user: Person, { value }: { value: Visit }) =>
              user.isOffice || (!value.isInternal && { except: ['price'] }),
          ),
          audit: (user, { value }) => user.isOffice || value.by === user.id,
        },
      },
      nobody: { read: (_) => false, mutations: [ask] },
    },
  });
