import { expect, it, onTestFinished, vi } from 'vitest';
import { takeWebLock } from '../web-lock.ts';

it('gets a free lock that the browser grants only after the time to wait', async () => {
  const request = navigator.locks.request.bind(navigator.locks);
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(navigator.locks, 'request').mockImplementation(async (...args) => {
    await new Promise((resolve) => setTimeout(resolve, 0));
    return request(...args);
  });
  const lock = await takeWebLock('slowly granted', 'test', { waitMs: 0 });
  lock.release();
  expect(await lock.gone).toBe('released');
});

it('gives up a lock that somebody else holds', async () => {
  const lock = await takeWebLock('held', 'test');
  onTestFinished(lock.release);
  await expect(takeWebLock('held', 'test', { waitMs: 0 })).rejects.toMatchObject({
    kind: 'locked',
  });
});
