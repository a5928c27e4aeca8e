/** Finds out how the running copy of Odradek was installed, so that a new app can get the same one. */
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

export interface Manifest {
  readonly name?: string;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

export function manifestIn(folder: string): Manifest | undefined {
  const path = join(folder, 'package.json');
  return existsSync(path)
    ? JSON.parse(readFileSync(path, 'utf8').replace(/^\uFEFF/, ''))
    : undefined;
}

function* upFrom(folder: string): Generator<string> {
  yield folder;
  if (dirname(folder) !== folder) yield* upFrom(dirname(folder));
}

/** The folder of the package `odradek`, or of its checkout, that contains a file. */
export function packageOf(file: string): string {
  for (const folder of upFrom(dirname(file)))
    if (manifestIn(folder)?.name === 'odradek') return folder;
  throw new Error(`${file} is not in the package odradek, which has the templates`);
}

/** Undefined if nothing tells where the package has come from, as after `npm install --global`. */
export function dependencyOn(packageFolder: string): string | undefined {
  if (existsSync(join(packageFolder, '.git'))) return `git+${pathToFileURL(packageFolder)}`;
  for (const modules of upFrom(packageFolder)) {
    if (basename(modules) !== 'node_modules') continue;
    const manifest = manifestIn(dirname(modules));
    const named = manifest?.dependencies?.['odradek'] ?? manifest?.devDependencies?.['odradek'];
    if (named === undefined) continue;
    if (!named.startsWith('file:')) return withoutPassword(named);
    const path = resolve(dirname(modules), named.slice('file:'.length));
    return existsSync(path) ? `file:${path}` : undefined;
  }
  return undefined;
}

/** The package's entry in a lock file, if npm has built it from a git address. `resolved` names the commit. */
export function lockOfGitBuild(packageFolder: string): { readonly resolved: string } | undefined {
  const record = join(dirname(packageFolder), '.package-lock.json');
  if (!existsSync(record)) return undefined;
  const { packages } = JSON.parse(readFileSync(record, 'utf8')) as {
    readonly packages?: Readonly<Record<string, { readonly resolved?: string }>>;
  };
  const entry = packages?.['node_modules/odradek'];
  if (!entry?.resolved?.startsWith('git+')) return undefined;
  return { ...entry, resolved: withoutPassword(entry.resolved) };
}

/** The app's package.json and its lock file will be committed. */
const withoutPassword = (address: string): string =>
  address.replace(/^((?:git\+)?https?:\/\/)[^/]*@/, '$1');
