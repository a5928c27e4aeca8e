/** Type-checks the examples in the doc comments of the API against the built package, and runs those that define an app. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ROOT } from '../installations/installation.ts';
import { blocksOf } from './blocks.ts';
import { READER, runBlock } from './run-block.ts';

const FOR_PAGES = /^packages\/(web|state|console|react)\/(?!.*page-bundle)/;

const examples = execFileSync('git', ['grep', '-lF', '* @example', '--', 'packages'], { cwd: ROOT })
  .toString()
  .trim()
  .split('\n')
  .flatMap((path) => {
    const source = readFileSync(join(ROOT, path), 'utf8');
    const blocks = blocksOf(source.replaceAll(/^ *\* ?/gm, ''));
    if (blocks.length !== source.split('* @example').length - 1)
      throw new Error(`${path}: each @example needs one code block`);
    const condition = path.startsWith('packages/edge/')
      ? 'workerd'
      : FOR_PAGES.test(path)
        ? 'browser'
        : 'node';
    return blocks.map((it) => ({
      ...it,
      condition,
      name: `${path.replaceAll('/', '-')}-${it.line}`,
    }));
  });

/** What the examples for Cloudflare expect beside them. */
const GIVEN = {
  'app.d.ts': "export const app: import('odradek/app').App;",
  'cloudflare.d.ts':
    "declare module 'cloudflare:workers' { export class DurableObject { ctx: any } }",
};

function newFolder(): string {
  const folder = mkdtempSync(join(READER, 'examples-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Returns the compiler's complaints. It is not strict, because the examples in JavaScript have no annotations. */
function compile(programs: typeof examples, condition: string): string {
  const folder = newFolder();
  for (const [name, text] of Object.entries(GIVEN)) writeFileSync(join(folder, name), text);
  for (const { name, language, code } of programs)
    writeFileSync(join(folder, `${name}.m${language}`), code);
  const compilerOptions = {
    noEmit: true,
    strict: false,
    allowJs: true,
    checkJs: true,
    skipLibCheck: true,
    target: 'esnext',
    module: 'esnext',
    moduleResolution: 'bundler',
    customConditions: [condition],
    types: ['node'],
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
  const { stdout, stderr, status } = spawnSync(process.execPath, [compiler], { cwd: folder });
  return status === 0 ? '' : `exit code ${status}\n${stdout}${stderr}`;
}

it.each(['node', 'browser', 'workerd'])('the examples for %s compile', (condition) => {
  const programs = examples.filter((it) => it.condition === condition);
  expect(programs).not.toEqual([]);
  expect(compile(programs, condition)).toBe('');
});

it('finds a misspelt call', () => {
  const code = "import { connect } from 'odradek';\n(await connect({ brokers: 'a:1' })).sned();";
  expect(compile([{ ...examples[0]!, code }], 'node')).toContain('sned');
});

const apps = examples.filter(({ code }) => code.includes('defineApp('));

it('the Vite plugin has an example with an app', () => {
  expect(apps.filter(({ code }) => code.includes('odradek/vite'))).toHaveLength(1);
});

it.each(apps)('$name defines an app that a broker can run', async (example) => {
  const code = `${example.code}
    const started = await (await import('odradek/testing')).startTestBroker({ app });
    await (await started.connectAs({ id: 'ann' })).close();
    await started.stop();
    console.log('the app has run');`;
  const context = { isCheckout: false, kafka: '', http: '', folder: newFolder(), setup: '' };
  expect(await runBlock({ ...example, code }, example.name, context)).toContain('the app has run');
});
