/**
 * Tests that run in a browser call these Vitest commands for work that needs Node, such as starting a broker. Any
 * broker that a test leaves running is killed at the end of the test run.
 */
import { build } from 'esbuild';
import type { BrowserCommand } from 'vitest/node';
import type { BrokerOptions, ControlledBroker } from './broker-control.ts';
import { controlServers } from './through-gateway.ts';

const brokers = controlServers();

const command =
  <Args extends unknown[], Out>(work: (...args: Args) => Promise<Out>): BrowserCommand<Args> =>
  (_, ...args) =>
    work(...args);

export const brokerCommands = {
  /**
   * The broker accepts only pages of an allowed origin. The page passes its own origin, because the test server uses
   * any free port.
   */
  startBroker: command((origin: string, { config = {} }: BrokerOptions) =>
    brokers.start({ config: { 'odradek.websocket.allowed.origins': origin, ...config } }),
  ),
  stopBroker: command((broker: ControlledBroker) => brokers.stop(broker)),
  killBroker: command((broker: ControlledBroker) => brokers.kill(broker)),
  restartBroker: command((broker: ControlledBroker) => brokers.restart(broker)),
  disposeBroker: command((broker: ControlledBroker) => brokers.dispose(broker)),
  /**
   * Returns the program of a worker as one file. Every worker loads its program again, and this would take seconds with
   * separate modules.
   */
  bundleWorker: command(async (path: string) => {
    const { outputFiles } = await build({
      entryPoints: [path],
      bundle: true,
      minify: true,
      format: 'esm',
      platform: 'browser',
      target: 'es2022',
      write: false,
    });
    return outputFiles[0]!.text;
  }),
  readBrokerLog: command((broker: ControlledBroker) => brokers.log(broker)),
};
