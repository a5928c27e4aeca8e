import { defineApp, refuse, topic } from 'odradek/app';

/** @type {(key: string, item: { id?: unknown, text?: unknown }) => boolean} */
const isItem = (key, item) =>
  item.id === key && typeof item.text === 'string' && item.text.length <= 200;

/** @type {(authenticate: import('odradek/app').App['authenticate'], origins?: string[]) => import('odradek/app').App} */
export const appOf = (authenticate, origins = []) =>
  defineApp({
    topics: { items: topic('items', { keep: 'latest' }) },
    origins,
    authenticate,
    limits: { roomStoredBytes: 10_000_000 },
    rooms: {
      list: {
        read: () => true,
        write: {
          items: (_, { key, value }) =>
            value === null || isItem(key, value) || refuse('an item may have 200 characters'),
        },
      },
    },
  });

/** For `odradek room import` and `room check`, which need only its topics. It signs nobody in. */
export const app = appOf(() => undefined);
