/** The app that the benchmarks of rooms run in a broker, and the package's client for it. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { RoomClient, RoomClientOptions } from '@odradek/rooms/client';
import { COMMAND } from '../support/broker-process.ts';
import type { Context } from './measurement.ts';
import { start, type Child } from './processes.ts';
import type { AppServerTask } from './room-app-server.ts';

export const TOPIC = 'messages';

export interface RoomsAddresses {
  readonly kafka: string;
  readonly rooms: string;
}

/** Every token is a user, who may read and write every room. */
const RULES = `
  authenticate: (_request, { token }) => (token === undefined ? undefined : { id: token }),
  rooms: { 'room/:id': { read: () => true, write: { ${TOPIC}: () => true } } },
`;

/** The same, and members may show a presence. */
export const RULES_WITH_PRESENCE = RULES.replace('read:', 'presence: true, read:');

const appWith = (rules: string): string => `
import { createRequire } from 'node:module';
const require = createRequire(${JSON.stringify(COMMAND)});
export default require('odradek/rooms').defineApp({
  topics: [require('odradek').topic('${TOPIC}')],${rules}});
`;

export const roomName = (number: number): string => `room/${number}`;

function writeApp({ folder }: Context, rules: string): string {
  const file = join(folder, 'app.mjs');
  writeFileSync(file, appWith(rules));
  return file;
}

/** Runs an app's own server with `startBroker`, or with `startGateway` if there are `brokers`. `ready` is its address. */
export function startAppServer(
  context: Context,
  {
    rules = RULES,
    brokers,
    config = {},
  }: { readonly rules?: string } & Partial<Pick<AppServerTask, 'brokers' | 'config'>> = {},
): Promise<Child<string>> {
  const task: AppServerTask = {
    packages: COMMAND,
    appFile: writeApp(context, rules),
    dataDir: mkdtempSync(join(context.folder, 'data-')),
    brokers,
    config,
  };
  const args = [join(context.tools, 'room-app-server.mjs'), JSON.stringify(task)];
  return start(context.serverCore, process.execPath, args, { readyFrom: (line) => line });
}

/** Runs `odradek up --app` with default settings. */
export function startRoomBroker(
  context: Context,
  dataDir: string,
  rules = RULES,
): Promise<Child<RoomsAddresses>> {
  const app = writeApp(context, rules);
  const flags = ['--json', '--app', app, '--data-dir', dataDir, '--port', '0', '--http-port', '0'];
  return start(context.serverCore, process.execPath, [COMMAND, 'up', ...flags], {
    readyFrom: (line) => JSON.parse(line) as RoomsAddresses,
  });
}

export function connectToRooms(url: string, user: string): Promise<RoomClient> {
  const { connect } = createRequire(COMMAND)('odradek') as {
    connect(options: RoomClientOptions): Promise<RoomClient>;
  };
  return connect({ rooms: url, credentials: async () => user });
}
