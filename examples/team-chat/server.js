import { startBroker, startGateway } from 'odradek/broker';
import { appOf } from './app.js';
import { dataDir, origins, serve } from './serve.js';
import { authenticate, routes } from './session-routes.js';

const { CONFIG = '{}', KAFKA } = process.env;
const options = { app: appOf(authenticate, origins), dataDir, config: JSON.parse(CONFIG) };
const broker = await (KAFKA ? startGateway({ ...options, brokers: KAFKA }) : startBroker(options));
await serve('Team chat', broker, { routes });
