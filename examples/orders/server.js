import { startBroker } from 'odradek/broker';
import { host } from 'odradek/xstate';
import { dataDir, isDevelopment, numberFrom, origins, serve } from '../common/serve.js';
import { authenticate, routes } from '../common/session-routes.js';
import { orRefuse } from '../common/startup.js';
import { appOf } from './app.js';
import { orders, stock } from './src/machines.js';

// The port for other hosts has no login, so it stays on 127.0.0.1 whatever HOST says.
const port = numberFrom('BROKER_PORT', isDevelopment ? 0 : 9092, 65_535);
const app = appOf(authenticate, origins);
const broker = await orRefuse(() => startBroker({ app, dataDir, port, devConsole: isDevelopment }));
const bus = await broker.connect();
const actors = process.argv.includes('--no-host') ? undefined : await host(bus, [orders, stock]);
await serve('Orders', broker, {
  routes,
  async beforeStop() {
    await actors?.close();
    await bus.close();
  },
});
