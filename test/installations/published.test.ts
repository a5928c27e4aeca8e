/** Checks the manifest, the types and the list of bundled libraries of the package that `npm run build` has written. */
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { assemble } from '../../packages/cli/src/commands/new/assemble.ts';
import { TEMPLATES } from '../../packages/cli/src/commands/new/templates.ts';
import { run } from '../support/run.ts';
import { ROOT } from './installation.ts';

const READER = join(ROOT, '.cache/reader');
const PACKAGE = join(READER, 'node_modules/odradek');

interface Component {
  readonly name: string;
  readonly version?: string;
  readonly evidence: { readonly occurrences: readonly { readonly location: string }[] };
}

const read = (path: string): string => readFileSync(join(PACKAGE, path), 'utf8');

describe('the bundled libraries', () => {
  const { components } = JSON.parse(read('dist/sbom.cdx.json')) as { components: Component[] };
  const listedIn = (folder: string): readonly string[] =>
    components
      .filter(({ evidence }) => evidence.occurrences.some(({ location }) => location === folder))
      .map(({ name }) => name);

  it.each(['dist/lib/node', 'dist/lib/page'])('whose files are in %s are listed', (folder) => {
    // Both bundlers write the path of a module in a comment above its code.
    const LIBRARY = /(?<=^\/\/ \S*node_modules\/)(@[\w.-]+\/)?[\w.-]+/gm;
    const names = readdirSync(join(PACKAGE, folder)).flatMap(
      (name) => read(`${folder}/${name}`).match(LIBRARY) ?? [],
    );
    expect(listedIn(folder)).toEqual(expect.arrayContaining([...new Set(names)]));
    expect(names.length).toBeGreaterThan(0);
  });

  it('include in Node none that reads from the network or checks tokens', () => {
    for (const name of ['ws', 'jose', 'protobufjs', 're2js'])
      expect(listedIn('dist/lib/node')).not.toContain(name);
  });

  it('have the versions that the manifest pins, so that `npm audit` judges the right ones', () => {
    const { dependencies } = JSON.parse(read('package.json')) as {
      dependencies: Record<string, string>;
    };
    for (const name of ['idb', 'comlink'])
      expect(components.find((it) => it.name === name)?.version).toBe(dependencies[name]);
  });

  it('have their notices, also the code inside zstd.wasm', () => {
    const notices = read('dist/LICENCES.txt').split(/\n-{80}\n\n/);
    expect(notices.map((it) => it.split(/\s/)[0])).toEqual(components.map(({ name }) => name));
    expect(notices.filter((it) => !/copyright/i.test(it) || /<year>/.test(it))).toEqual([]);
    expect(notices.find((it) => it.startsWith('zstd\n'))).toContain('Meta Platforms');
  });
});

it('the templates have no type errors with the types of the package', async () => {
  // Here the templates find the package, and above it their other libraries.
  const folder = mkdtempSync(join(READER, 'templates-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of Object.keys(TEMPLATES))
    assemble(join(PACKAGE, 'dist/templates'), name, join(folder, name));
  const projects = readdirSync(folder).map((name) => join(folder, name, 'tsconfig.json'));
  const compilerOptions = {
    types: ['vite/client', 'node'],
    checkJs: true,
    strict: false,
    jsx: 'react-jsx',
    skipLibCheck: true,
  };
  for (const project of projects.filter((it) => !existsSync(it)))
    writeFileSync(project, JSON.stringify({ compilerOptions, exclude: ['public'] }));
  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
  const { code, stdout } = await run(
    process.execPath,
    [compiler, '--build', '--noEmit', ...projects],
    { timeoutMs: 300_000 },
  );
  expect({ code, stdout: String(stdout) }).toEqual({ code: 0, stdout: '' });
});
