/** The app whose rules model.ts describes. */
import { defineApp, type App } from '@odradek/rooms/app';
import { childOf, mutation, table, topic } from '@odradek/rooms/strict';
import { z } from 'zod';
import { UNUSED_MS, type Model, type Reference, type Value } from './model.ts';

const files = ['photo', 'images[]', 'scan'];
const cards = topic<Value>('cards', { keep: 'latest', partitions: 2, files });
const comments = table<Value>(cards, 'comments', { files, indexes: { byCard: ['card'] } });
const events = topic<Value>('events', { keep: 'forever', partitions: 2, files });
export const TOPICS = { cards, comments, events };

/** Takes the photo from the card `from`, and gives it, or else the one from the arguments, to the card `to`. */
export const movePhoto = mutation('movePhoto', {
  topic: cards,
  args: z.object({ from: z.string(), to: z.string(), photo: z.custom<Reference>().optional() }),
  async run(tx, { from, to, photo }) {
    const source = await tx.get(from);
    const target = await tx.get(to);
    if (source) await tx.set(from, { ...source, photo: null });
    await tx.set(to, { ...target, photo: photo ?? source?.photo ?? null });
  },
});

const yes = (): boolean => true;

export const appOf = ({ managers, banned }: Pick<Model, 'managers' | 'banned'>): App =>
  defineApp({
    topics: TOPICS,
    authenticate: (_, { token }) => ({ id: token!, isManager: managers.has(token!) }),
    limits: { unusedFileMs: UNUSED_MS, user: { requestsPerSecond: 10_000 } },
    rooms: {
      'team/:id': {
        read: (user, { id }) => !banned.has(`${user.id} team/${id}`),
        view: {
          cards: (user, { value }) => user.isManager || (!value.isPrivate && { except: ['scan'] }),
          comments: childOf(cards, 'card'),
        },
        write: { cards: yes, comments: yes, events: yes },
        edit: { events: yes },
        remove: { events: yes },
        mutations: [movePhoto],
      },
    },
  });
