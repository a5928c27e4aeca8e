/** What the writing thread does for the serving one. */
import { closeSync, openSync } from 'node:fs';
import { Connection, type Opener, type Row } from '../connection.ts';
import type { Statement } from '../entries.ts';
import { seal } from '../pages.ts';

export type Job =
  | { readonly type: 'open'; readonly path: string }
  | { readonly type: 'exec'; readonly sql: string }
  | {
      readonly type: 'run';
      readonly statements: readonly Statement[];
      /** The buffers of parameters that the sender gives up. The thread gets them without a copy, and frees them. */
      readonly buffers?: readonly ArrayBuffer[];
    }
  | { readonly type: 'checkpoint' }
  | { readonly type: 'close' };

export const buffersOf = (job: Job): readonly ArrayBuffer[] =>
  (job.type === 'run' && job.buffers) || [];

/** Does a job on the connection with this id. For `run`, it returns the first row of the last statement. */
export type DoJob = (id: number, job: Job) => Row | undefined;

interface Opened {
  readonly connection: Connection;
  /** The thread's own, because in Deno threads share none. To close any descriptor of a file releases SQLite's locks. */
  descriptor?: number;
}

export function createJobs(open: Opener): DoJob {
  const all = new Map<number, Opened>();
  return (id, job) => {
    if (job.type === 'open')
      return void all.set(id, { connection: new Connection(open, job.path, 'wal') });
    const opened = all.get(id)!;
    if (job.type === 'exec') return void opened.connection.exec(job.sql);
    if (job.type === 'run') return job.statements.map((it) => opened.connection.run(...it)).at(-1);
    if (job.type === 'checkpoint') return void checkpoint(opened);
    all.delete(id);
    try {
      return void opened.connection.close();
    } finally {
      if (opened.descriptor !== undefined) closeSync(opened.descriptor);
    }
  };
}

function checkpoint(opened: Opened): void {
  const { connection } = opened;
  opened.descriptor ??= openSync(connection.path, 'r+');
  const wal = openSync(`${connection.path}-wal`, 'r');
  try {
    const { busy, log, checkpointed } = connection.run('pragma file.wal_checkpoint')!;
    if (busy !== 0 || log !== checkpointed) throw new Error('its WAL was not copied');
    seal(opened.descriptor, wal, Math.max(0, Number(log)));
  } finally {
    closeSync(wal);
  }
}
