// Runs `npm test` in stages: the cheap checks, the build, the tests and a short simulation. The run stops at the first
// stage that fails. The failures (test/support/failure-report.ts) and the totals are printed last, because some tools
// show only the end of the output.
//
// Every test file runs. `--part N` is for use by hand: of the most expensive tests (long-tests.mjs), it runs only part N.
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArguments } from './arguments.mjs';
import { CHEAP_CHECKS } from './cheap-checks.mjs';
import { FIXED_SEED } from './fixed-seed.mjs';
import { LONG_TESTS } from './long-tests.mjs';
import { print, runStages, script, secondsSince, tool } from './stages.mjs';
import { PROJECTS } from './test-projects.mjs';
import { root } from './tree.mjs';

const { part } = parseArguments({
  options: { part: { type: 'string', default: 'all' } },
}).values;
if (part !== 'all' && LONG_TESTS[Number(part) - 1] === undefined) {
  process.stderr.write(`--part ${part}: use a number from 1 to ${LONG_TESTS.length}, or "all"\n`);
  process.exit(2);
}

const tests = (projects) =>
  tool('vitest/vitest.mjs', 'run', ...projects.flatMap((name) => ['--project', name]));
const UNIT_SHARDS = 3;
const unitTests = (shard) => [...tests(PROJECTS.unit), `--shard=${shard}/${UNIT_SHARDS}`];
const stages = [
  ...CHEAP_CHECKS,
  // Listing one test compiles the sources for all tests in Node (test/support/compiled-sources.ts). Without this step,
  // two runs of Vitest would compile them at the same time.
  [
    'builds',
    [
      script('package.mjs', '--trial'),
      script('build.mjs'),
      script('build-web.mjs'),
      tool('vitest/vitest.mjs', 'list', '--project', 'system', 'test/bench/frame-counter'),
    ],
  ],
  // The system tests and the browsers often wait, so they share the processor. The other jobs never wait. They come
  // last and are short, so that both cores have work until the end.
  [
    'tests, simulation',
    [
      tests(PROJECTS.system),
      tests(PROJECTS.browsers),
      ...Array.from({ length: UNIT_SHARDS }, (_, at) => unitTests(at + 1)),
      script('simulate-stage.mjs', '--jobs', '1'),
    ],
    2,
  ],
];
const TOTAL = /^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$/gm;
/** The reports about the tests that failed or did not run, up to the totals. */
const FAILURES = /^(FAILED|NOT RUN) {2}[^]*(?=^\d+ passed, \d+ failed)/m;
const TEST_TIMES = join(root, '.cache/test-times.jsonl');
const FILES_SHOWN = 20;

// With NODE_EXTRA_CA_CERTS, Node reads all root certificates at its start, which takes longer than the rest of the
// start. The tests start thousands of processes, and only npm needs these certificates (test/installations).
const { NODE_EXTRA_CA_CERTS: TEST_EXTRA_CA_CERTS, ...inherited } = process.env;
// GOGC lets esbuild collect its garbage less often.
const env = { GOGC: '400', ...inherited, TEST_EXTRA_CA_CERTS, TEST_TIMES, TEST_PART: part };
mkdirSync(dirname(TEST_TIMES), { recursive: true });
rmSync(TEST_TIMES, { force: true });
print(`seed ${env.TEST_SEED ?? FIXED_SEED}`);
if (part !== 'all') print(`only part ${part} of ${LONG_TESTS.length} of the long tests`);
const startedMs = performance.now();
const results = await runStages(stages, { env });
const { passed, outputs } = results.at(-1);
if (existsSync(TEST_TIMES)) printLongestFiles();
for (const output of outputs) print(FAILURES.exec(output)?.[0] ?? '');
const notRun = stages.slice(results.length).map(([name]) => name);
print(`\n${results.map(({ summary }) => summary).join('\n')}`);
if (notRun.length > 0) print(`not run: ${notRun.join(', ')}`);
if (!PROJECTS.browsers.includes('webkit')) print('not run: the tests in WebKit, which need Linux');
print(`total time: ${secondsSince(startedMs)} s`);
const totals = outputs.flatMap((output) => [...output.matchAll(TOTAL)]);
const sum = (at) => totals.reduce((total, found) => total + Number(found[at] ?? 0), 0);
if (notRun.length === 0) print(`${sum(1)} passed, ${sum(2)} failed, ${sum(3)} skipped`);
process.exitCode = passed ? 0 : 1;

function printLongestFiles() {
  const lines = readFileSync(TEST_TIMES, 'utf8').trim().split('\n');
  const files = lines.map((line) => JSON.parse(line)).sort((a, b) => b.seconds - a.seconds);
  print(`\nthe ${FILES_SHOWN} longest of ${files.length} files, of which several ran at once:`);
  for (const { seconds, file, project } of files.slice(0, FILES_SHOWN))
    print(`${seconds.toFixed(0).padStart(5)} s  ${file} (${project})`);
}
