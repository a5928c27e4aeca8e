import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger } from '@odradek/ports';
import type { Engine } from '@odradek/rooms/store';
import { onTestFinished } from 'vitest';
import { createNodeCrc32c } from '../../host.ts';
import { loadSqlite, openSqliteEngine, type Sqlite, type SqliteEngineOptions } from './engine.ts';
import type { Job } from './thread/jobs.ts';
import type { Writer } from './thread/thread.ts';

export type Files = Record<string, Buffer>;

const crc32c = createNodeCrc32c();

export function temporaryFolder(files: Files = {}): string {
  const directory = mkdtempSync(join(tmpdir(), "odradek é#%41'-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(directory, name), bytes);
  return directory;
}

export const filesIn = (directory: string): Files =>
  Object.fromEntries(readdirSync(directory).map((it) => [it, readFileSync(join(directory, it))]));

/** Lets a test change or watch the jobs of the writing thread. */
export const withJobs =
  (intercept: (job: Job, writer: Writer) => ReturnType<Writer>) => (): Sqlite => {
    const { driver, thread } = loadSqlite();
    const connect = async (path: string): Promise<Writer> => {
      const writer = await thread.connect(path);
      return (job) => intercept(job, writer);
    };
    return { driver, thread: { connect } };
  };

export async function openIn(
  directory: string,
  options?: Partial<SqliteEngineOptions>,
): Promise<Engine & { readonly warnings: string[] }> {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  return { ...(await openSqliteEngine({ directory, crc32c, logger, ...options })), warnings };
}
