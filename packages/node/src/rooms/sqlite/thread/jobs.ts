/** What the writing thread does for the serving one. */
import { Connection, type Opener, type Row } from '../connection.ts';
import type { Statement } from '../entries.ts';
import { seal } from '../pages.ts';

export type Job =
  | { readonly type: 'open'; readonly path: string }
  | { readonly type: 'exec'; readonly sql: string }
  | { readonly type: 'run'; readonly statements: readonly Statement[] }
  /** The numbers are descriptors of the two files. */
  | { readonly type: 'checkpoint'; readonly database: number; readonly wal: number }
  | { readonly type: 'close' };

/** Does a job on the connection with this id. For `run`, it returns the first row of the last statement. */
export type DoJob = (id: number, job: Job) => Row | undefined;

export function createJobs(open: Opener): DoJob {
  const connections = new Map<number, Connection>();
  return (id, job) => {
    if (job.type === 'open') return void connections.set(id, new Connection(open, job.path, 'wal'));
    const connection = connections.get(id);
    if (job.type === 'close') {
      connections.delete(id);
      return void connection?.close();
    }
    if (connection === undefined) throw new Error('the connection to SQLite is closed');
    if (job.type === 'exec') return void connection.exec(job.sql);
    if (job.type === 'run') return job.statements.map((it) => connection.run(...it)).at(-1);
    const { busy, log, checkpointed } = connection.run('pragma file.wal_checkpoint')!;
    if (busy !== 0 || log !== checkpointed) throw new Error('its WAL was not copied');
    return void seal(job.database, job.wal, Math.max(0, Number(log)));
  };
}
