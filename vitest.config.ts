/**
 * Configures Vitest. There are separate projects for the unit tests, for the tests of the whole system, and for the
 * tests in each browser. docs/testing.md explains how to run them.
 */
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { commitSeed } from './scripts/commit-seed.mjs';
import { leftOutOfPart } from './scripts/long-tests.mjs';
import failedSeeds from './test/failed-seeds.json' with { type: 'json' };
import { brokerCommands } from './test/support/page-commands.ts';
import { COMPILED_FILES, compiledSources } from './test/support/compiled-sources.ts';
import { isThroughGateway } from './test/support/through-gateway.ts';
import { providers } from './test/support/engines.ts';
import { FailureReport } from './test/support/failure-report.ts';
import { BROWSER_TARGET, packedWorkers } from './test/support/packed-workers.ts';

// Worker processes inherit these variables.
process.env['COMMIT_SEED'] ??= String(commitSeed());
process.env['FAILED_SEEDS'] ??= failedSeeds.properties.join();

const fileAt = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
// Vite bundles these packages before the tests start. Without this list, it would find them during a test, bundle them
// and reload the page.
const optimizeDeps = { include: ['@tanstack/db', 'comlink', 'fflate', 'idb', 'xstate'] };
/** These tests run in a browser, although the other tests of their package run in Node. */
const browserTests = [
  'packages/storage/src/{indexeddb,opfs}/**/*.test.ts',
  'packages/transport/src/message-port/**/*.test.ts',
];
/**
 * These tests run only in campaigns (`npm run campaign`), because they need other tools or a quiet machine.
 * `installations` downloads other tools, `apache-kafka` needs a JVM, and `timings` only measures. `clients` runs the
 * tests of the client over WebSocket from Node. `npm test` runs the same tests over TCP and in a page. `amqp-clients`
 * needs a JVM and Python, `zookeeper-locks` needs Python, and `zookeeper-apache` needs a JVM.
 */
const campaignTests = [
  ...(process.env['TEST_KAFKA'] === '1'
    ? []
    : ['test/java/**', 'test/{client,links}/apache-kafka.test.ts']),
  ...(process.env['TEST_CLIENTS'] === 'all' ? [] : ['test/amqp/other-clients.test.ts']),
  ...(process.env['TEST_CLIENTS'] === 'all' ? [] : ['test/zookeeper/{locks,apache}.test.ts']),
  ...(process.env['TEST_TIMINGS'] === 'measure' ? [] : ['test/cluster/idle.test.ts']),
  ...(process.env['TEST_CLIENTS'] === 'all' ? [] : ['test/client/websocket.test.ts']),
  ...(process.env['TEST_INSTALLATIONS'] === 'all'
    ? []
    : ['test/installations/{container,tools}.test.ts']),
];
/**
 * Browsers have two kinds of storage, and `npm test` tests only one of them. The current commit determines which one.
 * The campaign `storages` tests both.
 */
const storages = (['opfs', 'indexeddb'] as const).filter(
  (_, at) =>
    process.env['TEST_STORAGES'] === 'all' || at === Number(process.env['COMMIT_SEED']) % 2,
);
const leftOut = [
  // `npm test` runs only one part of the long tests, and sets TEST_PART to its number.
  ...leftOutOfPart(process.env['TEST_PART']),
  // `npm run check` sets TEST_SKIP to the patterns of slow tests.
  ...(process.env['TEST_SKIP']?.match(/\S+/g) ?? []),
];
const isNpmTest = process.env['TEST_PART'] !== undefined;
/** `npm test` runs only these tests in Firefox and WebKit. The campaign `storages` runs all of them there. */
const IN_ALL_BROWSERS = [
  'packages/storage/src/indexeddb/contract.test.ts',
  'test/browser/reopened-bus.test.ts',
];
const server = { deps: { external: [COMPILED_FILES] } };
/** `expect.poll` waits up to a minute, because the machine may be busy. */
const patient = { poll: { timeout: 60_000 } };
/**
 * System tests spend most of their time waiting for processes and timeouts. So several files run in parallel, even on a
 * machine with few cores.
 */
