/** The app of restores.test.ts. Its mutation runs in a database that has no call when it is asked. */
import { defineApp, mutation, topic, type App, type Mutation } from '@odradek/rooms';
import type { Confinement, GuardedOutsideCall, OutsideCall } from '@odradek/rooms/bridges';

const tasks = topic('tasks', { keep: 'latest', partitions: 1 });
export const finish: Mutation = mutation('finish', { topic: tasks, args: 'json', run() {} });

export interface Hooks {
  onCall?(call: OutsideCall<unknown>): void;
  onConfined?(confinement: Confinement): void;
  /** Of the database. With it, a call is refused if it was made on what that has lost. */
  readonly incarnation?: string;
  /** Without it the app has no handler. */
  handle?(change: unknown): void;
}

export function appOf({ onCall, onConfined, handle, incarnation }: Hooks): App {
  const outside: Mutation = {
    ...finish,
    async runOutside(call: GuardedOutsideCall<unknown>) {
      const terms = incarnation === undefined ? undefined : await call.whyUndone?.(incarnation);
      if (terms === undefined) onCall?.(call);
      else if ('reason' in terms) return terms;
      else onConfined?.(terms);
      return {};
    },
    callRecords: { findMissing: async (missing) => ({ source: 'db', missing }) },
  };
  return defineApp({
    topics: [tasks],
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true, mutations: [outside] } },
    handlers: handle ? { lists: { topic: 'tasks', previous: true, handle } } : {},
  });
}
