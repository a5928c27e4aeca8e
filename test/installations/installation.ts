/** Helpers for tests that build the npm package `odradek` and install it in a temporary folder, as a user would. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const PROGRAMS = fileURLToPath(new URL('programs', import.meta.url));
const RUN_TIMEOUT_MS = 120_000;

export interface RunResult {
  readonly succeeded: boolean;
  readonly stdout: string;
  /** The last 2,000 characters of stdout and stderr. */
  readonly output: string;
}

export class Installation implements Disposable {
  readonly folder = mkdtempSync(join(tmpdir(), 'odradek-installation-'));

  constructor() {
    writeFileSync(join(this.folder, 'package.json'), '{ "private": true, "type": "module" }\n');
    cpSync(PROGRAMS, this.folder, { recursive: true });
  }

  install(...packages: readonly string[]): void {
    npm(this.folder, 'install', ...packages);
  }

  /** The path of a file in node_modules. */
  tool(path: string): string {
    return join(this.folder, 'node_modules', path);
  }

  run(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): RunResult {
    const { status, stdout, stderr } = spawnSync(program, args, {
      cwd: this.folder,
      encoding: 'utf8',
      timeout: RUN_TIMEOUT_MS,
      killSignal: 'SIGKILL',
      env: { ...environment(), ...env },
    });
    return { succeeded: status === 0, stdout, output: `${stdout}${stderr}`.slice(-2000) };
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** The environment without the variables of npm and of the test runner. */
export const environment = (): NodeJS.ProcessEnv =>
  Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(npm_|VITEST|TEST|NODE_ENV$|INIT_CWD$)/.test(name),
    ),
  );

export const npm = (cwd: string, ...args: readonly string[]): string =>
  execFileSync('npm', [...args, '--no-audit', '--no-fund', '--loglevel=error'], {
    cwd,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    // npm may need the extra certificates for its registry (scripts/run-suite.mjs).
    env: { NODE_EXTRA_CA_CERTS: process.env['TEST_EXTRA_CA_CERTS'], ...environment() },
  });

/** Folders that are not part of the source: an installation, a build or a test run creates them. */
const GENERATED = new Set(['.git', '.cache', 'dist', 'node_modules', 'test-results']);

/** Copies the source to a temporary folder, so that a build there does not affect this checkout. */
export function copyOfSource(): { readonly folder: string } & Disposable {
  const folder = mkdtempSync(join(tmpdir(), 'odradek-source-'));
  copySource(folder);
  return {
    folder,
    [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }),
  };
}

export function copySource(folder: string): void {
  for (const name of readdirSync(ROOT).filter((entry) => !GENERATED.has(entry)))
    cpSync(join(ROOT, name), join(folder, name), {
      recursive: true,
      filter: (path) => !GENERATED.has(path.slice(path.lastIndexOf('/') + 1)),
    });
}

/** Copies the package that `npm run build` has written. Its scripts are removed, because they would build it again. */
export function copyBuild(folder: string): void {
  cpSync(join(ROOT, '.cache/reader/node_modules/odradek'), folder, { recursive: true });
  for (const name of ['README.md', 'LICENSE', 'SECURITY.md'])
    cpSync(join(ROOT, name), join(folder, name));
  const path = join(folder, 'package.json');
  const manifest = JSON.parse(readFileSync(path, 'utf8')) as object;
  writeFileSync(path, JSON.stringify({ ...manifest, scripts: {} }));
}

/** Runs `npm pack` and returns the path of the package. */
export function packPackage(source: string): string {
  const folder = join(source, 'packed');
  mkdirSync(folder);
  npm(source, 'pack', '--pack-destination', folder);
  return join(folder, readdirSync(folder)[0]!);
}
