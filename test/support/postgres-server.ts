/** A real Postgres server on loopback, in a scratch folder. The benchmark uses it, too. */
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import pg from 'pg';
import { findInitdb } from '../../scripts/setup/programs.mjs';

const START_MS_MAX = 120_000;

export interface PostgresServer extends AsyncDisposable {
  urlOf(database?: string): string;
  /** Ends all its processes at once, without a checkpoint. The next start recovers from the log. */
  kill(): Promise<void>;
  start(): Promise<void>;
}

/** Postgres refuses to run as root. */
function account(): { uid?: number; gid?: number } {
  if (process.getuid?.() !== 0) return {};
  const idOf = (flag: string): number => Number(execFileSync('id', [flag, 'nobody']));
  return { uid: idOf('-u'), gid: idOf('-g') };
}

/** The first `initdb` in the PATH chooses the version of all programs. */
export function postgresProgram(name: string): string {
  const initdb = findInitdb();
  if (initdb === undefined)
    throw new Error('Postgres is missing: `npm run setup` says how to get it');
  return join(dirname(realpathSync(initdb)), name);
}

/** `more` has settings such as "wal_level=logical". */
export async function startPostgres(
  port: number,
  hasFsync = false,
  more: readonly string[] = [],
): Promise<PostgresServer> {
  const initdb = postgresProgram('initdb');
  const user = account();
  const folder = mkdtempSync(join(tmpdir(), 'odradek-postgres-'));
  if (user.uid !== undefined) chownSync(folder, user.uid, user.gid!);
  const options = { ...user, cwd: folder };
  const flags = ['--no-sync', '--no-locale', '-E', 'UTF8', '-A', 'trust', '-U', 'test'];
  await promisify(execFile)(initdb, [...flags, '-D', folder], options);
  const urlOf = (database = 'postgres'): string => `postgres://test@127.0.0.1:${port}/${database}`;
  const settings = [
    'listen_addresses=127.0.0.1',
    'unix_socket_directories=',
    `fsync=${hasFsync}`,
    ...more,
  ];
  let child: ChildProcess | undefined;
  const quit = (): void => void child?.kill('SIGQUIT');
  process.on('exit', quit);

  async function start(): Promise<void> {
    const args = ['-D', folder, '-p', String(port), ...settings.flatMap((it) => ['-c', it])];
    const started = (child = spawn(postgresProgram('postgres'), args, {
      ...options,
      stdio: ['ignore', 'ignore', 'pipe'],
    }));
    let log = '';
    started.stderr!.on('data', (text: Buffer) => (log = (log + String(text)).slice(-4000)));
    for (const untilMs = Date.now() + START_MS_MAX; ; await sleep(25)) {
      const client = new pg.Client(urlOf());
      if (
        await client.connect().then(
          () => true,
          () => false,
        )
      )
        return client.end();
      if (started.exitCode !== null || Date.now() > untilMs)
        throw new Error(`Postgres does not start: ${log}`);
    }
  }

  async function kill(): Promise<void> {
    if (child?.exitCode !== null) return;
    const closed = once(child, 'close');
    quit();
    child = undefined;
    await closed;
  }

  await start();
  return {
    ...{ urlOf, start, kill },
    async [Symbol.asyncDispose]() {
      await kill();
      process.off('exit', quit);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** An idle connection that is lost is no reason to end the process. */
export const poolOf = (connectionString: string): pg.Pool =>
  new pg.Pool({ connectionString }).on('error', () => {});
