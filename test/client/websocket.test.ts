import { webSocketEnvironment } from './environments.ts';
import { clientSuite } from './suite/index.ts';

// tcp.test.ts runs the other parts in Node, and test/browser/client-suite.test.ts most of them over a WebSocket.
clientSuite(
  await webSocketEnvironment(),
  process.env['TEST_CLIENTS'] === 'all' ? 'whole' : 'transport',
);
