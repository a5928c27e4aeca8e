/** The app of missed-writes.test.ts. */
import { defineApp, topic, type App } from '@odradek/rooms';

/** Without `handle` the app has no handler. */
export const appOf = (handle?: (write: { readonly value: unknown }) => void): App =>
  defineApp({
    topics: [topic('notes', { keep: 'forever', partitions: 1 })],
    authenticate: () => undefined,
    rooms: { team: { read: () => true } },
    handlers: handle ? { mail: { topic: 'notes', handle } } : {},
  });
