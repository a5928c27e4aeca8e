/** Tests a message queue that several web pages in the same browser share, without a server. */
import { openBus } from './index.ts';
import { beforeAll, expect, it } from 'vitest';
import { workersOf } from '../worker/testing.ts';

let worker: () => Worker;
beforeAll(async () => {
  worker = await workersOf('tab.worker.ts');
});

it('delivers each message to one of two members, and again after a failure', async () => {
  const options = { name: `bus-${crypto.randomUUID()}`, worker };
  const [first, second] = [await openBus(options), await openBus(options)];
  const jobs = Array.from({ length: 20 }, (_, n) => `job ${n}`);
  for (const value of jobs) await first.send('jobs', { value });
  const done: unknown[] = [];
  const failed = new Set<unknown>();
  const stopped = new AbortController();
  const work = (bus: typeof first): Promise<void> =>
    bus
      .queue('jobs', { group: 'workers', from: 'earliest', signal: stopped.signal })
      .each(({ value }) => {
        if (value === 'job 7' && !failed.has(value)) {
          failed.add(value);
          throw new Error('the first attempt fails');
        }
        done.push(value);
        if (done.length === jobs.length) stopped.abort();
      });
  await Promise.all([work(first), work(second)]);
  expect(done.toSorted()).toEqual(jobs.toSorted());
  expect([...failed]).toEqual(['job 7']);
  await second.close();
  await first.close();
});
