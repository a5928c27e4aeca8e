/** `odradek new`: copies an example, and makes it a project of its own. */
import { cpSync, existsSync, mkdirSync, readFileSync, readdirSync } from 'node:fs';
import { statSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { EXIT_OK, UsageError, type World } from '../../host/world.ts';
import { firstLine, printMessage } from '../../output/messages.ts';
import { DATA, LEFT_BEHIND, assemble, scriptOfApp } from './assemble.ts';
import {
  lockOfGitBuild,
  manifestIn,
  packageOf,
  sourceNamed,
  sourceOf,
  writeManifest,
  type Manifest,
} from './dependency.ts';
import { TEMPLATES } from './templates.ts';
import { needsBuild, tarballOf } from './vendor.ts';

export interface NewOptions {
  readonly template?: string;
  readonly odradek?: string;
}

const NOT_IN_GIT = [...LEFT_BEHIND, `/${DATA}`];
const NOT_IN_IMAGES = [...LEFT_BEHIND, '.git', '.env.*', '.npmrc', DATA, '**/*.key', '**/*.pem'];
const FOR_SERVERS = [
  'better-auth',
  'compression',
  'express',
  'fractional-indexing',
  'iron-session',
  'jose',
  'kysely',
  'libsql',
  'odradek',
  'pg',
  'tsx',
  'xstate',
  'y-protocols',
  'yjs',
  'zod',
];
const COPY = 'vendor/odradek.tgz';

export async function newApp(
  world: World,
  directory: string,
  options: NewOptions,
): Promise<number> {
  const folder = resolve(directory);
  if (existsSync(folder) && !isEmpty(folder))
    throw new UsageError(`${directory} is not an empty folder: choose another name`);
  const template = options.template ?? (await ask(world));
  const own = packageOf(fileURLToPath(import.meta.url));
  const templates = join(own, existsSync(join(own, 'examples')) ? 'examples' : 'dist/templates');
  const { isLocal, address } =
    options.odradek === undefined ? sourceOf(own) : sourceNamed(options.odradek, '.');
  if (isLocal) await vendor(world, address, join(folder, COPY));

  assemble(templates, template, folder);
  if (!isLocal && options.odradek === undefined) passOnBuild(own, folder, address);
  writeManifest(
    folder,
    manifestOfApp(
      manifestIn(join(templates, template))!,
      basename(folder),
      isLocal ? `file:${COPY}` : address,
    ),
  );
  writeFileSync(join(folder, '.gitignore'), `${NOT_IN_GIT.join('\n')}\n`);
  if (existsSync(join(folder, 'Dockerfile')))
    writeFileSync(join(folder, '.dockerignore'), `${NOT_IN_IMAGES.join('\n')}\n`);
  const readme = join(folder, 'README.md');
  writeFileSync(
    readme,
    readFileSync(readme, 'utf8').replaceAll(/\[([^\]]+)\]\(\.\.\/[^)]+\)/g, '$1'),
  );

  const from = isLocal ? `a copy in ${COPY}` : address;
  const quoted = /^[\w./-]+$/.test(directory) ? directory : `"${directory}"`;
  await printMessage(
    world,
    `wrote ${template} to ${directory}, with Odradek from ${from}\n\n  cd ${quoted}\n  npm install\n  npm run dev\n`,
  );
  return EXIT_OK;
}

const isEmpty = (folder: string): boolean =>
  statSync(folder).isDirectory() && readdirSync(folder).every((name) => name === '.git');

async function ask(world: World): Promise<string> {
  const names = Object.keys(TEMPLATES);
  const choices = `one of ${names.join(', ')}`;
  if (!world.stdin.isTerminal) throw new UsageError(`give --template: ${choices}`);
  const lines = names.map((name, at) => `  ${at + 1}  ${name.padEnd(13)}${TEMPLATES[name]}\n`);
  await world.stderr.write(`${lines.join('')}which app? [1] `);
  const answer = (await firstLine(world)) || '1';
  const chosen = names.find((name, at) => answer === name || answer === String(at + 1));
  if (chosen === undefined) throw new UsageError(`there is no app "${answer}": choose ${choices}`);
  return chosen;
}

function manifestOfApp(example: Manifest, name: string, odradek: string): Manifest {
  const scripts = Object.entries(example.scripts ?? {}).map(
    ([it, line]) => [it, scriptOfApp(line)] as const,
  );
  const needsTsx = scripts.some(([, line]) => /--import[= ]tsx\b/.test(line));
  const all = Object.entries({ ...example.devDependencies, odradek }).filter(
    ([it]) => it !== 'tsx' || needsTsx,
  );
  return {
    ...example,
    name: name
      .toLowerCase()
      .replaceAll(/[^a-z0-9-]+/g, '-')
      .replace(/^-+/, '')
      .replace(/^(odradek)?$/, 'app'),
    scripts: Object.fromEntries(scripts),
    dependencies: Object.fromEntries(all.filter(([it]) => FOR_SERVERS.includes(it))),
    devDependencies: Object.fromEntries(all.filter(([it]) => !FOR_SERVERS.includes(it))),
  };
}

async function vendor(world: World, source: string, target: string): Promise<void> {
  if (needsBuild(source)) await printMessage(world, `building ${source}, which can take minutes`);
  const tarball = tarballOf(source);
  mkdirSync(dirname(target), { recursive: true });
  writeFileSync(target, tarball);
}

/**
 * npm builds a package from git at each installation, which takes a minute. But it keeps a copy that the lock file names
 * and whose command is linked, and adds the other dependencies to both.
 */
function passOnBuild(own: string, folder: string, odradek: string): void {
  const entry = lockOfGitBuild(own);
  if (entry === undefined) return;
  const packages = { '': { dependencies: { odradek } }, 'node_modules/odradek': entry };
  const lock = JSON.stringify({ lockfileVersion: 3, packages }, null, 2);
  writeFileSync(join(folder, 'package-lock.json'), `${lock}\n`);
  const modules = join(folder, 'node_modules');
  const filter = (path: string): boolean => path !== join(own, 'node_modules');
  cpSync(own, join(modules, 'odradek'), { recursive: true, filter });
  mkdirSync(join(modules, '.bin'));
  if (process.platform !== 'win32')
    symlinkSync('../odradek/dist/bin/odradek.cjs', join(modules, '.bin/odradek'));
}
