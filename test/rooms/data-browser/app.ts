/** An app with one of each thing that the data browser has to show. */
import { Cluster, topic } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { table } from '@odradek/rooms';
import { childOf, defineApp, refuse } from '@odradek/rooms/app';
import {
  openRoomData,
  type BrowsedRecord,
  type RoomData,
  type RowsRequest,
} from '@odradek/rooms/operator';
import { z } from 'zod';

export const issues = topic('work', {
  keep: 'latest',
  value: z.object({
    title: z.string(),
    state: z.enum(['open', 'done']).default('open'),
    rank: z.number().optional(),
    isPrivate: z.boolean().optional(),
    salary: z.number().optional(),
    due: z.coerce.date().optional(),
    lead: z.string().optional(),
    categoryId: z.number().optional(),
  }),
  indexes: { byTitle: ['title'], bySalary: ['salary'], byRank: ['rank'] },
});
export const comments = table(issues, 'comments', {
  value: z.object({ issue: z.string() }),
  indexes: { byIssue: ['issue'] },
});
export const people = table(issues, 'people', { files: ['photo'] });
export const categories = table(issues, 'categories');
export const activity = table(issues, 'activity', { events: true });
export const prices = topic('prices', {
  keep: 'latest',
  value: z.object({
    cents: z.number().transform((it) => it / 100),
    name: z.string(),
    serial: z.number().optional(),
  }),
  version: 2,
  migrate: { 2: { rename: { label: 'name' } } },
  indexes: { byName: ['name'] },
});
export const chat = topic('chat', { value: z.object({ text: z.string() }) });

export interface Member {
  readonly id: string;
  readonly roles: ReadonlySet<string>;
}
export const member = (id: string, ...roles: string[]): Member => ({ id, roles: new Set(roles) });

/** The rooms in which the handler has got a price. */
export const handled: string[] = [];

export const app = defineApp({
  name: 'browsed',
  topics: { issues, comments, people, categories, activity, prices, chat },
  authenticate: (): Member | undefined => undefined,
  rooms: {
    'team/:id': {
      read: (user) => user.id !== 'eve' || refuse('eve has left'),
      view: {
        issues: (user, { value, author }) =>
          user.roles.has('boss') ||
          ((!value.isPrivate || author === user.id) && { except: ['salary'] }),
        comments: childOf(issues, 'issue'),
      },
      write: {
        issues: (user) => user.roles.has('writer') || refuse('only writers'),
        chat: () => true,
      },
      edit: { chat: (user, { previous }) => previous.author === user.id },
    },
  },
  handlers: { note: { topic: 'prices', handle: ({ room }) => void handled.push(room) } },
});

/** `user` logs in with PLAIN, with the name as the password. */
export function operatorAt(
  address: string,
  user?: string,
): RoomData & Disposable & { readonly cluster: Cluster } {
  const cluster = new Cluster(createClientHost(), {
    bootstrap: [{ host: '127.0.0.1', port: Number(address.split(':').at(-1)) }],
    ...(user && { sasl: { mechanism: 'plain', username: user, password: user } }),
  });
  return { ...openRoomData(cluster, app.name), cluster, [Symbol.dispose]: () => cluster.close() };
}

export async function allRecords(
  data: RoomData,
  request: Omit<RowsRequest, 'count'>,
  count = 2,
): Promise<BrowsedRecord[]> {
  const records: BrowsedRecord[] = [];
  let after: string | undefined;
  do {
    const page = await data.rows({ ...request, count, after });
    records.push(...page.records);
    after = page.next;
  } while (after !== undefined);
  return records;
}

export const problemOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'none',
    ({ problem, message }) => `${problem}: ${message}`,
  );
