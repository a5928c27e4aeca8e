/**
 * Configures Vitest. There are separate projects for the unit tests, for the tests of the whole system, and for the
 * tests in each browser. docs/internals/testing.md explains how to run them.
 */
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { FIXED_SEED } from './scripts/fixed-seed.mjs';
import { leftOutOfPart } from './scripts/long-tests.mjs';
import { filesInSuite } from './scripts/suites.mjs';
import { COLLECT_LATER } from './scripts/v8-flags.mjs';
import failedSeeds from './test/failed-seeds.json' with { type: 'json' };
import { ALONE_TAG } from './test/support/alone.ts';
import { brokerCommands } from './test/support/page-commands.ts';
import { COMPILED_FILES, compiledSources } from './test/support/compiled-sources.ts';
import { isThroughGateway } from './test/support/through-gateway.ts';
import { providers } from './test/support/engines.ts';
import { FailureReport } from './test/support/failure-report.ts';
import { FileOrder } from './test/support/file-order.ts';
import { fileTimes } from './test/support/file-times.ts';
import { BROWSER_TARGET, packedWorkers } from './test/support/packed-workers.ts';

// Worker processes inherit these variables.
process.env['FIXED_SEED'] = String(FIXED_SEED);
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
const storages = ['opfs', 'indexeddb'] as const;
const leftOut = [
  // A suite sets TEST_PART to `all`, or to the number that `--part` gives.
  ...leftOutOfPart(process.env['TEST_PART']),
  // `npm run check` sets TEST_SKIP to the paths of slow tests.
  ...(process.env['TEST_SKIP']?.match(/\S+/g) ?? []),
];
/** Set by `npm test` and `npm run test:system`, but not by a campaign or a run by hand. */
const suite = process.env['TEST_SUITE'];
const isSuite = suite !== undefined;
const tags = [{ name: ALONE_TAG }];
const timesFile = process.env['TEST_TIMES'];
/** The suite runs only these tests in Firefox and WebKit. The campaign `storages` runs all of them there. */
const IN_ALL_BROWSERS = [
  'packages/storage/src/indexeddb/contract.test.ts',
  'packages/web/src/bus/reopened-bus.test.ts',
  'test/browser/ended-workers.test.ts',
];
/** OPFS does not work in WebKitGTK, and only Chromium has a command that clears it. */
const NOT_IN = {
  chromium: [],
  firefox: ['packages/storage/src/opfs/cleared.test.ts'],
  webkit: ['packages/storage/src/opfs/**'],
};
/** Node runs this script itself. Otherwise Vitest would transform each bundle of megabytes that the script imports. */
const KNOWN_BUGS_LOADER = /\/scripts\/known-bugs\.mjs$/;
const server = { deps: { external: [COMPILED_FILES, KNOWN_BUGS_LOADER] } };
/** `expect.poll` waits up to a minute, because the machine may be busy. */
const patient = { poll: { timeout: 60_000 } };
/**
 * System tests spend most of their time waiting for processes and timeouts. So several files run in parallel, even on a
 * machine with few cores. A suite runs only one other file beside them, but two campaigns may run at the same time.
 */
const SYSTEM_FILES_AT_ONCE = isSuite ? 4 : 3;
const REFUSE_LEFTOVERS = 'test/support/refuse-leftovers.ts';
const PARSER_TESTS = 'test/fuzz/{harness,parsers}/*.test.ts';
const TIMER_TESTS =
  'test/{edge/{debts,failures,hibernation,light-waking,pacing,sleeping-queries,store,streams},compatibility/edge}.test.ts';

export default defineConfig({
  test: {
    tags,
    reporters: [
      'default',
      new FailureReport({ refusesSkipped: isSuite }),
      ...(timesFile === undefined ? [] : [fileTimes(timesFile)]),
    ],
    sequence: { sequencer: FileOrder },
    projects: [
      {
        plugins: [compiledSources()],
        test: {
          name: 'unit',
          server,
          ...filesInSuite(suite, 'unit', {
            include: ['packages/*/src/**/*.test.ts', 'demo/src/**/*.test.ts', 'scripts/*.test.mjs'],
            exclude: ['packages/web/**', ...browserTests, ...leftOut],
          }),
          setupFiles: [REFUSE_LEFTOVERS],
          environment: 'node',
          // Modules have no side effects when they are imported. So test files can share loaded modules, which halves
          // the time.
          isolate: false,
          execArgv: [...COLLECT_LATER],
          // `npm test` runs two jobs at the same time, and the other one needs cores too.
          maxWorkers: Math.ceil(availableParallelism() / (isSuite ? 2 : 1)),
          testTimeout: 120_000,
          hookTimeout: 120_000,
          expect: patient,
          sequence: { groupOrder: 0 },
        },
      },
      system('system', 'test/**/*.test.ts', {
        exclude: [PARSER_TESTS, TIMER_TESTS],
        execArgv: [...COLLECT_LATER],
      }),
      // These tests measure the allocations and the processor time of their process, so each file needs its own.
      system('parsers', PARSER_TESTS, { isolate: true }),
      // These tests count the timers of their process, also those that do not keep it alive.
      system('timers', TIMER_TESTS, { isolate: true }),
      // These programs need Java, Python, downloads or a quiet machine. Only `npm run campaign` runs them.
      system('campaign', 'test/**/*.campaign.ts'),
      browser('chromium', 2),
      bundle(),
      browser('firefox', 4),
      browser('webkit', 5),
    ],
  },
});

/** Returns a project for tests of the whole system: processes, other Kafka clients and browsers. */
function system(
  name: string,
  files: string,
  { exclude = [] as string[], isolate = false, execArgv = [] as string[] } = {},
) {
  return {
    plugins: [compiledSources()],
    test: {
      name,
      server,
      provide: { storages, hasOwnProcess: isolate },
      tags,
      ...filesInSuite(suite, name, {
        include: [files],
        exclude: ['test/browser/**', ...exclude, ...leftOut],
      }),
      setupFiles: [REFUSE_LEFTOVERS, 'test/support/explain-failures.ts'],
      environment: 'node',
      isolate,
      execArgv,
      testTimeout: 300_000,
      expect: patient,
      hookTimeout: 300_000,
      maxWorkers: SYSTEM_FILES_AT_ONCE,
      sequence: { groupOrder: 1 },
    },
  };
}

/**
 * Returns the project for tests in a browser. The project for Chromium has the name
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
        isSuite && engine !== 'chromium'
          ? IN_ALL_BROWSERS
          : ['packages/web/src/**/*.test.ts', 'test/browser/**/*.test.ts', ...browserTests],
      exclude: [...leftOut, ...NOT_IN[engine]],
      sequence: { groupOrder },
      ...inBrowser(engine),
    },
  };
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
    tags,
    provide: {
      storages: engine === 'webkit' ? (['indexeddb'] as const) : storages,
      // The suite runs all tests of the client over TCP, so some of them are enough here.
      isWholeClientSuite: process.env['TEST_CLIENTS'] === 'all',
      isThroughGateway,
    },
    testTimeout: 120_000,
    expect: patient,
    hookTimeout: 120_000,
    fileParallelism: false,
    // The files share a page, so that it loads the modules once.
    isolate: false,
    browser: {
      enabled: true,
      headless: true,
      // Firefox needs more than the default of a minute to start on a busy machine.
      connectTimeout: 300_000,
      screenshotFailures: false,
      provider: providers[engine](),
      instances: [{ browser: engine }],
      commands: brokerCommands,
    },
  };
}
