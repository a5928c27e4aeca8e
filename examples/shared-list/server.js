import { createServer } from 'node:http';
import express from 'express';
import { defineApp, refuse, topic } from 'odradek/app';
import { startBroker } from 'odradek/broker';

const { PORT = 3000, DATA_DIR: dataDir = '.odradek' } = process.env;
const isDevelopment = process.argv.includes('--dev');

const isItem = (key, item) =>
  item.id === key && typeof item.text === 'string' && item.text.length <= 200;
const app = defineApp({
  topics: { items: topic('items', { keep: 'latest' }) },
  // A real app checks a session here.
  authenticate: () => ({ id: 'guest' }),
  rooms: {
    list: {
      read: () => true,
      write: {
        items: (_, { key, value }) =>
          value === null || isItem(key, value) || refuse('an item may have 200 characters'),
      },
    },
  },
});

const web = express().set('env', 'production'); // Otherwise its error pages show stack traces.
const server = createServer(web);
const vite = isDevelopment ? await import('vite') : undefined;
const development = await vite?.createServer({ server: { middlewareMode: true, ws: { server } } });
web.use(development?.middlewares ?? express.static('dist'));
web.get('/', (_, response) => response.status(503).send('The page is missing: npm run build'));
const broker = await startBroker({ app, dataDir });
broker.attach(server.listen(PORT, '127.0.0.1'), { path: '/bus' });
server.on('listening', () => process.stdout.write(`Shared list: http://127.0.0.1:${PORT}\n`));
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => broker.stop().then(() => process.exit()));
