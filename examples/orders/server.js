import { startBroker } from 'odradek/broker';
import { host } from 'odradek/xstate';
import { appOf } from './app.js';
import { dataDir, isDevelopment, origins, serve } from './serve.js';
import { authenticate, routes } from './session-routes.js';
import { orders, stock } from './src/machines.js';

// The port for other hosts has no login, so it stays on 127.0.0.1 whatever HOST says.
const port = Number(process.env.BROKER_PORT ?? (isDevelopment ? 0 : 9092));
const broker = await startBroker({ app: appOf(authenticate, origins), dataDir, port });
const bus = await broker.connect();
const actors = process.argv.includes('--no-host') ? undefined : await host(bus, [orders, stock]);
await serve('Orders', broker, {
  routes,
  async beforeStop() {
    await actors?.close();
    await bus.close();
  },
});
