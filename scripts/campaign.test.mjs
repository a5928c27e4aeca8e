// Tests how a campaign records the seeds that have failed.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { formatSeeds } from './campaign/record.mjs';
import { failedSeedsIn } from './campaign/turn.mjs';

it('records the seeds of the rounds that have failed', () => {
  const output = [
    '  ok with seed 7',
    'FAILED  a.test.ts > the model > with seed 100010',
    '  repeat this test: TEST_SEED=7',
    'FAILED  a.test.ts > the model > with seed 300016',
  ];
  expect(failedSeedsIn(output.join('\n'), 7)).toEqual([100010, 300016]);
});

it.each(['out of memory', 'FAILED  a.test.ts > one\nFAILED  a.test.ts > another'])(
  'records the seed of the turn after %j',
  (output) => expect(failedSeedsIn(output, 7)).toEqual([7]),
);

it('writes the seeds in the format of the committed file', () => {
  const text = readFileSync(new URL('../test/failed-seeds.json', import.meta.url), 'utf8');
  expect(formatSeeds(JSON.parse(text))).toBe(text);
});
