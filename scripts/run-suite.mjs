// Runs the stages of `npm test` or `npm run test:system`, and stops at the first that fails. The failures
// (test/support/failure-report.ts) and the totals are printed last, because some tools show only the end of the output.
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { FIXED_SEED } from './fixed-seed.mjs';
import { LONG_TESTS } from './long-tests.mjs';
import { print, runStages, script, secondsSince, tool } from './stages.mjs';
import { root } from './tree.mjs';

const TOTAL = /^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/gm;
/** The reports about the tests that failed or did not run, up to the totals. */
const FAILURES = /^(FAILED|NOT RUN) {2}[^]*(?=^\d+ passed, \d+ failed)/m;
const FILES_SHOWN = 20;

/** @type {(projects: string[], ...args: string[]) => string[]} */
export const vitest = (projects, ...args) =>
  tool('vitest/vitest.mjs', 'run', ...projects.map((name) => `--project=${name}`), ...args);

export const BUILDS = [
  'builds',
  [
    script('package.mjs', '--trial'),
    script('build.mjs'),
    script('build-web.mjs'),
    // Listing one test compiles the sources for all tests in Node (test/support/compiled-sources.ts). Without this
    // step, two runs of Vitest would compile them at the same time.
    tool('vitest/vitest.mjs', 'list', '--project', 'parsers', 'test/fuzz/harness'),
  ],
];

/**
 * Sets the exit code of the process.
 *
 * @param {'portable' | 'system'} suite
 * @param {string} part
 * @param {[name: string, jobs: string[][], atOnce?: number][]} stages
 */
export async function runSuite(suite, part, stages) {
  if (part !== 'all' && LONG_TESTS[Number(part) - 1] === undefined) {
    process.stderr.write(`--part ${part}: use a number from 1 to ${LONG_TESTS.length}, or "all"\n`);
    process.exit(2);
  }
  const times = join(root, `.cache/test-times/${suite}.jsonl`);
  mkdirSync(dirname(times), { recursive: true });
  rmSync(times, { force: true });
  const env = { ...environment(), TEST_SUITE: suite, TEST_PART: part, TEST_TIMES: times };
  print(`seed ${env.TEST_SEED ?? FIXED_SEED}`);
  if (part !== 'all') print(`only part ${part} of ${LONG_TESTS.length} of the long tests`);

  const startedMs = performance.now();
  const results = await runStages(stages, { env });
  const outputs = results.flatMap((result) => result.outputs);
  if (existsSync(times)) printLongestFiles(times);
  print(`\n${outputs.map((output) => FAILURES.exec(output)?.[0] ?? '').join('')}`);
  for (const { summary } of results) print(summary);
  for (const [name] of stages.slice(results.length)) print(`not run: ${name}`);
  print(`total time: ${secondsSince(startedMs)} s`);
  const totals = outputs.flatMap((output) => [...output.matchAll(TOTAL)]);
  const sum = (at) => totals.reduce((total, found) => total + Number(found[at] ?? 0), 0);
  if (totals.length > 0) print(`${sum(1)} passed, ${sum(2)} failed, ${sum(3)} skipped`);
  process.exitCode = results.at(-1).passed ? 0 : 1;
}

/** @returns {NodeJS.ProcessEnv} */
function environment() {
  // With NODE_EXTRA_CA_CERTS, Node reads all root certificates at its start, which takes longer than the rest of the
  // start. The tests start thousands of processes, and only npm needs these certificates (test/installations).
  const { NODE_EXTRA_CA_CERTS: TEST_EXTRA_CA_CERTS, ...inherited } = process.env;
  // GOGC lets esbuild collect its garbage less often.
  return { GOGC: '400', ...inherited, TEST_EXTRA_CA_CERTS };
}

/** @param {string} path */
function printLongestFiles(path) {
  const lines = readFileSync(path, 'utf8').trim().split('\n');
  const files = lines.map((line) => JSON.parse(line)).sort((a, b) => b.seconds - a.seconds);
  print(`\nthe ${FILES_SHOWN} longest of ${files.length} files, of which several ran at once:`);
  for (const { seconds, file, project } of files.slice(0, FILES_SHOWN))
    print(`${seconds.toFixed(0).padStart(5)} s  ${file} (${project})`);
}
