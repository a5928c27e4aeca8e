// What all servers share: cookie sessions, and a broker with an app that asks them.
import { randomUUID } from 'node:crypto';
import { startBroker } from 'odradek/broker';
import { defineApp, topic } from 'odradek/rooms';

const sessions = new Map();

/** Returns the value for Set-Cookie. */
export function signIn(id) {
  const cookie = `session=${randomUUID()}`;
  sessions.set(cookie, { id });
  return `${cookie}; HttpOnly; Path=/`;
}

export const broker = await startBroker({
  app: defineApp({
    topics: [topic('messages')],
    authenticate: (request) => sessions.get(request.headers.get('cookie')),
    rooms: { lobby: { read: () => true, write: { messages: () => true } } },
  }),
});

/** The process exits with 0 only if the server closes although a page is connected. */
export function announce(server, close = () => new Promise((resolve) => server.close(resolve))) {
  process.stdout.write(`${JSON.stringify(server.address())}\n`);
  process.removeAllListeners('SIGTERM').on('SIGTERM', async () => {
    await close();
    await broker.stop();
    process.exit(0);
  });
}
