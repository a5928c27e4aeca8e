/** Kills, losses and restores. The app writes on through them. */
import { execFile } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type pg from 'pg';
import { findInitdb } from '../../../scripts/setup/programs.mjs';
import { poolOf, postgresProgram, type PostgresServer } from '../../support/postgres-server.ts';
import type { Steps } from './migrations.ts';
import type { Site } from './site.ts';
import type { Writers } from './writers.ts';

interface Parts {
  readonly folder: string;
  readonly database: PostgresServer;
  /** Of another database than the app's. */
  readonly admin: pg.Pool;
  readonly site: Site;
  readonly writers: Writers;
  checkpoint(): Promise<void>;
}

const run = promisify(execFile);

/** Keeps the owner, which Postgres checks. */
async function copy(from: string, to: string): Promise<void> {
  await rm(to, { recursive: true, force: true });
  await run('cp', ['-a', from, to]);
}

export function faultsOf({ folder, database, admin, site, writers, checkpoint }: Parts): Steps {
  const backup = join(folder, 'backup');
  const work = (): Promise<void> => writers.work(40);
  const deliver = (): Promise<void> => work().then(checkpoint);
  async function whileDown(meanwhile?: () => Promise<void>): Promise<void> {
    await database.kill();
    await writers.disconnect();
    await meanwhile?.();
    await database.start();
  }
  /** A bridge that runs on sees it happen. A new one has only its cursors to tell. */
  async function replaceLog(isSeen: boolean, replace: () => Promise<void>): Promise<void> {
    const restart = (): Promise<void> => site.whileKilled(() => replace().then(work));
    await (isSeen ? restart() : site.withoutBridge('gateway', restart));
    await writers.commitAll();
    // It is a new log to Postgres, and gets events from its registration on.
    writers.forgetEvents();
    await checkpoint();
    await site.bridges.gateway.caughtUp();
  }
  async function restoreLog(isSeen: boolean): Promise<void> {
    await site.whileKilled(() => copy(site.dataDir, backup));
    await deliver();
    await replaceLog(isSeen, () => copy(backup, site.dataDir));
  }
  return {
    'kill Postgres': () => whileDown(),
    'kill the server': () => site.whileKilled(work),
    'kill the only bridge of a log': () =>
      site.withoutBridge('gateway', async () => {
        await deliver();
        await work();
        await site.whileKilled(work);
      }),
    'pause the preview': () => site.withoutBridge('preview', work),
    'lose the folder': () => replaceLog(true, () => rm(site.dataDir, { recursive: true })),
    'restore the folder': () => restoreLog(false),
    'restore the folder under a bridge': () => restoreLog(true),
    async 'restore the files of Postgres'() {
      const files: string = (await admin.query('show data_directory')).rows[0].data_directory;
      await whileDown(() => copy(files, backup));
      await deliver();
      await whileDown(() => copy(backup, files));
      writers.forgetEvents();
    },
    async 'restore a dump in place'() {
      const dump = join(folder, 'dump');
      await run(postgresProgram('pg_dump'), ['-Fc', '-f', dump, database.urlOf('app')]);
      await deliver();
      await run(postgresProgram('pg_restore'), [
        '--clean',
        '--if-exists',
        '-d',
        database.urlOf('app'),
        dump,
      ]).catch(({ stderr }: { stderr: string }) => {
        // With --clean, pg_restore tries to drop the keys of partitions one by one, whether or not a bridge runs.
        if (
          !/errors ignored/.test(stderr) ||
          /error: (?!.*cannot drop inherited constraint)/.test(stderr)
        )
          throw new Error(stderr);
      });
      writers.forgetEvents();
    },
    async 'hold an old snapshot'() {
      const pool = poolOf(database.urlOf('app'));
      const report = await pool.connect();
      await report.query('begin isolation level repeatable read; select 1');
      await deliver();
      // The statistics that autovacuum would gather meanwhile change the plans of the bridges.
      await pool.query('vacuum analyze odradek.cursors, odradek.collector, odradek.outbox');
      await site.whileKilled(work);
      await deliver();
      await report.query('commit');
      report.release(true);
      await pool.end();
    },
    async 'restore a dump'() {
      const [programs, dump] = [dirname(realpathSync(findInitdb()!)), join(folder, 'dump')];
      await run(join(programs, 'pg_dump'), ['-Fc', '-f', dump, database.urlOf('app')]);
      await deliver();
      await admin.query('create database restored');
      await run(join(programs, 'pg_restore'), ['-1', '-d', database.urlOf('restored'), dump]);
      await writers.disconnect();
      await admin.query('drop database app with (force)');
      await admin.query('alter database restored rename to app');
      writers.forgetEvents();
    },
  };
}
