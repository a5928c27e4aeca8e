/** A machine that runs a room server, as a gateway does. Its index is on a simulated disk. A token is a user's id. */
import type { App, AppRequest } from '@odradek/rooms/app';
import { openIndexStore, startRoomServer, type RoomServer } from '@odradek/rooms/server';
import { VirtualDisk } from '../disk/virtual-disk.ts';
import { traceLogger } from '../nodes/broker-node.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { Process } from '../time/process.ts';
import {
  startClient,
  type ClientEnvironment,
  type SimulatedClient,
} from '../workload/client-host.ts';

export const ROOMS_PORT = 9100;
/** So little that a short run stores and merges parts of the index. */
const INDEX_MEMORY_BYTES = 16 * 1024;

export class ServerNode implements SimulatedClient {
  readonly machine: string;
  readonly disk: VirtualDisk;
  process: Process | undefined;
  server: RoomServer | undefined;
  isReady = false;
  /** Why the server could not start. */
  failure: unknown;
  readonly #environment: ClientEnvironment;
  readonly #app: App;
  #starts = 0;

  constructor(environment: ClientEnvironment, machine: string, app: App) {
    this.#environment = environment;
    this.machine = machine;
    this.#app = app;
    this.disk = new VirtualDisk(
      environment.scheduler,
      new SeededRandom(environment.seed, `disk of ${machine}`),
      machine,
    );
  }

  start(): void {
    const { scheduler, network, bootstrap } = this.#environment;
    const { machine } = this;
    const app = this.#app;
    const { process, cluster } = startClient(
      this.#environment,
      machine,
      `${machine} run ${++this.#starts}`,
    );
    const logger = traceLogger(
      { trace: scheduler.trace, machine, onBrokenInvariant() {} },
      process,
    );
    const volume = this.disk.mount(process);
    const indexes = openIndexStore({
      ...cluster.host,
      volume,
      logger,
      memoryBytes: INDEX_MEMORY_BYTES,
    });
    const server = startRoomServer({
      app,
      cluster,
      indexes,
      logger,
      replicationFactor: Math.min(3, bootstrap.length),
    });
    [this.process, this.server] = [process, server];
    server.ready.then(
      () => (this.isReady ||= process.isAlive),
      (error: unknown) => (this.failure = error),
    );
    network.listen(process, { host: machine, port: ROOMS_PORT }, (connection) =>
      server.accept(connection, async (token) => {
        const user = await app.authenticate({} as AppRequest, { token, claims: undefined });
        return user ? { user } : undefined;
      }),
    );
  }

  kill(): void {
    this.process?.end();
    this.disk.kill();
    [this.process, this.server, this.isReady] = [undefined, undefined, false];
  }
}