const SYSTEM_FILES_AT_ONCE = 3;

export default defineConfig({
  test: {
    reporters: ['default', new FailureReport()],
    projects: [
      {
        plugins: [compiledSources()],
        test: {
          name: 'unit',
          server,
          include: ['packages/*/src/**/*.test.ts', 'demo/src/**/*.test.ts', 'scripts/*.test.mjs'],
          exclude: ['packages/web/**', ...browserTests, ...leftOut],
          environment: 'node',
          // Modules have no side effects when they are imported. So test files can share loaded modules, which halves
          // the time.
          isolate: false,
          // `npm test` runs the system tests and the browsers at the same time, and they need cores too.
          maxWorkers: Math.ceil(availableParallelism() / (isNpmTest ? 2 : 1)),
          testTimeout: 120_000,
          hookTimeout: 120_000,
          expect: patient,
          sequence: { groupOrder: 0 },
        },
      },
      {
        plugins: [compiledSources()],
        test: {
          // Tests of the whole system: processes, other Kafka clients and browsers.
          name: 'system',
          server,
          provide: { storages },
          include: ['test/**/*.test.ts'],
          exclude: ['test/browser/**', ...campaignTests, ...leftOut],
          setupFiles: ['test/support/explain-failures.ts'],
          environment: 'node',
          isolate: false,
          testTimeout: 300_000,
          expect: patient,
          hookTimeout: 300_000,
          maxWorkers: SYSTEM_FILES_AT_ONCE,
          sequence: { groupOrder: 1 },
        },
      },
      ...(providers.chromium === undefined ? [] : [browser('chromium', 2), bundle()]),
      providers.firefox === undefined ? without('firefox') : browser('firefox', 4),
      providers.webkit === undefined ? without('webkit') : browser('webkit', 5),
    ],
  },
});

/**
 * Returns the project for tests in a browser, with one page for each test file. The project for Chromium has the name
 * `browser`.
 */
function browser(engine: keyof typeof providers, groupOrder: number) {
  return {
    optimizeDeps,
    oxc: { target: BROWSER_TARGET },
    plugins: [packedWorkers(fileAt('.'))],
    test: {
      name: engine === 'chromium' ? 'browser' : engine,
      include:
        isNpmTest && engine !== 'chromium'
          ? IN_ALL_BROWSERS
          : ['packages/web/src/**/*.test.ts', 'test/browser/**/*.test.ts', ...browserTests],
      // OPFS does not work in WebKitGTK.
      exclude: [...leftOut, ...(engine === 'webkit' ? ['packages/storage/src/opfs/**'] : [])],
      sequence: { groupOrder },
      ...inBrowser(engine),
    },
  };
}

/**
 * Returns an empty project for a browser that is not installed. So commands can use the name of the project, although
 * there are no tests to run.
 */
function without(name: string) {
  return { test: { name, include: ['no tests'] } };
}

/**
 * Returns the project that runs the tests of the client with the minified bundles. `npm run build` writes these bundles
 * for pages.
 */
function bundle() {
  const replacement = fileAt('packages/web/dist/odradek.js');
  return {
    resolve: { alias: [{ find: /^@odradek\/(client|web)$/, replacement }] },
    optimizeDeps,
    test: {
      name: 'bundle',
      include: ['test/browser/client-suite.test.ts'],
      sequence: { groupOrder: 3 },
      ...inBrowser('chromium'),
    },
  };
}

function inBrowser(engine: keyof typeof providers) {
  return {
    provide: {
      storages: engine === 'webkit' ? (['indexeddb'] as const) : storages,
      // `npm test` runs all tests of the client over TCP, so some of them are enough here.
      isWholeClientSuite: process.env['TEST_CLIENTS'] === 'all',
      isThroughGateway,
    },
    testTimeout: 120_000,
    expect: patient,
    hookTimeout: 120_000,
    fileParallelism: false,
    browser: {
      enabled: true,
      headless: true,
      screenshotFailures: false,
      provider: providers[engine]!(),
      instances: [{ browser: engine }],
      commands: brokerCommands,
    },
  };
}
