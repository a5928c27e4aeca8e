/** An app with related tables, a search and a view. Its rows hold their parents' keys as integers. */
import { z } from 'zod';
import { defineApp, table, topic, words } from '../../../packages/rooms/src/app/strict.ts';

export const issues = topic('issues', {
  keep: 'latest',
  value: z.object({ title: z.string(), owner: z.int(), hours: z.number() }),
  indexes: { byText: [words('title')] },
});
export const people = table(issues, 'people', {
  value: z.object({ name: z.string(), isSecret: z.boolean() }),
});
export const comments = table(issues, 'comments', {
  value: z.object({ issue: z.int(), isSecret: z.boolean() }),
  indexes: { byIssue: ['issue'] },
});

const isShown = (_: unknown, { value }: { value: { isSecret: boolean } }): boolean =>
  !value.isSecret;

export const app = defineApp({
  topics: { issues, people, comments },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    team: {
      read: () => true,
      view: { people: isShown, comments: isShown },
    },
  },
});
