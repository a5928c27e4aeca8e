/** A server with a shared note, and people who edit it over real sockets. */
import { cp, rm } from 'node:fs/promises';
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { defineApp, refuse, type RoomClient } from '@odradek/rooms';
import { RoomProvider, yjsTopic } from '@odradek/yjs';
import { onTestFinished } from 'vitest';
import type * as Y from 'yjs';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { siteOf } from '../rooms/hosting/team-site.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

export const notes = yjsTopic('notes', { partitions: 1 });
const UNLIMITED = { recordsPerSecond: 1_000_000 };

export interface Editor {
  readonly client: RoomClient;
  readonly provider: RoomProvider;
  readonly text: Y.Text;
  readonly errors: readonly unknown[];
  /** The bytes that the server has sent to this person, with HTTP's and WebSocket's own. */
  downloaded(): number;
  goOffline(): void;
  goOnline(): void;
}

export interface NoteServer {
  readonly broker: Awaited<ReturnType<typeof startBroker>>;
  /** Stops the broker, and starts it again after the work. It needs the option `dataDir`. */
  whileStopped(work: () => Promise<void>): Promise<void>;
  /** The users who may not write. */
  readonly readers: Set<string>;
  /** A further address of the server, which stays through `whileStopped`. */
  addSite(): ReturnType<typeof siteOf>;
  open(user: string, doc?: Y.Doc): Promise<Editor>;
}

export async function startNoteServer(
  options: Parameters<typeof startBroker>[0] = {},
  quotas: { readonly roomStoredBytes?: number } = {},
): Promise<NoteServer> {
  const readers = new Set<string>();
  const app = defineApp({
    topics: [notes],
    authenticate: ({ headers }) => ({ id: headers.get('cookie')! }),
    rooms: {
      note: {
        read: () => true,
        write: { notes: ({ id }) => !readers.has(id) || refuse('read only') },
        presence: true,
      },
    },
    limits: { ...quotas, user: UNLIMITED, connection: UNLIMITED },
  });
  let broker = await startBroker({ ...options, app, port: 0 });
  onTestFinished(() => broker.stop());
  const detaches = new Map<Server, () => void>();

  async function whileStopped(work: () => Promise<void>): Promise<void> {
    for (const detach of detaches.values()) detach();
    await broker.stop();
    await work();
    broker = await startBroker({ ...options, app, port: 0 });
    for (const server of detaches.keys()) detaches.set(server, broker.attach(server));
  }

  async function addSite(): ReturnType<typeof siteOf> {
    const site = await siteOf(broker);
    detaches.set(site.server, site.detach);
    return site;
  }

  async function open(user: string, doc?: Y.Doc): Promise<Editor> {
    const site = await addSite();
    const sockets: Socket[] = [];
    let isOffline = false;
    site.server.on('connection', (socket) => (isOffline ? socket.destroy() : sockets.push(socket)));
    const errors: unknown[] = [];
    const client = await connect({
      rooms: site.url,
      headers: { cookie: user },
      onError: (error) => errors.push(error),
      closeTimeoutMs: 1000,
    });
    onTestFinished(async () => {
      await client.close();
      await site[Symbol.asyncDispose]();
    });
    const provider = new RoomProvider(client.room('note'), notes, doc);
    await provider.ready();
    return {
      ...{ client, provider, text: provider.doc.getText(), errors },
      downloaded: () => sockets.reduce((sum, socket) => sum + socket.bytesWritten, 0),
      goOffline() {
        isOffline = true;
        for (const socket of sockets) socket.destroy();
      },
      goOnline() {
        isOffline = false;
        client.resume();
      },
    };
  }
  return {
    ...{ readers, addSite, open, whileStopped },
    get broker() {
      return broker;
    },
  };
}

/** The first backup is that of an empty server. */
export async function startWithBackup() {
  const folder = await temporaryFolder();
  onTestFinished(async () => void (await folder[Symbol.asyncDispose]()));
  const [dataDir, backup] = [join(folder.path, 'data'), join(folder.path, 'backup')];
  const server = await startNoteServer({ dataDir });
  const copy = (from: string, to: string): Promise<void> =>
    server.whileStopped(async () => {
      await rm(to, { recursive: true, force: true });
      await cp(from, to, { recursive: true });
    });
  await copy(dataDir, backup);
  return { server, backUp: () => copy(dataDir, backup), restore: () => copy(backup, dataDir) };
}

/** The names of the updates and pieces in the room. */
export const piecesOf = ({ client }: Editor): string[] =>
  [...client.room('note').rows(notes).getSnapshot().rows]
    .filter(([key]) => /^\d+$/.test(key))
    .flatMap(([, { value }]) => Object.keys(value));
