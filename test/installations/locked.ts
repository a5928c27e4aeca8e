/**
 * Installs a project with the versions of this checkout's lock file, so that a new release of a library cannot change
 * the result of a test. The templates are workspaces of the checkout, so that file has all of their libraries.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT, npm } from './installation.ts';

type Ranges = Readonly<Record<string, string>>;

export interface LockEntry {
  /** Only if it differs from the folder's. */
  readonly name?: string;
  readonly version?: string;
  readonly dependencies?: Ranges;
  readonly devDependencies?: Ranges;
  readonly optionalDependencies?: Ranges;
  readonly peerDependencies?: Ranges;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
}

/** By path, such as `node_modules/a/node_modules/b`. The project itself has the empty path. */
export type LockedPackages = Readonly<Record<string, LockEntry>>;

const TESTED = 'node_modules/odradek';

const readJson = <T>(...path: readonly string[]): T =>
  JSON.parse(readFileSync(join(...path), 'utf8'));
const lockIn = (folder: string): LockedPackages =>
  readJson<{ packages: LockedPackages }>(folder, 'package-lock.json').packages;

/** `pinned` replaces entries of the checkout's lock file. Throws if npm has had to choose a version. */
export function installLocked(folder: string, pinned: LockedPackages = {}): void {
  const checkout = lockIn(ROOT);
  const { dependencies = {}, optionalDependencies = {} } = checkout['']!;
  const { [TESTED]: _, ...packages } = neededBy(readJson(folder, 'package.json'), {
    ...checkout,
    ...pinned,
    [TESTED]: { dependencies, optionalDependencies },
  });
  const registry = npm(folder, 'config', 'get', 'registry').trim().replace(/\/$/, '');
  const lock = JSON.stringify({ lockfileVersion: 3, packages: withAddresses(packages, registry) });
  writeFileSync(join(folder, 'package-lock.json'), lock);
  npm(folder, 'install', '--prefer-offline', '--package-lock');
  refuseUnlocked(lockIn(folder), packages);
}

/** The entries that a project reaches. With more, a library that it has forgotten to name could be found. */
export function neededBy(manifest: LockEntry, locked: LockedPackages): LockedPackages {
  const needed = new Map([['', manifest]]);
  for (const [from, entry] of needed)
    for (const name of namesIn(entry)) {
      const path = placesOf(name, from).find((it) => it in locked);
      if (path !== undefined) needed.set(path, locked[path]!);
    }
  return Object.fromEntries(needed);
}

export function refuseUnlocked(installed: LockedPackages, locked: LockedPackages): void {
  const chosen = Object.entries(installed)
    .filter(([path, { version }]) => path !== TESTED && version !== locked[path]?.version)
    .map(([path, { version }]) => `${path}@${version}`);
  if (chosen.length > 0)
    throw new Error(
      `the checkout's package-lock.json lacks ${chosen.join(', ')}. Run "npm install" there, and give a library the same version in all workspaces`,
    );
}

/** With an address, npm takes a package from its cache without reading the list of all its releases. */
const withAddresses = (packages: LockedPackages, registry: string): LockedPackages =>
  Object.fromEntries(
    Object.entries(packages).map(([path, entry]) => {
      const name = entry.name ?? path.split('node_modules/').at(-1)!;
      const resolved = `${registry}/${name}/-/${basename(name)}-${entry.version}.tgz`;
      return [path, path === '' ? entry : { ...entry, resolved }];
    }),
  );

const namesIn = (entry: LockEntry): readonly string[] => [
  ...Object.keys({
    ...entry.dependencies,
    ...entry.devDependencies,
    ...entry.optionalDependencies,
  }),
  ...Object.keys(entry.peerDependencies ?? {}).filter(
    (name) => entry.peerDependenciesMeta?.[name]?.optional !== true,
  ),
];

/** Where Node looks for a package, nearest first. */
function placesOf(name: string, from: string): readonly string[] {
  if (from === '') return [`node_modules/${name}`];
  const parent = from.slice(0, Math.max(0, from.lastIndexOf('/node_modules/')));
  return [`${from}/node_modules/${name}`, ...placesOf(name, parent)];
}
