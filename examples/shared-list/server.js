import { startBroker } from 'odradek/broker';
import { dataDir, isDevelopment, origins, serve } from '../common/serve.js';
import { orRefuse } from '../common/startup.js';
import { appOf } from './app.js';
import { authenticate, routes } from './sign-in.js';

const app = appOf(authenticate, origins);
const broker = await orRefuse(() => startBroker({ app, dataDir, devConsole: isDevelopment }));
await serve('Shared list', broker, { routes });
