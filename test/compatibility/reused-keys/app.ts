/** The app of make.mjs, for any version of the product. */
import type * as Product from '../../../packages/rooms/src/entry.ts';

export function appOf({ childOf, defineApp, mutation, table, topic }: typeof Product) {
  const tasks = topic('tasks', { keep: 'latest', partitions: 1 });
  const notes = table<{ of: string }>(tasks, 'notes', { indexes: { byTask: ['of'] } });
  const cards = topic('cards', { keep: 'latest', partitions: 1 });
  const reopen = mutation('reopen', {
    topic: tasks,
    async run(tx) {
      await tx.delete('a');
      await tx.set('a', 'second');
    },
  });
  const app = defineApp({
    topics: { tasks, notes, cards },
    authenticate: () => ({ id: 'sam' }),
    rooms: {
      team: {
        read: () => true,
        write: { notes: () => true },
        mutations: [reopen],
        view: { tasks: () => true, notes: childOf(tasks, 'of') },
      },
    },
  });
  return { app, tasks, notes, cards, reopen };
}
