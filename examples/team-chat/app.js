import { getIronSession } from 'iron-session';
import { defineApp, refuse } from 'odradek/app';
import { messages, notes, tasks } from './src/topics.js';

const cookie = { cookieName: 'session', cookieOptions: { secure: false } };
export const sessionOf = (password, request, response = new Response()) =>
  getIronSession(request, response, { ...cookie, password });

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
export function appOf(password) {
  if (!(password?.length >= 32)) throw new Error('set SECRET to at least 32 random characters');
  const authenticate = async (request) => (await sessionOf(password, request))['user'];
  return defineApp({ topics: { messages, notes, tasks }, authenticate, rooms });
}
