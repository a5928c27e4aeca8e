// An app on the built package. `/memory` tells what is left after a garbage collection.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { startBroker } from 'odradek/broker';
import { defineApp, topic } from 'odradek/rooms';
import { z } from 'zod';

const allow = () => true;
const slowly = () => new Promise((resolve) => setTimeout(resolve, 200, true));
const never = () => new Promise(() => {});
const roomWith = (read, write) => ({
  read,
  write: { messages: write, tasks: write, notes: write, files: write },
  presence: true,
  signals: write,
  streams: true,
});

const app = defineApp({
  limits: JSON.parse(process.argv[3]),
  topics: [
    topic('messages', { keep: 'forever' }),
    topic('tasks', { keep: 'latest', merge: 'fields' }),
    topic('notes', { value: z.object({ text: z.string() }) }),
    topic('files', { value: 'bytes' }),
  ],
  authenticate(request) {
    const id = /^user=(\w+)$/.exec(request.headers.get('cookie') ?? '')?.[1];
    return id === undefined ? undefined : { id };
  },
  rooms: {
    'open/:id': roomWith(allow, allow),
    'slow/:id': roomWith(slowly, slowly),
    'unanswered/:id': roomWith(never, allow),
    'stuck/:id': roomWith(allow, never),
    'job/:id': {
      ...roomWith(allow, allow),
      streams: { create: allow, close: allow, delete: allow, fork: allow },
    },
    'private/:id': roomWith((user, { id }) => user.id === id, allow),
  },
});

const broker = await startBroker({ app, dataDir: process.argv[2] });
const server = createServer((request, response) => {
  if (request.url !== '/memory') return void response.writeHead(404).end();
  globalThis.gc();
  response.end(JSON.stringify(process.memoryUsage()));
});
broker.attach(server);
await once(server.listen(0, '127.0.0.1'), 'listening');
process.stdout.write(`${JSON.stringify({ port: server.address().port })}\n`);
