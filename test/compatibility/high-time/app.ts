/** The app of make.mjs, for any version of the product. */
import type * as Product from '../../../packages/rooms/src/entry.ts';

export function appOf({ defineApp, topic }: typeof Product) {
  const jobs = topic('jobs', { keep: 'latest' });
  const app = defineApp({
    topics: { jobs },
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true } },
  });
  return { app, jobs };
}
