/** A field-service app. The office plans work orders, and technicians complete them with parts from the stock. */
import { defineApp, mutation, refuse, table, topic } from '@odradek/rooms';
import type { App, Mutation } from '@odradek/rooms';
import { z } from 'zod';

const Order = z.object({
  title: z.string(),
  technician: z.string(),
  state: z.enum(['open', 'done']),
  day: z.number(),
  price: z.number().optional(),
});
const Part = z.object({ stock: z.int(), price: z.number().optional() });
const Entry = z.object({ order: z.string(), by: z.string(), firm: z.string() });

export const orders = topic('orders', {
  keep: 'latest',
  value: Order,
  indexes: { byState: ['state', 'day'] },
});
export const parts = table(orders, 'parts', { value: Part });
export const audit = table(orders, 'audit', { value: Entry, events: true });

export const complete = mutation('complete', {
  topic: orders,
  args: z.object({ id: z.string(), used: z.record(z.string(), z.int().positive()) }),
  async run(tx, { id, used }) {
    const order = await tx.get(id);
    if (order?.technician !== tx.user.id || order.state !== 'open')
      return refuse('you have no such open order');
    await tx.update(id, { state: 'done' });
    for (const [name, count] of Object.entries(used)) {
      const part = await tx.table(parts).get(name);
      if (!part || part.stock < count) return refuse(`too few of ${name}`);
      await tx.table(parts).update(name, { stock: part.stock - count });
    }
    return tx.append(audit, { order: id, by: tx.user.id, firm: tx.params.firm! });
  },
});

const isOffice = ({ id }: { id: string }): boolean => id === 'office';

/** With `inDatabase`, the office writes to the database, too. */
export const appOf = (inDatabase?: Mutation): App =>
  defineApp({
    topics: { orders, parts, audit },
    authenticate: (_, { token }) => (token ? { id: token } : undefined),
    rooms: {
      'firm/:firm': {
        read: () => true,
        write: inDatabase ? {} : { orders: isOffice, parts: isOffice },
        mutations: [inDatabase ?? complete],
        view: {
          orders: (user, { value }) =>
            isOffice(user) || (value.technician === user.id && { except: ['price'] }),
          parts: (user) => isOffice(user) || { except: ['price'] },
          audit: (user, { value }) => isOffice(user) || value.by === user.id,
        },
      },
    },
  });
