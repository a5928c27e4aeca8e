import { defineApp, refuse } from 'odradek/app';
import { messages, notes, tasks } from './src/topics.js';

const write = {
  messages: () => true,
  notes: () => true,
  tasks: ({ id }, { key, value, previous }) =>
    [value, previous?.value].every((task) => !task || (task.owner === id && task.id === key)) ||
    refuse('only its owner may edit a task'),
};
const rooms = {
  'team/:name': { read: () => true, write, presence: true },
  'private/:owner': { read: (user, { owner }) => user.id === owner, write, presence: true },
};
const limits = { user: { storedBytes: 50_000_000 }, roomStoredBytes: 1_000_000_000 };

/** @type {(authenticate: import('odradek/app').App['authenticate'], origins?: string[]) => import('odradek/app').App} */
export const appOf = (authenticate, origins = []) =>
  defineApp({ topics: { messages, notes, tasks }, authenticate, origins, rooms, limits });

/** For `odradek room import` and `room check`, which need only its topics. It signs nobody in. */
export const app = appOf(() => undefined);
