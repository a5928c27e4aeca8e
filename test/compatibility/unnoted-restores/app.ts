/** The app of make.mjs, for any version of the product. Cat must not see private tasks. */
import type * as Product from '../../../packages/rooms/src/entry.ts';

interface Row {
  readonly title?: string;
  readonly isPrivate?: boolean;
}

export function appOf({ defineApp, mutation, topic }: typeof Product) {
  const tasks = topic<string, Row>('tasks', { keep: 'latest', partitions: 1 });
  const plain = topic<string, Row>('plain', { keep: 'latest', partitions: 1 });
  const notes = topic<string, string>('notes', { keep: 'forever', partitions: 1 });
  const changeNothing = mutation('changeNothing', { topic: plain, run() {} });
  const app = defineApp({
    topics: { tasks, plain, notes },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      team: {
        read: () => true,
        write: { tasks: () => true, plain: () => true, notes: () => true },
        mutations: [changeNothing],
        view: { tasks: ({ id }, { value }) => !value.isPrivate || id !== 'cat' },
      },
    },
  });
  return { app, tasks, plain, notes, changeNothing };
}
