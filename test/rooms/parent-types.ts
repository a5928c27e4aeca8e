/** What compiles of `childOf`, and what does not. The type check is the test. */
import { childOf, defineApp, table, topic } from '@odradek/rooms/strict';
import { expectTypeOf } from 'vitest';
import { z } from 'zod';

const issues = topic('issues', { keep: 'latest', value: z.object({ owner: z.string() }) });
const comments = table(issues, 'comments', {
  value: z.object({ issue: z.string(), mail: z.string().optional() }),
  indexes: { byIssue: ['issue'] },
});
const chat = topic('chat', { value: z.object({ text: z.string() }) });

interface Account {
  readonly id: string;
  readonly role: string;
}

defineApp({
  topics: { issues, comments },
  authenticate: (request) => ({ id: request.url, role: 'guest' }),
  rooms: {
    'plain/:id': { read: () => true, view: { comments: childOf(issues, 'issue') } },
    annotated: {
      read: () => true,
      view: { comments: childOf(issues, 'issue', (user: Account) => user.role === 'office') },
    },
    'ruled/:id': {
      read: () => true,
      view: {
        issues: (user, { value }) => value.owner === user.id,
        comments: childOf(issues, 'issue', (user, { value, parent, params }) => {
          expectTypeOf(user.role).toEqualTypeOf<string>();
          expectTypeOf(value.mail).toEqualTypeOf<string | undefined>();
          expectTypeOf(parent.value).toEqualTypeOf<{ owner: string }>();
          expectTypeOf(params.id).toEqualTypeOf<string>();
          return parent.value.owner === user.id || { except: ['mail'] };
        }),
      },
    },
    // @ts-expect-error -- a comment has no such field
    misspelt: { read: () => true, view: { comments: childOf(issues, 'isue') } },
    // @ts-expect-error -- events are no parents
    events: { read: () => true, view: { comments: childOf(chat, 'issue') } },
    required: {
      read: () => true,
      // @ts-expect-error -- a hidden field must be optional
      view: { comments: childOf(issues, 'issue', () => ({ except: ['issue'] })) },
    },
  },
});
