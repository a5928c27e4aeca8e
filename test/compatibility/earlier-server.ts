/** Runs a room server of release 0.3.0 in a simulated world. */
import type { Cluster } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import type { startRoomServer } from '@odradek/rooms/server';
import type { openStores } from '@odradek/rooms/store';
import type { App, defineApp } from '@odradek/rooms/strict';
import { startClient, type RoomsWorld } from '@odradek/simulator/testing/rooms';
import { ROOMS_PORT } from '../../packages/simulator/src/rooms/server-node.ts';
import { resumable } from '../../packages/simulator/src/testing/resumable.ts';
import type { Process } from '../../packages/simulator/src/time/process.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

interface EarlierServer {
  readonly Cluster: typeof Cluster;
  readonly defineApp: typeof defineApp;
  readonly openStores: typeof openStores;
  readonly startRoomServer: typeof startRoomServer;
}

/** It takes the machine and the store of the world's first server, which must not run. */
export async function startEarlierServer(
  world: RoomsWorld,
  appOf: (define: typeof defineApp) => App,
): Promise<{ server: ReturnType<typeof startRoomServer>; process: Process }> {
  const files = await storedData<StoredFiles>('rooms-server-2050c415');
  const url = `data:text/javascript;base64,${files['server.mjs']}`;
  const earlier = (await import(url)) as EarlierServer;
  const { environment, network } = world;
  const { machine, store } = world.servers[0]!;
  const { process, cluster } = startClient(environment, machine, 'earlier server');
  const logger = silentLogger;
  const engine = store.mount(process);
  const server = earlier.startRoomServer({
    app: appOf(earlier.defineApp),
    cluster: new earlier.Cluster(cluster.host, { bootstrap: environment.bootstrap }),
    stores: earlier.openStores({ ...cluster.host, engine, logger, memoryBytes: 2 ** 20 }),
    logger,
  });
  await world.result(server.ready);
  network.listen(process, { host: machine, port: ROOMS_PORT }, (connection) =>
    server.accept(resumable(connection), async () => ({ user: { id: 'ann' } })),
  );
  return { server, process };
}
