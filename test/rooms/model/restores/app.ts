/** An app whose private tasks, and their notes, the outsider must not see. No write makes one of `KEYS` public again. */
import { childOf, defineApp, mutation, table, topic } from '@odradek/rooms/strict';
import { z } from 'zod';

export const ROOM = 'team/1';
export const OUTSIDER = 'cat';
export const KEYS = ['a', 'b', 'c', 'd'];
/** The server refuses a task with this field. */
export const REFUSED = 'isRefused';

/** Each write leaves a field or a note of its own, whose name is its `text`. `hiddenFrom` names an insider who does not see the task. */
export type Task = Readonly<Record<string, boolean | string>>;

export const tasks = topic<Task>('tasks', { keep: 'latest', partitions: 1 });
export const notes = table<{ of: string }>(tasks, 'notes', { indexes: { byTask: ['of'] } });

const options = { topic: tasks, args: z.object({ key: z.string(), text: z.string() }) };
export const label = mutation('label', {
  ...options,
  run: (tx, { key, text }) => tx.update(key, { [text]: true }),
});
export const annotate = mutation('annotate', {
  ...options,
  run: (tx, { key, text }) => tx.table(notes).set(text, { of: key }),
});

export const app = defineApp({
  topics: { tasks, notes },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    'team/:id': {
      read: () => true,
      write: { tasks: (_, { value }) => !value?.[REFUSED], notes: () => true },
      mutations: [label, annotate],
      view: {
        tasks: ({ id }, { value }) =>
          id === OUTSIDER ? !value['isPrivate'] : value['hiddenFrom'] !== id,
        notes: childOf(tasks, 'of'),
      },
    },
  },
});
