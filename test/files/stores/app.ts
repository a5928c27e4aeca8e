import { defineApp, topic } from '../../../packages/rooms/src/entry.ts';

export const appWith = (
  options: { name?: string; limits?: { unusedFileMs: number } } = {},
  files = ['photo'],
) =>
  defineApp({
    ...options,
    topics: { photos: topic('photos', { keep: 'latest', partitions: 1, files }) },
    authenticate: () => ({ id: 'ann' }),
    rooms: { 'album/:id': { read: () => true, write: { photos: () => true } } },
  });

export const app = appWith();
