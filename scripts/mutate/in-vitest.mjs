// Vitest loads this before each test file. It skips the tests that were not chosen, and reports on the others.
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach } from 'vitest';

const folder = process.env.MUTATE_RUN;
/** Null if all tests are to run. */
const chosen = JSON.parse(readFileSync(join(folder, 'tests.json'), 'utf8'));
const report = (event) =>
  appendFileSync(join(folder, 'events.jsonl'), `${JSON.stringify(event)}\n`);
/** Stryker's switches count here how often they are reached. `static` has those that are reached outside of a test. */
const stryker = (globalThis['__stryker__'] ??= {});
stryker.mutantCoverage ??= { static: {}, perTest: {} };

beforeEach(({ task, skip, onTestFinished }) => {
  const name = { file: task.file.name, test: task.fullTestName };
  if (chosen?.some(({ file, test }) => file === name.file && test === name.test) === false) skip();
  report(name);
  stryker.currentTestId = task.id;
  const before = process.cpuUsage();
  onTestFinished(() => {
    const { user, system } = process.cpuUsage(before);
    const { static: outside, perTest } = stryker.mutantCoverage;
    stryker.currentTestId = undefined;
    report({
      ...name,
      hasFailed: task.result.state === 'fail',
      durationMs: (user + system) / 1000,
      reached: Object.keys({ ...outside, ...perTest[task.id] }),
    });
  });
});
