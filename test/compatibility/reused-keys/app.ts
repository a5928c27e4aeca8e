/** The app of make.mjs, for any version of the product. */
import type * as Product from '../../../packages/rooms/src/entry.ts';

export function appOf({ childOf, defineApp, table, topic }: typeof Product) {
  const tasks = topic('tasks', { keep: 'latest', partitions: 1 });
  const notes = table<{ of: string }>(tasks, 'notes', { indexes: { byTask: ['of'] } });
  const app = defineApp({
    topics: { tasks, notes },
    authenticate: () => ({ id: 'sam' }),
    rooms: {
      team: {
        read: () => true,
        write: { notes: () => true },
        view: { tasks: () => true, notes: childOf(tasks, 'of') },
      },
    },
  });
  return { app, tasks, notes };
}
