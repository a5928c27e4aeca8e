/** Installs the package `odradek` in a new folder with `npm install`, as a user would, and tests that installation. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, cpSync, mkdirSync, readFileSync, readdirSync } from 'node:fs';
import { closeSync, openSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { publint } from 'publint';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bundleSite } from '../../scripts/first-record/site.mjs';
import { blocksOf } from '../readme/blocks.ts';
import { withAddresses } from '../readme/run-block.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientPage } from '../support/patient-context.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { until } from '../support/until.ts';
import { Installation, ROOT } from './installation.ts';
import { OLDEST_XSTATE } from './installed-build.ts';
import { serveFolder } from './serve-folder.ts';
import { testedSources } from './sources.ts';

const BUNDLED_PAGE = '<!doctype html><script type="module" src="./page.js"></script>';
const UNPACKED_BYTES_MAX = 27_000_000;
/** These entries run only in pages and workers, so they have no CommonJS. Their types serve `require` all the same, for bundlers. */
const ONLY_FOR_BUNDLERS = [
  'broker-host',
  'broker-worker',
  'cluster',
  'edge',
  'shared-broker',
  'tab-worker',
  'workerd',
];

/** What `@arethetypeswrong/cli` prints. */
interface TypesReport {
  readonly analysis: {
    readonly entrypoints: Record<
      string,
      { resolutions: Record<string, { visibleProblems: unknown[] }> }
    >;
  };
}

