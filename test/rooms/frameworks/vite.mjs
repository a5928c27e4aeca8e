import { createServer } from 'vite';
import { announce, broker, signIn } from './rooms.mjs';

const rooms = {
  name: 'rooms',
  configureServer({ httpServer, middlewares }) {
    broker.attach(httpServer);
    middlewares.use('/login', (request, response) =>
      response.setHeader('set-cookie', signIn('ann')).end('hello'),
    );
  },
};
const vite = await createServer({
  root: 'vite-site',
  plugins: [rooms],
  server: { host: '127.0.0.1', port: Number(process.env.FREE_PORT) },
});
await vite.listen();
announce(vite.httpServer, () => vite.close());
