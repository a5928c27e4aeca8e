/** An app with an index over long texts, and one over short ones. Each caller passes its own version of the product. */
import type * as Product from '../../../packages/rooms/src/entry.ts';

export const KEYS = [...'abcdefg'];
export const urlOf = (end: string): string => `https://example.com/${'x/'.repeat(1200)}${end}`;

export function appOf({ defineApp, topic }: typeof Product) {
  const links = topic('links', {
    keep: 'latest',
    partitions: 1,
    indexes: { byUrl: ['url'], byName: ['name'] },
  });
  const app = defineApp({
    topics: { links },
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true } },
  });
  return { app, links };
}
