// Runs chosen tests in the copy of the checkout, with one mutant switched on or with none.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../tree.mjs';
import { TESTS } from './areas.mjs';
import { COPY, FOLDER } from './scratch-copy.mjs';

/**
 * @typedef {{ file: string, test: string }} TestName
 * @typedef {TestName & { durationMs: number, reached: string[] }} SurveyedTest - `reached` has the ids of mutants
 */

/** A mutant can make a test run for ever. The suites would notice that, too. */
const RUN_MS_MAX = 240_000;
const OUTPUT_KEPT = 8000;

/** @returns {Promise<SurveyedTest[]>} */
export async function surveyTests() {
  const { code, output, events } = await runVitest(TESTS, undefined, {});
  if (code !== 0) throw new Error(`the tests fail without a mutant:\n${output}`);
  return events.filter(({ reached }) => reached !== undefined);
}

/**
 * Resolves with the first test that fails, or with undefined. Files run in the order of their first test in the list.
 *
 * @param {TestName[]} tests
 * @param {string} [mutantId]
 * @returns {Promise<TestName | undefined>}
 */
export async function runTests(tests, mutantId) {
  if (tests.length === 0) return undefined;
  const files = [...new Set(tests.map(({ file }) => file))];
  const variables = mutantId === undefined ? {} : { __STRYKER_ACTIVE_MUTANT__: mutantId };
  const args = [...files, '--bail=1', '--maxWorkers=1'];
  const { code, output, events } = await runVitest(args, tests, variables, RUN_MS_MAX);
  if (code === 0) return undefined;
  // If no test has failed, the last one that has begun has hung, or has left an error or a timer behind.
  const last = events.find(({ hasFailed }) => hasFailed) ?? events.at(-1);
  if (last === undefined) throw new Error(`no test has begun:\n${output}`);
  return { file: last.file, test: last.test };
}

/**
 * `events` has what in-vitest.mjs has reported.
 *
 * @param {string[]} args
 * @param {TestName[] | undefined} tests
 * @param {Record<string, string>} variables
 * @param {number} [timeoutMs]
 */
async function runVitest(args, tests, variables, timeoutMs) {
  const folder = mkdtempSync(join(FOLDER, 'run-'));
  writeFileSync(join(folder, 'events.jsonl'), '');
  writeFileSync(join(folder, 'tests.json'), JSON.stringify(tests ?? null));
  const vitest = join(root, 'node_modules/vitest/vitest.mjs');
  const config = ['--root', COPY, '--config', join(COPY, 'scripts/mutate/vitest.config.mjs')];
  // In a group of its own, Vitest can be ended together with a worker that is in an endless loop.
  const child = spawn(process.execPath, [vitest, 'run', ...config, ...args], {
    cwd: COPY,
    env: { ...process.env, ...variables, MUTATE_RUN: folder, NO_COLOR: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const end = () => process.kill(-child.pid, 'SIGKILL');
  const timer = timeoutMs && setTimeout(end, timeoutMs);
  process.on('exit', end);
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => (output = `${output}${text}`.slice(-OUTPUT_KEPT)));
  const [code] = await once(child, 'close');
  clearTimeout(timer);
  process.off('exit', end);
  const lines = readFileSync(join(folder, 'events.jsonl'), 'utf8').split('\n').slice(0, -1);
  rmSync(folder, { recursive: true });
  return { code, output, events: lines.map((line) => JSON.parse(line)) };
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
