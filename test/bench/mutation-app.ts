/** The app of the scenarios `mutations` and `postgres`, made with the installed package. */
import { createRequire } from 'node:module';
import type { App, Mutation } from '@odradek/rooms';
import type * as Strict from '@odradek/rooms/strict';

export interface Counter {
  readonly n: number;
}

export interface MutationApp {
  readonly app: App;
  readonly counters: Strict.RowsTopic<Counter>;
  readonly raise: Mutation<unknown, void>;
}

const UNLIMITED = { recordsPerSecond: 1e9, requestsPerSecond: 1e9 };

/** `packages` is a path from which the package is found. */
export function mutationApp(packages: string): MutationApp {
  const { defineApp, mutation, topic } = createRequire(packages)('odradek/app') as typeof Strict;
  const counters = topic<Counter>('counters', { keep: 'latest', merge: 'fields' });
  const raise = mutation('raise', {
    topic: counters,
    args: 'json',
    run: async (tx, key) => tx.update(key as string, { n: (await tx.get(key as string))!.n + 1 }),
  });
  const app = defineApp({
    topics: { counters },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      ':name': {
        read: () => true,
        write: { counters: () => true },
        mutations: [raise],
      },
    },
    limits: { user: UNLIMITED, connection: UNLIMITED },
  });
  return { app, counters, raise };
}
