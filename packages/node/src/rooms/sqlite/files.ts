/** The files of the tables in a folder. An earlier version removes them, because their names are valid in a volume. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { flushFolder } from '@odradek/storage/node';

export const WAL = '-wal';
/** Earlier versions marked an unfinished write with one of these empty files. */
export const MARKERS: readonly string[] = ['-writing', '-copying'];
/** The file into which a table is being converted. To earlier versions it is an unused table, which they remove. */
export const DRAFT = '.new.sqlite';
/** The database comes first, because it must not be found without its WAL. */
const SUFFIXES = ['', WAL, '-shm', ...MARKERS, DRAFT, DRAFT + WAL];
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
  if (!existsSync(directory)) return tables;
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const [, name, suffix] =
      /^(.+?\.sqlite)((?:\.new\.sqlite)?(?:-[a-z]+)?)$/.exec(entry.name) ?? [];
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
