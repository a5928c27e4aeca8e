import { topic } from '@odradek/client/topic';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { isFileRef } from '../files/reference.ts';
import { table } from '../queries/table.ts';
import { defineApp } from './define-app.ts';
import type { AnyTopic, App } from './rules.ts';

const file = z.custom(isFileRef);
const value = z.object({
  photo: file.nullish(),
  images: z.array(file).default([]),
  cover: z.object({ image: file }).optional(),
});

const appOf = (described: AnyTopic): App =>
  defineApp({
    topics: [described],
    authenticate: () => undefined,
    rooms: { a: { read: () => true } },
  });

it('knows whether a topic or a table has files', () => {
  const files = ['photo', 'images[]', 'cover.image'];
  const rows = topic('rows', { keep: 'latest' });
  const all = [rows, topic('events', { value, files }), table(rows, 'more', { value, files })];
  expect(all.map((described) => appOf(described).hasFiles)).toEqual([false, true, true]);
});

it.each([
  [{ files: 'photo' }, 'must list'],
  [{ files: ['images[0]'] }, 'must list'],
  [{ files: ['photo'], value: 'string' }, 'needs JSON'],
  [{ files: ['foto'], value }, 'foto, which is not in the schema'],
  [{ files: ['cover.img'], value }, 'cover.img, which is not in the schema'],
  [{ files: ['images'], value }, 'images[]'],
])('refuses declaration %#', (options, message) => {
  expect(() => appOf(topic('events', options as never))).toThrow(message);
});
