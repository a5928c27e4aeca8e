/** The servers of the random test: a broker in its own process and its gateway, and a preview with another log. Each has a bridge. */
import { join } from 'node:path';
import { postgres, type Bridge } from '@odradek/postgres';
import {
  startBroker,
  startGateway,
  type EmbeddedBroker,
} from '../../../packages/node/src/entries/broker.ts';
import { startServerProcess, type ServerProcess } from '../../rooms/hosting/server-process.ts';
import { quietLogger } from '../../support/broker-logs.ts';
import { freePort } from '../../support/free-port.ts';
import { poolOf } from '../../support/postgres-server.ts';
import { buildServer } from '../build-server.ts';
import { app } from './app.ts';

export type Host = Pick<EmbeddedBroker, 'connectAs' | 'room' | 'bridgePort' | 'stop'>;
type HostName = 'gateway' | 'preview';

export interface Site extends AsyncDisposable {
  readonly hosts: Readonly<Record<HostName, Host>>;
  readonly bridges: Readonly<Record<HostName, Bridge>>;
  /** The broker's. */
  readonly dataDir: string;
  whileKilled(work: () => Promise<void>): Promise<void>;
  withoutBridge(name: HostName, work: () => Promise<void>): Promise<void>;
}

export async function startSite(folder: string, url: string): Promise<Site> {
  const program = await buildServer(join(import.meta.dirname, 'server.ts'), folder);
  const [dataDir, port] = [join(folder, 'broker'), await freePort()];
  const start = (): Promise<ServerProcess<{ pid: number }>> =>
    startServerProcess(folder, [program, url, dataDir, String(port)]);
  let server = await start();
  const hosts = {
    gateway: await startGateway({
      app,
      dataDir: join(folder, 'gateway'),
      brokers: `127.0.0.1:${port}`,
      logger: quietLogger('the gateway'),
    }),
    preview: await startBroker({ app, port: 0, logger: quietLogger('the preview') }),
  };
  const pool = poolOf(url);
  const bridgeOf = (name: HostName): Bridge => postgres(pool).bridge(hosts[name]);
  const bridges = { gateway: bridgeOf('gateway'), preview: bridgeOf('preview') };
  return {
    ...{ hosts, bridges, dataDir },
    async whileKilled(work) {
      process.kill(server.printed.pid, 'SIGKILL');
      await server.stop();
      await work();
      server = await start();
    },
    async withoutBridge(name, work) {
      await bridges[name].stop();
      await work();
      bridges[name] = bridgeOf(name);
    },
    async [Symbol.asyncDispose]() {
      for (const part of [...Object.values(bridges), ...Object.values(hosts), server])
        await part.stop();
      await pool.end();
    },
  };
}
