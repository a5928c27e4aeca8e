/** The app that has written the data of file-bytes.test.ts. */
import { defineApp, topic, type App, type FileRef } from '@odradek/rooms';

export const posts = topic<string, { file: FileRef }>('posts', {
  keep: 'latest',
  partitions: 1,
  files: ['file'],
});

/** It fills one part, and has three bytes more. */
export const BYTES = Buffer.alloc(4 * 2 ** 20 + 3, 'abcdefg');

export const appWith = (handled: string[]): App =>
  defineApp({
    topics: { posts },
    authenticate: () => ({ id: 'ann' }),
    rooms: { a: { read: () => true } },
    handlers: {
      reader: {
        topic: 'posts',
        async handle({ key, value }, { room }) {
          await room('a').readFile(value!.file);
          handled.push(key!);
        },
      },
    },
  });
