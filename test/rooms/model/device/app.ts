/** The app of history.ts. */
import { defineApp, mutation, refuse, table, topic, type App } from '@odradek/rooms/strict';
import { z } from 'zod';
import { INDEXES, RICH_INDEXES, type History } from './history.ts';

export const ROOM = 'board';

/** Where the rows are. `room.rows` is another kind of store if the topic has tables. */
export const LAYOUTS = ['topic', 'topic with a table', 'table'] as const;
export type Layout = (typeof LAYOUTS)[number];

const value = z.object({
  version: z.number(),
  group: z.string(),
  n: z.number(),
  tags: z.array(z.string()).optional(),
  owner: z.object({ name: z.string() }).optional(),
});
const newTopic = (indexes: typeof INDEXES) =>
  topic('jobs', { keep: 'latest', partitions: 1, indexes, value });

export type Jobs = ReturnType<typeof newTopic>;

export function appOf(layout: Layout, hasView: boolean, history: History, isRich: boolean) {
  const indexes = isRich ? RICH_INDEXES : INDEXES;
  const base = newTopic(indexes);
  const extra = layout === 'topic' ? undefined : table(base, 'extra', { indexes, value });
  // A table is used like a topic.
  const jobs = layout === 'table' ? (extra as unknown as Jobs) : base;
  const move = mutation('move', {
    topic: base,
    args: z.object({ key: z.string(), version: z.number(), n: z.number() }),
    async run(tx, { key, ...fields }) {
      const rows = layout === 'table' ? tx.table(extra!) : tx;
      if (!(await rows.get(key))) return refuse('there is no such job');
      return rows.update(key, fields);
    },
  });
  const app: App = defineApp({
    topics: { ...(layout === 'table' ? { base } : extra && { extra }), jobs } as { jobs: Jobs },
    authenticate: () => ({ id: 'ann', hiddenGroup: history.hiddenGroup }),
    rooms: {
      [ROOM]: {
        read: (_) => true,
        write: { jobs: (_) => true },
        mutations: [move],
        view: hasView ? { jobs: (user, row) => row.value.group !== user.hiddenGroup } : {},
      },
    },
  });
  return { app, jobs, move };
}
