/** Starts the database, the broker, the reminders and the site in one process, and stops them in the opposite order. */
import { once } from 'node:events';
import type { App, AppRequest } from 'odradek/app';
import { startBroker } from 'odradek/broker';
import { host } from 'odradek/xstate';
import { claimDataDir, orRefuse } from '../../common/startup.js';
import { reminders } from '../shared/reminder.ts';
import { BOARD, issues, type Member } from '../shared/topics.ts';
import { openAccounts } from './accounts.ts';
import { appOf } from './app.ts';
import { roomsFolderIn } from './database.ts';
import { log } from './log.ts';
import { copyFormerPeople, introduce } from './people.ts';
import { openPostgres } from './postgres.ts';
import { settingsOf } from './settings.ts';
import { createSite } from './site.ts';
import { openSqlite } from './sqlite.ts';

const settings = settingsOf(process.env, process.argv.includes('--dev'));
const { HOST, PORT, ORIGIN, DATA_DIR, DATABASE_URL, isDevelopment } = settings;
const dataDir = await claimDataDir(DATA_DIR, isDevelopment);
const database = await orRefuse(
  () => (DATABASE_URL ? openPostgres(DATABASE_URL, dataDir, isDevelopment) : openSqlite(dataDir)),
  'DATA_DIR and DATABASE_URL',
);
const accounts = await openAccounts(settings, database, (user): Promise<void> =>
  broker.recheck({ user }),
);

async function authenticate(request: AppRequest): Promise<Member | undefined> {
  const user = await accounts.userOf(request);
  // Nothing waits for this, so that the board can still be read when the disk is full.
  if (user)
    introduce(broker.room(BOARD), user).catch((error: unknown) =>
      log.warn('a name was not stored', { error }),
    );
  return user;
}

const app: App = appOf({
  authenticate,
  findIssue: (id) => broker.room(BOARD).get(issues, id),
  mutations: database.mutations,
  origins: ORIGIN ? [ORIGIN] : [],
});
const broker = await orRefuse(() =>
  startBroker({ app, dataDir: roomsFolderIn(dataDir), logger: log, devConsole: isDevelopment }),
);
await copyFormerPeople(broker.room(BOARD));
const feed = await database.feed?.(broker);
const bus = await broker.connect();
const actors = await host(bus, [reminders]);

const isReady = async (): Promise<boolean> =>
  (await broker.readiness()).isReady && database.isReachable();
const server = await createSite(settings, accounts, isReady);
broker.attach(server);
await orRefuse(() => once(server.listen(PORT, HOST), 'listening'), 'HOST and PORT');

// The listeners stay, because npm passes on a signal that the terminal has sent already.
const signal = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
if (broker.devConsoleUrl) process.stdout.write(`Console: ${broker.devConsoleUrl}\n`);
process.stdout.write(`Tracker: ${ORIGIN ?? `http://127.0.0.1:${PORT}`}\n`);
// If the broker fails, so does the process, and its supervisor starts it again.
await Promise.race([signal, broker.stopped]);

server.close();
await actors.close();
await bus.close();
await feed?.stop();
await broker.stop();
await database.close();
process.exit();
