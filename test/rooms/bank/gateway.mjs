// A gateway of the bank, with the package that is installed in the working directory.
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { bankOf } from './bank.mjs';

const { port, ...options } = JSON.parse(process.argv[2]);
const require = createRequire(`${process.cwd()}/`);
const { app } = bankOf(require('odradek/rooms'));
const gateway = await require('odradek/broker').startGateway({ app, ...options });
await gateway.ready;
const server = createServer();
gateway.attach(server);
server.listen(port, '127.0.0.1', () => process.stdout.write(`{"pid":${process.pid}}\n`));
process.once('SIGTERM', async () => {
  await gateway.stop();
  process.exit();
});
