/** Three brokers that are replaced one by one, and entrances that lead pages to the broker that has started last. */
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { defineApp, type App } from '@odradek/rooms';
import { startBroker, type EmbeddedBroker } from '../../../packages/node/src/entries/broker.ts';
import { serveSite } from '../../page/page.ts';
import { quietLogger } from '../../support/broker-logs.ts';
import { freePort } from '../../support/free-port.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { listening } from '../hosting/team-site.ts';
import { RELEASES, type Version } from './releases.ts';

export interface Entrance {
  readonly origin: string;
  isOpen: boolean;
}

export interface BoardCluster extends AsyncDisposable {
  /** Each has an origin, and so a storage, of its own. */
  entrance(): Promise<Entrance>;
  replace(id: number, version: Version): Promise<void>;
  newest(): EmbeddedBroker;
}

function appOf(version: Version): App {
  const topics = Object.values(RELEASES[version]);
  const write = Object.fromEntries(topics.map(({ name }) => [name, () => true]));
  return defineApp({
    topics,
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { board: { read: () => true, write } },
  });
}

export async function startBoardCluster(): Promise<BoardCluster> {
  const folder = await temporaryFolder();
  const files = await serveSite({
    code: `import { board } from './board-page.ts'; globalThis.board = board;`,
    resolveDir: import.meta.dirname,
  });
  const ports = [await freePort(), await freePort(), await freePort()];
  const voters = ports.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join();
  const running = new Map<number, { broker: EmbeddedBroker; server: Server }>();
  const entrances: Server[] = [];
  const newest = () => [...running.values()].at(-1)!;

  async function start(id: number, version: Version): Promise<void> {
    const broker = await startBroker({
      app: appOf(version),
      dataDir: join(folder.path, String(id)),
      logger: quietLogger(`broker ${id}`),
      config: { 'node.id': id, 'controller.quorum.voters': voters, 'min.insync.replicas': 2 },
    });
    const server = createServer();
    broker.attach(server);
    await broker.room('board').read('notes');
    running.set(id, { broker, server });
  }

  await Promise.all([1, 2, 3].map((id) => start(id, 1)));
  return {
    newest: () => newest().broker,
    async replace(id, version) {
      const { broker } = running.get(id)!;
      running.delete(id);
      await broker.stop();
      await start(id, version);
    },
    async entrance() {
      const server = createServer(async ({ url }, response) => {
        const file = await fetch(files.origin + url);
        response.writeHead(file.status, { 'content-type': file.headers.get('content-type')! });
        response.end(Buffer.from(await file.arrayBuffer()));
      });
      entrances.push(server);
      const entrance = { origin: `http://${await listening(server)}`, isOpen: true };
      server.on('upgrade', (request, socket, head) => {
        if (entrance.isOpen) newest().server.emit('upgrade', request, socket, head);
        else socket.destroy();
      });
      return entrance;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(Array.from(running.values(), ({ broker }) => broker.stop()));
      for (const server of entrances) server.close().closeAllConnections();
      await files[Symbol.asyncDispose]();
      await folder[Symbol.asyncDispose]();
    },
  };
}