describe.each(testedSources)('the package, installed from %s,', (_, source) => {
  let installation: Installation;
  beforeAll(async () => {
    installation = new Installation();
    const startedMs = performance.now();
    await source.installPackage(installation.folder);
    process.stdout.write(
      `built and installed in ${Math.round(performance.now() - startedMs)} ms\n`,
    );
    copyFileSync(join(installation.folder, 'typed.ts'), join(installation.folder, 'typed.cts'));
  });
  afterAll(() => installation[Symbol.dispose]());

  it('is small, and contains no TypeScript files and no paths of the machine that built it', () => {
    const folder = installation.tool('odradek');
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
      statSync(join(folder, name)).isFile(),
    );
    const bytes = files.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
    expect(bytes).toBeLessThan(UNPACKED_BYTES_MAX);
    expect(
      files.filter((name) => /\.[cm]?tsx?$/.test(name) && !/\.d\.m?ts$|^dist.templates/.test(name)),
    ).toEqual([]);
    const withPath = files.filter((name) => readFileSync(join(folder, name)).includes(ROOT));
    expect(withPath).toEqual([]);
  });

  it('contains the licence', () => {
    expect(readFileSync(installation.tool('odradek/LICENSE'), 'utf8')).toMatch(
      /^MIT License\n\nCopyright \(c\) \d+ the Odradek authors/,
    );
  });

  it('shares its libraries with the app, which has the oldest XState that it allows', () => {
    const { stdout } = installation.run('npm', ['ls', '--parseable', 'ws', 'jose', 'xstate']);
    expect(
      stdout
        .trim()
        .split('\n')
        .map((it) => basename(it))
        .toSorted(),
    ).toEqual(['jose', 'ws', 'xstate']);
    expect(installation.run(process.execPath, ['own-xstate.mjs']).output).toBe(
      `${OLDEST_XSTATE} paid true\n`,
    );
  });

  it('loads ws and jose when it first needs them', () => {
    const program = `
      const loaded = () => ['ws', 'jose'].filter((name) =>
        Object.keys(require.cache).some((path) => path.split(require('node:path').sep).includes(name)));
      const { logInWithToken } = require('./libraries.cjs');
      require('odradek/testing').startTestBroker().then(async (broker) => {
        await broker.stop();
        console.log(loaded().join(), await logInWithToken(), loaded().join());
      });
    `;
    const { stdout } = installation.run(process.execPath, ['--input-type=commonjs', '-e', program]);
    expect(stdout).toBe(' hello ws,jose\n');
  });

  it('passes publint', async () => {
    const { messages } = await publint({
      pkgDir: installation.tool('odradek'),
      pack: false,
      level: 'warning',
    });
    expect(messages).toEqual([]);
  });

  it('has types that fit each way to import it', () => {
    mkdirSync(join(installation.folder, 'package'));
    for (const name of ['package.json', 'dist'])
      cpSync(installation.tool(`odradek/${name}`), join(installation.folder, 'package', name), {
        recursive: true,
      });
    expect(installation.run('tar', ['-czf', 'packed.tgz', 'package']).succeeded).toBe(true);
    const attw = join(ROOT, 'node_modules/@arethetypeswrong/cli/dist/index.js');
    const args = [attw, '--format', 'json', join(installation.folder, 'packed.tgz')];
    // The command cuts its report short in a pipe.
    const report = join(installation.folder, 'types.json');
    const file = openSync(report, 'w');
    spawnSync(process.execPath, args, { stdio: ['ignore', file, 'inherit'] });
    closeSync(file);
    const { analysis } = JSON.parse(readFileSync(report, 'utf8')) as TypesReport;
    const withProblems = (resolution: string): readonly string[] =>
      Object.entries(analysis.entrypoints)
        .filter(([, { resolutions }]) => resolutions[resolution]!.visibleProblems.length > 0)
        .map(([entry]) => basename(entry));
    expect(withProblems('bundler')).toEqual([]);
    expect(withProblems('node16-esm')).toEqual([]);
    expect(withProblems('node16-cjs')).toEqual(ONLY_FOR_BUNDLERS);
  });

  it('exports the same classes to `import` and `require`', () => {
    const program = `
      import { createRequire } from 'node:module';
      const require = createRequire(import.meta.url);
      for (const name of ['odradek', 'odradek/app', 'odradek/kafkajs', 'odradek/broker', 'odradek/bus', 'odradek/rooms', 'odradek/testing', 'odradek/transactions', 'odradek/outbox', 'odradek/assignors', 'odradek/console', 'odradek/kafkajs-socket', 'odradek/kafkajs-page-bundle', 'odradek/xstate']) {
        const [imported, required] = [await import(name), require(name)];
        for (const key of Object.keys(required))
          if (imported[key] !== required[key]) throw new Error(name + ' exports two different ' + key);
        console.log(name, Object.keys(required).length > 0);
      }
      const { openBus } = require('odradek/bus');
      await openBus({ name: 'x' }).catch((error) => console.log(error.message));
      await require('odradek/app').openRooms({ name: 'x' }).catch((error) => console.log(error.message));
    `;
    const { succeeded, output } = installation.run(process.execPath, [
      '--input-type=module',
      '-e',
      program,
    ]);
    expect(output).not.toContain('false');
    expect(output).toContain('openBus needs a browser');
    expect(output).toContain('openRooms needs a browser');
    expect(succeeded).toBe(true);
  });

  it.each([
    ['amqp', '__amqp_definitions'],
    ['zookeeper', 'synced_followers'],
  ])('loads the code for %s only if its port is set', (protocol, word) => {
    const program = `
      const { startTestBroker } = require('odradek/testing');
      const isForProtocol = (file) => require('node:fs').readFileSync(file, 'utf8').includes('${word}');
      (async () => {
        for (const config of [{}, { '${protocol}.port': 0 }]) {
          const broker = await startTestBroker({ config });
          console.log(typeof broker.${protocol} + ' ' + Object.keys(require.cache).some(isForProtocol));
          await broker.stop();
        }
      })();
    `;
    const { output } = installation.run(process.execPath, ['-e', program]);
    expect(output).toBe('undefined false\nstring true\n');
  });

  it('loads the code for rooms only for an app', () => {
    const program = `
      const { startTestBroker } = require('odradek/testing');
      const isForRooms = (file) => /odradek-rooms|odradek\\.write/.test(require('node:fs').readFileSync(file, 'utf8'));
      const report = async (options) => {
        const broker = await startTestBroker(options);
        console.log(Object.keys(require.cache).some(isForRooms));
        await broker.stop();
      };
      report({}).then(() => {
        const { defineApp } = require('odradek/rooms');
        return report({ app: defineApp({ topics: [], authenticate() {}, rooms: { a: { read() {} } } }) });
      });
    `;
    expect(installation.run(process.execPath, ['-e', program]).output).toBe('false\ntrue\n');
  });

  it.each(['node16', 'nodenext', 'bundler'])(
    'has types that compile with module resolution %s',
    (resolution) => {
      const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
      const { output } = installation.run(process.execPath, [
        compiler,
        '--noEmit',
        '--strict',
        '--skipLibCheck',
        'false',
        '--target',
        'es2022',
        '--types',
        'node',
        '--typeRoots',
        join(ROOT, 'node_modules/@types'),
        '--module',
        resolution === 'bundler' ? 'esnext' : resolution,
        '--moduleResolution',
        resolution,
        'typed.ts',
        'typed-app.ts',
        'typed-users.ts',
        ...(resolution === 'bundler' ? [] : ['typed.cts']),
      ]);
      expect(output).toBe('');
    },
  );

  it('runs the first program of docs/start/kafka.md', async () => {
    const broker = await startInProcess({ memory: true });
    const { host, port } = broker.addresses.http!;
    const [first] = blocksOf(readFileSync(join(ROOT, 'docs/start/kafka.md'), 'utf8')).filter(
      ({ language }) => language === 'js',
    );
    const code = withAddresses(first!.code, { kafka: broker.bootstrap, http: `${host}:${port}` });
    writeFileSync(join(installation.folder, 'orders.mjs'), code);
    const program = spawn(process.execPath, ['orders.mjs'], {
      cwd: installation.folder,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [line] = (await once(createInterface(program.stdout), 'line')) as [string];
    expect(line).toContain(first!.runsUntil);
    program.kill('SIGINT');
    expect(await once(program, 'close')).toEqual([0, null]);
    await broker.dispose();
  });

  it('works in a page without a bundler, as docs/guides/browser.md shows', async () => {
    const docs = readFileSync(join(ROOT, 'docs/guides/browser.md'), 'utf8');
    const [, html] = /```html\n(.*?)```/s.exec(docs)!;
    const folder = join(installation.folder, 'site');
    cpSync(installation.tool('odradek/dist/lib/page'), join(folder, 'odradek'), {
      recursive: true,
    });
    writeFileSync(join(folder, 'index.html'), html!);
    await using site = await serveFolder(folder);
    const broker = await startInProcess({ memory: true });
    const { host, port } = broker.addresses.http!;
    const browser = sharedChromium();
    try {
      const page = await patientPage(browser);
      const errors: string[] = [];
      page.on('pageerror', (error) => errors.push(String(error)));
      await page.goto(site.origin);
      await until(async () => errors.length > 0 || (await page.innerText('body')) === 'hello');
      // The code is a string, because the test runner would change an import in a function.
      const sent = page.evaluate(`(async () => {
          const { openBus } = await import('./odradek/bus.js');
          const bus = await openBus({ name: 'with a server', upstream: 'ws://${host}:${port}' });
          const published = await bus.publish('words', { value: 'hello' });
          return (await published.settled()).state;
        })()`);
      expect(await sent).toBe('sent');
      expect(errors).toEqual([]);
    } finally {
      await browser.close();
      await broker.dispose();
    }
  });

  it('gives a page the code of actors only if it imports them, and then XState once at its start', async () => {
    /** Counts in the files that the page loads at once. Consumer groups bring their own XState when they are used. */
    const count = async (source: string, text: string): Promise<number> => {
      const files = await bundleSite(installation.folder, source);
      const loaded = new Set(['/app.js']);
      let found = 0;
      for (const path of loaded) {
        const code = files.get(path)!;
        for (const [, other] of code.matchAll(/(?:from|import)"\.(\/[\w-]+\.js)"/g))
          loaded.add(other!);
        found += code.split(text).length - 1;
      }
      return found;
    };
    const bus =
      "export * from 'odradek'; export * from 'odradek/bus'; export * from 'odradek/rooms';";
    const actors =
      "export { durable } from 'odradek/xstate'; export { createActor } from 'xstate';";
    expect(await count(bus, 'cannot name actors')).toBe(0);
    expect(await count(actors, 'cannot name actors')).toBe(1);
    expect(await count(actors, 'A non-root actor cannot be stopped')).toBe(1);
  });

  it('is bundled by Vite without a warning', () => {
    writeFileSync(join(installation.folder, 'index.html'), BUNDLED_PAGE);
    const vite = join(ROOT, 'node_modules/vite/bin/vite.js');
    const { succeeded, stdout, output } = installation.run(process.execPath, [vite, 'build']);
    expect(succeeded).toBe(true);
    expect(stdout + output).not.toMatch(/warn|\(!\)|unchanged/i);
  });

  it('stops a broker when the program that started it has ended', async () => {
    const starter = spawn(
      process.execPath,
      [
        '-e',
        `const { spawn } = require('node:child_process');
         const up = spawn('npx', ['odradek', 'up', '--memory', '--port', '0', '--http-port', '0', '--json']);
         up.stdout.pipe(process.stdout);`,
      ],
      { cwd: installation.folder, stdio: ['ignore', 'pipe', 'inherit'] },
    );
    const [line] = (await once(createInterface(starter.stdout), 'line')) as [string];
    const { pid } = JSON.parse(line) as { readonly pid: number };
    const isRunning = (): boolean => {
      try {
        return process.kill(pid, 0);
      } catch {
        return false;
      }
    };
    expect(isRunning()).toBe(true);
    starter.kill('SIGKILL');
    await until(() => !isRunning());
  });
});
