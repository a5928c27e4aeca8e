import { defineApp, refuse, topic } from 'odradek/app';

export const messages = topic('messages', { keep: 'forever' });

export default defineApp({
  topics: { messages },
  authenticate: (request) => ({ id: request.headers.get('cookie').slice('user='.length) }),
  rooms: {
    lobby: {
      read: () => true,
      write: { messages: (user) => user.id !== 'guest' || refuse('guests only read') },
    },
  },
});
