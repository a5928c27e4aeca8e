/** Finds out how the running copy of Odradek was installed, so that a new app can get the same one. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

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

export function writeManifest(folder: string, manifest: object): void {
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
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

export interface Source {
  /** Whether only this machine has it. `address` is then an absolute path or a `git+file:` address. */
  readonly isLocal: boolean;
  readonly address: string;
}

const TARBALL = /\.(tgz|tar|tar\.gz)$/i;
const PATH = /^(file:|link:|portal:|\.|~?[/\\]|[a-z]:[/\\]|[^:@#/]+\/[^:#/]+\/)/i;

export const isLocalGit = (address: string): boolean => address.startsWith('git+file:');

/** Reads a dependency as the package.json in `folder` would spell it. */
export function sourceNamed(address: string, folder: string): Source {
  const isPath = PATH.test(address) || (TARBALL.test(address) && !address.includes(':'));
  if (!isPath) return { isLocal: isLocalGit(address), address };
  const path = address.startsWith('file:///')
    ? fileURLToPath(address)
    : address.replace(/^(file|link|portal):/, '').replace(/^~(?=[/\\])/, homedir);
  return { isLocal: true, address: resolve(folder, path) };
}

/** Where the package has come from. If nothing tells, as after `npm install --global`, it is its own source. */
export function sourceOf(packageFolder: string): Source {
  if (existsSync(join(packageFolder, '.git')))
    return { isLocal: true, address: `git+${pathToFileURL(packageFolder)}` };
  const itself = { isLocal: true, address: packageFolder };
  for (const modules of upFrom(packageFolder)) {
    if (basename(modules) !== 'node_modules') continue;
    const manifest = manifestIn(dirname(modules));
    const named = manifest?.dependencies?.['odradek'] ?? manifest?.devDependencies?.['odradek'];
    if (named === undefined) continue;
    if (/^(workspace|catalog):/.test(named)) return itself;
    const source = sourceNamed(withoutPassword(named), dirname(modules));
    const isTarball = TARBALL.test(source.address) && existsSync(source.address);
    return !source.isLocal || isTarball ? source : itself;
  }
  return itself;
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
