/** Processes that run conformance-app.ts: three brokers, or two gateways. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { build } from 'esbuild';
import { startServerProcess } from '../rooms/hosting/server-process.ts';
import { COMMAND } from '../support/broker-process.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { describeConformance, type ConformanceTarget } from './conformance.ts';

/** Disposes of the resource after the tests. */
type Used = <Resource extends AsyncDisposable>(resource: Resource) => Resource;

/** Returns a file for `--app`. The oldest supported Node cannot load TypeScript. */
export async function bundleApp(folder: string): Promise<string> {
  const outfile = join(folder, 'app.mjs');
  const entryPoints = [join(import.meta.dirname, 'conformance-app.ts')];
  await build({ entryPoints, outfile, bundle: true, format: 'esm', platform: 'node' });
  return outfile;
}

export async function startCluster(folder: string): Promise<ClusterProcesses> {
  return ClusterProcesses.start({ folder, flags: ['--app', await bundleApp(folder)] });
}

export const originsOf = (cluster: ClusterProcesses): string[] =>
  cluster.nodeIds.map((nodeId) => cluster.broker(nodeId).http);

/** Returns their origins. */
export async function startGateways(
  folder: string,
  brokers: string,
  used: Used,
): Promise<string[]> {
  const args = [COMMAND, 'gateway', '--json', '--app', await bundleApp(folder), '--http-port', '0'];
  const start = async (index: string): Promise<string> => {
    const own = [...args, '--brokers', brokers, '--data-dir', index];
    const { printed } = used(await startServerProcess<{ rooms: string }>(folder, own));
    return `http://${new URL(printed.rooms).host}`;
  };
  return Promise.all(['first', 'second'].map(start));
}

/** Registers the conformance tests for the servers whose origins `start` returns. */
export function describeSpread(
  name: string,
  start: (folder: string, used: Used) => Promise<readonly string[]>,
): void {
  describeConformance(name, async () => {
    const resources: AsyncDisposable[] = [];
    const used: Used = (resource) => (resources.unshift(resource), resource);
    const { url } = used(await spreadOver(await start(used(await temporaryFolder()).path, used)));
    return {
      url,
      async [Symbol.asyncDispose]() {
        for (const resource of resources) await resource[Symbol.asyncDispose]();
      },
    };
  });
}

export const untilReady = (origin: string): Promise<void> =>
  until(async () => (await fetch(`${origin}/readyz`)).status === 200);

/** A proxy that gives each request to the next server, so that no state can hide in one of them. */
async function spreadOver(origins: readonly string[]): Promise<ConformanceTarget> {
  await Promise.all(origins.map(untilReady));
  let turn = 0;
  const proxy = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    const origin = origins[turn++ % origins.length]!;
    const outgoing = request(origin, { method, path, headers }, (answer) => {
      response.writeHead(answer.statusCode!, answer.rawHeaders).flushHeaders();
      answer.on('error', () => response.destroy()).pipe(response);
    });
    incoming.pipe(outgoing.on('error', () => response.destroy()));
    response.on('close', () => response.writableFinished || outgoing.destroy());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/bus`,
    [Symbol.asyncDispose]: async () => proxy.close().closeAllConnections(),
  };
}
