/**
 * Lets test suites run in a real browser, by giving them a `TestEnvironment` that works in a web page. Vitest's browser
 * mode loads each test file of this folder into a page. Because a page cannot start processes, it asks Vitest's Node
 * process to start and stop the brokers.
 */
import { createBrowserClientHost } from '@odradek/web';
import { commands, server } from 'vitest/browser';
import { inject } from 'vitest';
import type { TestEnvironment } from '../client/suite/environment.ts';
import type { BrokerControl, BrokerOptions, ControlledBroker } from '../support/broker-control.ts';
const brokers: BrokerControl = {
  start: (options: BrokerOptions = {}) => commands.startBroker(location.origin, options),
  stop: (broker) => commands.stopBroker(broker),
  kill: (broker) => commands.killBroker(broker),
  restart: (broker) => commands.restartBroker(broker),
  dispose: (broker) => commands.disposeBroker(broker),
  log: (broker) => commands.readBrokerLog(broker),
};

const zstdWasm = new URL(
  '../../node_modules/@bokuweb/zstd-wasm/dist/web/zstd.wasm',
  import.meta.url,
);

/**
 * A page, over WebSocket. To run a suite in a browser, write the suite as a function with a `TestEnvironment` as its
 * parameter. The file of this function must import nothing from Node. Then add a file of three lines here:
 *
 *     import { transactionTests } from '../transactions/transaction-tests.ts';
 *     import { pageEnvironment } from './page-environment.ts';
 *
 *     transactionTests(pageEnvironment);
 *
 * Run it with `npx vitest run --project browser` (Chromium), `firefox` or `webkit`. Before that, `npm run build` builds
 * the `odradek` command. Vite serves the imports from the sources. A page cannot read files. Import the data that a
 * test needs, or add a command to ../support/page-commands.ts.
 */
export const pageEnvironment: TestEnvironment = {
  name: `WebSocket in ${server.browser}`,
  brokers,
  host: () => createBrowserClientHost({ zstdWasm }),
  endpointOf: ({ webSocket }) => webSocket,
  ...(inject('isThroughGateway') && { isApacheKafka: true, isGateway: true }),
};

declare module 'vitest' {
  interface ProvidedContext {
    isThroughGateway: boolean;
  }
}

declare module 'vitest/browser' {
  interface BrowserCommands {
    startBroker(origin: string, options: BrokerOptions): Promise<ControlledBroker>;
    stopBroker(broker: ControlledBroker): Promise<void>;
    killBroker(broker: ControlledBroker): Promise<void>;
    restartBroker(broker: ControlledBroker): Promise<void>;
    disposeBroker(broker: ControlledBroker): Promise<void>;
    readBrokerLog(broker: ControlledBroker): Promise<string>;
  }
}
