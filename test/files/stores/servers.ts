/** Servers of the app in app.ts, and the command. All end with the test. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createClientHost } from '@odradek/node';
import { silentLogger, type Logger } from '@odradek/ports';
import { onTestFinished } from 'vitest';
import { run } from '../../../packages/cli/src/run.ts';
import {
  createFakeWorld,
  type FakeWorldOptions,
} from '../../../packages/cli/src/testing/fake-world.ts';
import {
  startBroker,
  startGateway,
  type BrokerOptions,
  type EmbeddedBroker,
  type EmbeddedGateway,
} from '../../../packages/node/src/entries/broker.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { app } from './app.ts';
import { visitorOf } from './visitor.ts';

type Visited = ReturnType<typeof visitorOf> & { readonly log: () => string };

export const SOON = { timeout: 60_000 };

/** Returns the path for a name. */
export async function newPlace(): Promise<(name: string) => string> {
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  return (name) => join(folder.path, name);
}

function recording(): { readonly logger: Logger; readonly log: () => string } {
  const lines: string[] = [];
  const note = (message: string): void => void lines.push(message);
  const logger: Logger = { ...silentLogger, warn: note, error: note, child: () => logger };
  return { logger, log: () => lines.join('\n') };
}

export async function brokerWith(options: BrokerOptions): Promise<EmbeddedBroker & Visited> {
  const { logger, log } = recording();
  const broker = await startBroker({ app, httpPort: 0, logger, ...options });
  onTestFinished(broker.stop);
  return { ...broker, ...visitorOf(broker.url!), log };
}

export async function bareBroker(): Promise<string> {
  const broker = await startBroker();
  onTestFinished(broker.stop);
  return broker.brokers;
}

export async function gatewayWith(
  brokers: string,
  config: Record<string, string | boolean>,
): Promise<EmbeddedGateway & Visited> {
  const { logger, log } = recording();
  const gateway = await startGateway({ app, brokers, config, logger });
  const server = createServer();
  gateway.attach(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => gateway.stop().finally(() => server.close().closeAllConnections()));
  await gateway.ready;
  return {
    ...gateway,
    ...visitorOf(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
    log,
  };
}

export async function odradek(args: readonly string[], options: FakeWorldOptions = {}) {
  const world = createFakeWorld({ host: createClientHost(), ...options });
  const exitCode = await run([...args], world);
  return { out: world.out(), said: `exit ${exitCode}: ${world.err()}` };
}

export async function keysOf(objects: AsyncIterable<{ readonly key: string }>): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of objects) keys.push(key);
  return keys;
}
