/** The app of make.mjs, for any version of the product. Cat must not see private tasks. */
import type { SourceLog } from '@odradek/rooms/bridges';
import type * as Product from '../../../packages/rooms/src/entry.ts';

interface Row {
  readonly title?: string;
  readonly isPrivate?: boolean;
  /** A rule refuses such a task. */
  readonly isBad?: boolean;
}

export function appOf({ defineApp, mutation, topic }: typeof Product) {
  const tasks = topic<string, Row>('tasks', { keep: 'latest', partitions: 1 });
  const plain = topic<string, Row>('plain', { keep: 'latest', partitions: 1 });
  const notes = topic<string, string>('notes', { keep: 'forever', partitions: 1 });
  const changeNothing = mutation('changeNothing', { topic: plain, run() {} });
  const rules = { takesNotes: true };
  const app = defineApp({
    topics: { tasks, plain, notes },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      team: {
        read: () => true,
        write: {
          tasks: (_, { value }) => !value?.isBad,
          plain: () => true,
          notes: () => rules.takesNotes,
        },
        edit: { notes: () => true },
        mutations: [changeNothing],
        view: { tasks: ({ id }, { value }) => !value.isPrivate || id !== 'cat' },
      },
      other: { read: () => true, write: { notes: () => true } },
    },
  });
  return { app, tasks, plain, notes, changeNothing, rules };
}

/** An app whose comments are shown with their task. */
export function appWithChildrenOf({ childOf, defineApp, table, topic }: typeof Product) {
  const tasks = topic<string, Row>('tasks', { keep: 'latest', partitions: 1 });
  const comments = table<{ of: string }>(tasks, 'comments', { indexes: { byTask: ['of'] } });
  const app = defineApp({
    topics: { tasks, comments },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      team: {
        read: () => true,
        write: { tasks: () => true, comments: () => true },
        view: { tasks: (_, { value }) => !value.isPrivate, comments: childOf(tasks, 'of') },
      },
    },
  });
  return { app, tasks, comments };
}

/** An app whose calls append events, and store the key of one. */
export function appWithEventsOf({ defineApp, mutation, table, topic }: typeof Product) {
  const tasks = topic<string, Row>('tasks', { keep: 'latest', partitions: 1 });
  const comments = table<string>(tasks, 'comments', { events: true });
  const say = mutation('say', { topic: tasks, run: (tx) => tx.append(comments, 'hello') });
  const cite = mutation('cite', {
    topic: tasks,
    args: 'json',
    run: (tx, key) => tx.set('cited', { title: String(key) }),
  });
  const app = defineApp({
    topics: { tasks, comments },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { team: { read: () => true, mutations: [say, cite] } },
  });
  return { app, tasks, comments, say, cite };
}

/** An app whose mutation runs in an imitated database. `log` has to be set before a call. */
export function appWithCallsOf({ defineApp, mutation, topic }: typeof Product) {
  const tasks = topic<string, Row>('tasks', { keep: 'latest', partitions: 1 });
  const database = { calls: new Set<number>(), log: undefined as SourceLog | undefined };
  const rules = { mayRead: true };
  const touch: Product.Mutation = {
    ...mutation('touch', { topic: tasks, run() {} }),
    async runOutside({ writer, sequence }) {
      database.calls.add(sequence);
      const change = {
        ...{ position: sequence, transaction: String(sequence), version: 1, author: 'ann' },
        ...{ key: null, value: null, isOfTable: false, hasMore: false },
        call: { writer, sequence, result: undefined },
      };
      void database.log!.write('team', 'tasks', [change]);
      return {};
    },
    callRecords: {
      findMissing: async (all) => ({
        source: 'db',
        missing: all.filter(({ sequence }) => !database.calls.has(sequence)),
      }),
    },
  };
  const app = defineApp({
    topics: { tasks },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { team: { read: () => rules.mayRead, mutations: [touch] } },
  });
  return { app, tasks, touch, database, rules };
}

/** An app with any number of rooms. */
export function appWithRoomsOf({ defineApp, topic }: typeof Product) {
  const tasks = topic<string, Row>('tasks', { keep: 'latest', partitions: 1 });
  const app = defineApp({
    topics: { tasks },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { ':name': { read: () => true, write: { tasks: () => true } } },
  });
  return { app, tasks };
}
