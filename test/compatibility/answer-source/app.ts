import type * as Product from '../../../packages/rooms/src/entry.ts';

/** Version 2 stores cents in place of euros. */
export function releaseOf({ defineApp, topic }: typeof Product, version: 1 | 2) {
  const migrate = { 2: { convert: { price: (euros: number) => 100 * euros } } };
  const items = topic<string, { price: number }>('items', {
    keep: 'latest',
    ...(version === 2 && { version, migrate }),
  });
  const app = defineApp({
    topics: { items },
    authenticate: () => ({ id: 'ann' }),
    rooms: { shop: { read: () => true } },
  });
  return { app, items };
}
