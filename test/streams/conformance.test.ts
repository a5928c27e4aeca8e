/** A broker passes the conformance tests of the Durable Streams protocol. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { startTestBroker } from '../../packages/node/src/entries/testing.ts';
import { app } from './conformance-app.ts';
import { describeConformance } from './conformance.ts';

describeConformance('Durable Streams on a broker', async () => {
  const broker = await startTestBroker({ app });
  const server = createServer((_, response) => response.writeHead(404).end());
  // One test blocks this process for seconds. The server would then close the connection that the next one reuses.
  server.keepAliveTimeout = 0;
  broker.attach(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/bus`,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections();
      await broker.stop();
    },
  };
});
