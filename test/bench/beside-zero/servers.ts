/** The table of issues, and the servers with which each product follows it. */
import { randomUUID } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type pg from 'pg';
import { until } from '../../support/until.ts';
import { start } from '../processes.ts';

/** The network namespace has no other programs. Zero also takes the ports that follow its own. */
export const PORTS = { postgres: 24_800, api: 24_801, sync: 24_810 } as const;
const COPY_MS_MAX = 1_800_000;

export interface Task {
  readonly side: 'odradek' | 'zero';
  /** Has the files of `apps/`, and finds the side's packages. */
  readonly apps: string;
  /** Whether the app is that of `apps/related/`. */
  readonly hasRelations: boolean;
  readonly folder: string;
  /** The number of the issues, which is a multiple of 5. */
  readonly rows: number;
  readonly visits: number;
}

export const fileOf = ({ apps, hasRelations }: Task, name: string): string =>
  join(apps, hasRelations ? 'related' : '', name);

/** Every fifth issue is open. A row has about 300 bytes as JSON. */
export const tableOf = (rows: number): string => `
  create table issues (id int primary key, team_id int not null, state text not null, votes int not null,
    owner text not null, created int not null, title text not null);
  select setseed(0);
  create temp table phrases as
    select p, string_agg((string_to_array(
      'login crash button slow export search mobile invoice empty wrong after before page list mail user', ' '
    ))[1 + floor(random() * 16)], ' ') words
    from generate_series(0, 10006) p, generate_series(1, 25) group by p;
  insert into issues
    select n, 1, case n % 5 when 0 then 'open' else 'done' end, 0, 'user' || n % 997, n, left(a.words, 103) || left(b.words, 103)
    from generate_series(1, ${rows}) n join phrases a on a.p = n % 10007 join phrases b on b.p = n * 31 % 9973 order by n;
  create index on issues (team_id, state, created desc, id);
  analyze issues`;

/** Empty for a process that has ended. */
function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

export class Servers implements Disposable {
  readonly #started: number[] = [];

  /** With their descendants. */
  get pids(): number[] {
    const parentOf = (pid: number): number =>
      Number(procFile(pid, 'stat').split(') ').at(-1)!.split(' ')[1]);
    const all = readdirSync('/proc').map(Number).filter(Boolean);
    const tree = (top: number): number[] => [
      top,
      ...all.filter((pid) => parentOf(pid) === top).flatMap(tree),
    ];
    return this.#started.filter((pid) => parentOf(pid) === process.pid).flatMap(tree);
  }

  /** The proportional set size, which counts shared pages once. */
  get memoryBytes(): number {
    const kiBOf = (pid: number): number =>
      Number(/^Pss: +(\d+)/m.exec(procFile(pid, 'smaps_rollup'))![1]);
    return this.pids.reduce((sum, pid) => sum + 1024 * kiBOf(pid), 0);
  }

  /** Resolves when they have copied the table. */
  async start(task: Task, url: string, sql: pg.Client): Promise<void> {
    const { side, apps, folder } = task;
    if (side === 'odradek') {
      await this.#run([
        fileOf(task, 'odradek-server.js'),
        `${PORTS.sync}`,
        join(folder, 'data'),
        url,
        `${PORTS.api}`,
      ]);
      const copied = 'select from odradek.cursors join odradek.topics using (topic, generation)';
      return until(async () => (await sql.query(copied)).rowCount === 1, COPY_MS_MAX);
    }
    await this.#run([join(apps, 'zero-server.js'), `${PORTS.api}`, fileOf(task, 'zero-shared.js')]);
    await this.#run([join(apps, '../node_modules/.bin/zero-cache')], {
      ZERO_UPSTREAM_DB: url,
      ZERO_REPLICA_FILE: join(folder, 'zero.db'),
      ZERO_PORT: `${PORTS.sync}`,
      ZERO_NUM_SYNC_WORKERS: '1',
      ZERO_ADMIN_PASSWORD: randomUUID(),
      ZERO_QUERY_URL: `http://127.0.0.1:${PORTS.api}/query`,
      ZERO_MUTATE_URL: `http://127.0.0.1:${PORTS.api}/unused`,
      ZERO_ENABLE_TELEMETRY: 'false',
      DO_NOT_TRACK: '1',
    });
  }

  [Symbol.dispose](): void {
    for (const pid of this.pids)
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has ended with its parent.
      }
  }

  async #run(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<void> {
    const child = await start('any', process.execPath, args, {
      ...{ env, timeoutMs: COPY_MS_MAX },
      readyFrom: (line) => /(app|zero-cache) ready/.test(line) || undefined,
    });
    this.#started.push(child.process.pid!);
  }
}
