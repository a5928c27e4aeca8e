import { createServer } from 'node:http';
import express from 'express';
import { startBroker, startGateway } from 'odradek/broker';
import { appOf, sessionOf } from './app.js';

const { PORT = 3000, DATA_DIR: dataDir = '.odradek', CONFIG = '{}', KAFKA, SECRET } = process.env;
const isDevelopment = process.argv.includes('--dev');
const password = SECRET ?? (isDevelopment ? 'a secret that is only for development' : undefined);
const options = { app: appOf(password), dataDir, config: JSON.parse(CONFIG) };

const web = express().set('env', 'production'); // Otherwise its error pages show stack traces.
const server = createServer(web);
// A real app checks a password here.
web.post('/sign-in', express.text(), async (request, response) => {
  if (!/^\w{1,20}$/.test(request.body ?? '')) return response.sendStatus(400);
  const session = await sessionOf(password, request, response);
  await Object.assign(session, { user: { id: request.body } }).save();
  response.end();
});
web.post('/sign-out', (_, response) => response.clearCookie('session').end());
const vite = isDevelopment ? await import('vite') : undefined;
const development = await vite?.createServer({ server: { middlewareMode: true, ws: { server } } });
web.use(development?.middlewares ?? express.static('dist'));
web.get('/', (_, response) => response.status(503).send('The page is missing: npm run build'));
const odradek = await (KAFKA ? startGateway({ ...options, brokers: KAFKA }) : startBroker(options));
odradek.attach(server.listen(Number(PORT), '127.0.0.1'), { path: '/bus' });
server.on('listening', () => process.stdout.write(`Team chat: http://127.0.0.1:${PORT}\n`));
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => odradek.stop().then(() => process.exit()));
