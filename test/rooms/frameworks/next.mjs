import { createServer } from 'node:http';
import next from 'next';
import { announce, broker, signIn } from './rooms.mjs';

const site = next({
  dev: process.env.NODE_ENV !== 'production',
  dir: 'next-site',
  hostname: '127.0.0.1',
});
await site.prepare();
const handle = site.getRequestHandler();
const server = createServer((request, response) =>
  request.url === '/login'
    ? response.setHeader('set-cookie', signIn('ann')).end('hello')
    : handle(request, response),
);
broker.attach(server);
server.listen(0, '127.0.0.1', () => announce(server, () => site.close()));
