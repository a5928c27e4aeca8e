import { startBroker, startGateway } from 'odradek/broker';
import { dataDir, isDevelopment, origins, serve } from '../common/serve.js';
import { authenticate, routes } from '../common/session-routes.js';
import { orRefuse } from '../common/startup.js';
import { appOf } from './app.js';

const { CONFIG, KAFKA } = process.env;
const config = await orRefuse(() => JSON.parse(CONFIG || '{}'), 'CONFIG');
const options = { app: appOf(authenticate, origins), dataDir, config };
const broker = await orRefuse(() =>
  KAFKA
    ? startGateway({ ...options, brokers: KAFKA })
    : startBroker({ ...options, devConsole: isDevelopment }),
);
await serve('Team chat', broker, { routes });
