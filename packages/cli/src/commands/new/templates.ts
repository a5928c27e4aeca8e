/** The folders of examples/ that `odradek new` offers. The first is the default. */
export const TEMPLATES: Readonly<Record<string, string>> = {
  tracker: 'an issue tracker with accounts, in React and TypeScript; Postgres is optional',
  'team-chat': 'rooms with messages, presence, tasks and a shared note, in React',
  'shared-list': 'the smallest: one list that works offline, in React and TypeScript',
  orders: 'durable XState actors with timers, in React',
  edge: 'a chat and a poll in Cloudflare Durable Objects',
};
