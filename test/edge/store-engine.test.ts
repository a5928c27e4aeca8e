import { expect, it } from 'vitest';
import { startWorkerd } from './workerd.ts';

it("the store's engine passes its contract and its own tests in workerd", async () => {
  await using workerd = await startWorkerd({
    entry: new URL('workers/store-engine.js', import.meta.url),
    objects: { TESTS: 'Test' },
  });
  const results = (await (await workerd.fetch('/')).json()) as [name: string, result: string][];
  expect(results.filter(([, result]) => result !== 'passed')).toEqual([]);
  expect(results.length).toBeGreaterThanOrEqual(10);
});
