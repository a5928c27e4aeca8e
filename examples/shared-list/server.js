import { startBroker } from 'odradek/broker';
import { appOf } from './app.js';
import { dataDir, isDevelopment, isPublic, origins, serve } from './serve.js';

const { PASSWORD = isDevelopment && !isPublic ? 'only for development' : '' } = process.env;
if (PASSWORD.length < 12) throw new Error('set PASSWORD to at least 12 random characters');

await serve('Shared list', await startBroker({ app: appOf(PASSWORD, origins), dataDir }));
