/** The files of the tables in a folder. An earlier version removes them, because their names are valid in a volume. */
import { createHash } from 'node:crypto';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { flushFolder } from '@odradek/storage/node';

export const WAL = '-wal';
/** An empty file. The WAL is being written, and the database is as it was. */
export const WRITING = '-writing';
/** The same file, renamed. The WAL is on the disk, and the database is incomplete without it. */
export const COPYING = '-copying';
/** The database comes first, because it must not be found without its marker. */
const SUFFIXES = ['', WAL, '-shm', WRITING, COPYING];
const NAME_LENGTH_MAX = 200;

/** File systems limit the length of a name, and some ignore its case. */
export function fileNameOf(table: string): string {
  if (table.length <= NAME_LENGTH_MAX && table === table.toLowerCase()) return `${table}.sqlite`;
  const hash = createHash('sha256').update(table).digest('hex').slice(0, 16);
  return `${table.slice(0, NAME_LENGTH_MAX)}.${hash}.sqlite`;
}

export async function removeFiles(
  path: string,
  suffixes: readonly string[] = SUFFIXES,
): Promise<void> {
  for (const suffix of suffixes) await rm(path + suffix, { force: true });
}

/** The suffixes of the files that exist, by the name of their database. */
export async function listTables(directory: string): Promise<Map<string, string[]>> {
  const tables = new Map<string, string[]>();
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const [, name, suffix] = /^(.+\.sqlite)(|-[a-z]+)$/.exec(entry.name) ?? [];
    if (name !== undefined && entry.isFile())
      tables.set(name, [...(tables.get(name) ?? []), suffix!]);
  }
  return tables;
}

export async function removeTables(
  directory: string,
  keptFiles?: ReadonlySet<string>,
): Promise<void> {
  const tables = [...(await listTables(directory))].filter(([name]) => !keptFiles?.has(name));
  for (const [name, suffixes] of tables) await removeFiles(join(directory, name), suffixes.sort());
  if (tables.length > 0) await flushFolder(directory);
}
