/** A small issue tracker with data, for the tests and the picture of the data browser. */
import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { startBroker, type EmbeddedBroker } from '../../packages/node/src/entries/broker.ts';
import {
  childOf,
  defineApp,
  isFileRef,
  refuse,
  table,
  topic,
  words,
  type FileRef,
} from '../../packages/rooms/src/entry.ts';

export const ROOM = 'project/webshop';

const Issue = z.object({
  title: z.string().min(1),
  status: z.enum(['open', 'started', 'done']),
  assignee: z.string(),
  votes: z.number().int().min(0),
  labels: z.array(z.string()),
  file: z.custom<FileRef>(isFileRef).optional(),
  isPrivate: z.boolean(),
});
export const issues = topic('issues', {
  keep: 'latest',
  value: Issue,
  files: ['file'],
  indexes: {
    byStatus: ['status', 'votes'],
    byVotes: ['votes'],
    byLabel: ['labels[]'],
    byText: [words('title')],
  },
});
const comments = table(issues, 'comments', {
  value: z.object({ issue: z.string(), text: z.string() }),
  indexes: { byIssue: ['issue'] },
});
const members = table(issues, 'members', { value: z.object({ name: z.string() }) });
export const chat = topic('chat', { keep: 'forever' });
export const settings = topic('settings', { keep: 'latest' });
export const visits = topic('visits', { keep: 'latest', indexes: { byNumber: ['number'] } });

const app = defineApp({
  topics: { issues, comments, members, chat, settings, visits },
  authenticate: (): { id: string; role?: string } | undefined => undefined,
  rooms: {
    'project/:id': {
      read: ({ role }) => role !== undefined || refuse('not in this project'),
      view: {
        issues: ({ role }, { value }) =>
          role === 'staff' || (!value.isPrivate && { except: ['file'] }),
        comments: childOf(issues, 'issue'),
      },
      write: { issues: ({ role }) => role === 'staff' || refuse('guests only read') },
      presence: true,
    },
  },
});

type Options = NonNullable<Parameters<typeof startBroker>[0]>;

export const startProject = (
  options: Pick<Options, 'logger' | 'config'> = {},
): Promise<EmbeddedBroker> =>
  startBroker({
    ...options,
    app,
    httpPort: 0,
    config: { ...options.config, 'odradek.websocket.rooms.only': false },
  });

const TITLES = {
  'Sign in with a passkey': ['accounts'],
  'Export invoices as CSV': ['billing'],
  'Dark mode follows the system': ['ui'],
  'Checkout fails with an old coupon': ['bug', 'billing'],
  'Keep drafts after a reload': ['ui'],
  'Rotate the payment keys': ['security'],
  'Send the weekly digest by mail': ['mail'],
  'The cart loads slowly on phones': ['bug', 'speed'],
  'Translate the settings page': ['ui'],
  'Search should forgive typos': ['search'],
  'Import contacts from a file': ['accounts'],
  'A printable view of the order': ['ui', 'billing'],
  'Resize photos before the upload': ['speed'],
  'Limit attempts to sign in': ['security'],
  'Show the delivery date': ['ui'],
  'Refunds are rounded down': ['bug', 'billing'],
  'Remind users of a full cart': ['mail'],
  'Filter products by size': ['search'],
};
const NAMES = { ann: 'Ann Okafor', bob: 'Bob Lindqvist', eve: 'Eve Tanaka' };

export const CHART = readFileSync(new URL('data-chart.png', import.meta.url));

export async function fillProject(broker: EmbeddedBroker): Promise<void> {
  const room = broker.room(ROOM);
  for (const [key, name] of Object.entries(NAMES))
    await room.publish(members, { key, value: { name }, author: key });
  for (const [at, [title, labels]] of Object.entries(TITLES).entries()) {
    const author = Object.keys(NAMES)[at % 3]!;
    const status = Issue.shape.status.options[(at % 5) % 3]!;
    const key = `WEB-${101 + at}`;
    const value = {
      title,
      status,
      assignee: author,
      votes: (at * 7 + 3) % 19,
      labels,
      isPrivate: labels.includes('security'),
    };
    await room.publish(issues, { key, value, author });
    await room.publish(comments, {
      key: `c${at}`,
      value: { issue: key, text: `I will look at ${key}.` },
      author,
    });
    if (key !== 'WEB-104') continue;
    const file = await room.attach(new Blob([CHART]).stream(), {
      name: 'errors.png',
      type: 'image/png',
    });
    await room.publish(issues, { key, value: { ...value, file }, author: 'eve' });
    await room.publish(issues, {
      key,
      value: { ...value, file, status: 'started', assignee: 'bob' },
      author: 'bob',
    });
  }
  for (const text of ['Good morning', 'The release is out'])
    await room.publish(chat, { value: { text }, author: 'ann' });
}
