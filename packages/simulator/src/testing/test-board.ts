/** An app with mutations, and a world that runs it. */
import { topic, type Topic } from '@odradek/client';
import { mutation, type Mutation } from '@odradek/rooms';
import { defineApp, refuse, type App, type AppOptions } from '@odradek/rooms/app';
import { RoomsWorld, type RoomsWorldOptions } from '../rooms/rooms-world.ts';
import { hostJobs } from './host-jobs.ts';

export type Card = Readonly<Record<string, unknown>> & { readonly n: number };

export const cards: Topic<string, Card | null> = topic<string, Card>('cards', { keep: 'latest' });
export const notes: Topic<string, unknown> = topic('notes', { keep: 'forever' });

/** Returns the new number. */
export const add: Mutation<unknown, number> = mutation('add', {
  topic: cards,
  args: 'json',
  async run(tx, key) {
    const n = ((await tx.get(key as string))?.n ?? 0) + 1;
    await tx.set(key as string, { n, by: tx.user.id });
    return n;
  },
});

export const swap: Mutation<unknown, void> = mutation('swap', {
  topic: cards,
  args: 'json',
  async run(tx, keys) {
    const [one, other] = keys as [string, string];
    const [first, second] = [await tx.get(one), await tx.get(other)];
    if (!first || !second) return refuse('no such card');
    await tx.update(one, { n: second.n });
    return tx.update(other, { n: first.n });
  },
});

export const boardApp = (
  mutations: readonly Mutation[],
  more: Partial<Pick<AppOptions<never, never, never>, 'limits'>> & {
    readonly mayWrite?: (topic: string, room: string) => boolean | Promise<boolean>;
  } = {},
): App =>
  defineApp({
    topics: [mutations[0]?.topic ?? cards, notes],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: {
          cards: (_, { room }) => more.mayWrite?.('cards', room) ?? true,
          notes: (_, { room }) => more.mayWrite?.('notes', room) ?? true,
        },
        edit: { notes: () => true },
        mutations,
      },
      news: { read: () => true },
    },
    limits: more.limits,
  });

export async function startBoard(
  app: App = boardApp([add, swap]),
  options: Partial<RoomsWorldOptions> = {},
): Promise<RoomsWorld> {
  const world = new RoomsWorld({
    seed: 1,
    app,
    jobs: hostJobs(),
    brokers: 1,
    servers: 1,
    ...options,
  });
  await world.start();
  return world;
}
