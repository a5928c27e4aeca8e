/** The app of the random test. */
import { topic } from '@odradek/client';
import { defineApp, type App } from '@odradek/rooms/app';
import { z } from 'zod';

export const TEAMS = 2;
/** The schema of issues rejects so many points. */
export const UNLUCKY = 5;

const issue = z.looseObject({ points: z.number().refine((points) => points !== UNLUCKY) });

export const topics = {
  accounts: topic<string, { balance: number }>('accounts', { keep: 'latest' }),
  issues: topic('issues', { keep: 'latest', value: issue }),
  cards: topic('cards', { keep: 'latest' }),
  labels: topic('labels', { keep: 'latest' }),
};
export const news = topic<string, number>('news', { keep: 'forever' });

export const ROOMS: readonly string[] = ['team', 'user'].flatMap((kind) =>
  Array.from({ length: TEAMS }, (_, id) => `${kind}/${id}`),
);

export const app: App = defineApp({
  topics: { ...topics, news },
  authenticate: () => ({ id: 'ann' }),
  rooms: { 'team/:id': { read: () => true }, 'user/:id': { read: () => true } },
});
