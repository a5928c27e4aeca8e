import { createServer } from 'node:http';
import express from 'express';
import { startBroker, startGateway } from 'odradek/broker';
import { appOf, sessionOf } from './app.js';

const { PORT = 3000, DATA_DIR: dataDir = '.odradek', CONFIG = '{}', KAFKA, SECRET } = process.env;
const isProduction = process.env.NODE_ENV === 'production';
const password = isProduction ? SECRET : 'a secret that is only for development';

const web = express();
const server = createServer(web);
// A real app checks a password here.
web.post('/sign-in', express.text(), async (request, response) => {
  if (!/^\w{1,20}$/.test(request.body ?? '')) return response.sendStatus(400);
  const session = await sessionOf(password, request, response);
  await Object.assign(session, { user: { id: request.body } }).save();
  response.end();
});
web.post('/sign-out', (_, response) => response.clearCookie('session').end());
const vite = isProduction ? undefined : await import('vite');
const development = await vite?.createServer({ server: { middlewareMode: true, ws: { server } } });
web.use(development?.middlewares ?? express.static('dist'));

const options = { app: appOf(password), dataDir, config: JSON.parse(CONFIG) };
const odradek = await (KAFKA ? startGateway({ ...options, brokers: KAFKA }) : startBroker(options));
odradek.attach(server.listen(Number(PORT), '127.0.0.1'), { path: '/bus' });
process.stdout.write(`Team chat: http://127.0.0.1:${PORT}\n`);
