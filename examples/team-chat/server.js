import express from 'express';
import { getIronSession } from 'iron-session';
import { startBroker, startGateway } from 'odradek/broker';
import { defineApp, refuse } from 'odradek/rooms';
import { messages, tasks } from './src/topics.js';

const { PORT = 3000, DATA_DIR: dataDir = '.odradek', CONFIG = '{}', KAFKA, SECRET } = process.env;
const isProduction = process.env.NODE_ENV === 'production';
const password = isProduction ? SECRET : 'a secret that is only for development';
const cookie = { cookieName: 'session', password, cookieOptions: { secure: false } };

const write = {
  messages: () => true,
  tasks: ({ id }, { key, value, previous }) =>
    [value, previous?.value].every((task) => !task || (task.owner === id && task.id === key)) ||
    refuse('only its owner may edit a task'),
};
const app = defineApp({
  topics: [messages, tasks],
  authenticate: async (request) => (await getIronSession(request, new Response(), cookie)).user,
  rooms: {
    'team/:name': { read: () => true, write, presence: true },
    'private/:owner': { read: (user, { owner }) => user.id === owner, write, presence: true },
  },
});

const web = express();
// A real app checks a password here.
web.post('/sign-in', express.text(), async (request, response) => {
  if (!/^\w{1,20}$/.test(request.body ?? '')) return response.sendStatus(400);
  const session = await getIronSession(request, response, cookie);
  await Object.assign(session, { user: { id: request.body } }).save();
  response.end();
});
web.post('/sign-out', (_, response) => response.clearCookie('session').end());
const vite = isProduction ? undefined : await import('vite');
const development = await vite?.createServer({ server: { middlewareMode: true } });
web.use(development?.middlewares ?? express.static('dist'));

const options = { app, dataDir, config: JSON.parse(CONFIG) };
const odradek = await (KAFKA ? startGateway({ ...options, brokers: KAFKA }) : startBroker(options));
odradek.attach(web.listen(PORT, '127.0.0.1'), { path: '/bus' });
process.stdout.write(`Team chat: http://127.0.0.1:${PORT}\n`);
