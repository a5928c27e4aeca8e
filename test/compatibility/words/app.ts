/** An app with an index over words. Each caller passes its own version of the product. */
import type * as Product from '../../../packages/rooms/src/entry.ts';

export function appOf({ defineApp, topic, words }: typeof Product) {
  const notes = topic('notes', {
    keep: 'latest',
    partitions: 1,
    indexes: { byText: [words('text'), 'n'] },
  });
  const app = defineApp({
    topics: { notes },
    authenticate: () => undefined,
    rooms: { team: { read: () => true } },
  });
  return { app, notes };
}
