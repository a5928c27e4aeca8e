import { hash } from 'node:crypto';
import { defineApp, refuse, topic } from 'odradek/app';

/** @type {(key: string, item: { id?: unknown, text?: unknown }) => boolean} */
const isItem = (key, item) =>
  item.id === key && typeof item.text === 'string' && item.text.length <= 200;

/**
 * The time that a comparison of hashes takes tells nothing about the password.
 * @type {(token: string, password: string) => boolean}
 */
const matches = (token, password) =>
  hash('sha256', token) === hash('sha256', encodeURIComponent(password));

/** @type {(password: string, origins?: string[]) => import('odradek/app').App} */
export const appOf = (password, origins = []) =>
  defineApp({
    topics: { items: topic('items', { keep: 'latest' }) },
    origins,
    authenticate: (_, { token = '' }) => (matches(token, password) ? { id: 'guest' } : undefined),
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
