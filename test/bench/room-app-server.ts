/**
 * An app's own HTTP server with Odradek's rooms in it, with default settings. It takes an `AppServerTask` in JSON as its
 * argument, and prints the address of the rooms when it is ready.
 */
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { pathToFileURL } from 'node:url';
import type { App } from '@odradek/rooms/app';
import type * as Brokers from 'odradek/broker';
import { answeringAbout } from './gateway-probe.ts';
import { answerAboutHeap } from './heap-probe.ts';
import { BACKLOG } from './listen-backlog.ts';

export interface AppServerTask {
  /** A path from which the package is found. */
  readonly packages: string;
  readonly appFile: string;
  readonly dataDir: string;
  /** With the address of a cluster, the server has a gateway instead of a broker. */
  readonly brokers?: string | undefined;
  /** Of the gateway. */
  readonly config: Readonly<Record<string, string | number>>;
}

const { packages, appFile, dataDir, brokers, config } = JSON.parse(
  process.argv[2]!,
) as AppServerTask;
const { startBroker, startGateway } = createRequire(packages)('odradek/broker') as typeof Brokers;
const { default: app } = (await import(pathToFileURL(appFile).href)) as { default: App };
const rooms = await (brokers === undefined
  ? startBroker({ app, dataDir })
  : startGateway({ app, dataDir, brokers, config }));
if ('ready' in rooms) await rooms.ready;
const server = createServer(answeringAbout(rooms, dataDir, answerAboutHeap));
rooms.attach(server);
server.listen(0, '127.0.0.1', BACKLOG, () =>
  process.stdout.write(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/bus\n`),
);
