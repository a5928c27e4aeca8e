/**
 * Tests a broker's storage in the browser's origin private file system (OPFS). This file runs the tests that every
 * implementation of the storage interface `Volume` must pass. The tests run in a worker, because only workers have
 * synchronous access to the files.
 */
import { expect, it } from 'vitest';
import { outcomesFrom } from './run-in-worker.testing.ts';

const outcomes = await outcomesFrom(
  new Worker(new URL('./contract.worker.ts', import.meta.url), { type: 'module' }),
);

it('the tests run in the worker', () => {
  expect(outcomes.length).toBeGreaterThan(70);
});

for (const { path, state, errors } of outcomes) {
  it(path.join(' > '), () => {
    if (state !== 'passed') throw new Error(errors.join('\n') || state);
  });
}
