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

/** The same, but the write rule is asynchronous. It awaits a cache, so that no database is part of the measurement. */
export const ASYNCHRONOUS_RULES = RULES.replace(
  `${TOPIC}: () => true`,
  `${TOPIC}: async (user) => !(await Promise.resolve(user.id === 'banned'))`,
);

/** The options of a topic that checks each message with Zod, which is found from `root`. */
export const withSchema = (root: string): string => `{
  value: ((z) => z.object({ number: z.number().int(), padding: z.string().max(1000) }))(
    createRequire(${JSON.stringify(join(root, 'package.json'))})('zod'),
  ),
}`;

const appWith = (rules: string, topicOptions: string): string => `
import { createRequire } from 'node:module';
const require = createRequire(${JSON.stringify(COMMAND)});
export default require('odradek/rooms').defineApp({
  topics: [require('odradek').topic('${TOPIC}', ${topicOptions})],${rules}});
`;

export const roomName = (number: number): string => `room/${number}`;

function writeApp({ folder }: Context, rules: string, topicOptions = '{}'): string {
  const file = join(folder, 'app.mjs');
  writeFileSync(file, appWith(rules, topicOptions));
  return file;
}

/** Runs an app's own server with `startBroker`, or with `startGateway` if there are `brokers`. `ready` is its address. */
export function startAppServer(
  context: Context,
  {
    rules = RULES,
    topicOptions,
    brokers,
    config = {},
  }: { readonly rules?: string; readonly topicOptions?: string } & Partial<
    Pick<AppServerTask, 'brokers' | 'config'>
  > = {},
): Promise<Child<string>> {
  const task: AppServerTask = {
    packages: COMMAND,
    appFile: writeApp(context, rules, topicOptions),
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
