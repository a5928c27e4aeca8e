import type { OutboxSender } from '@odradek/client/outbox';
import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { createBrowserClock } from '../host.ts';
import { SenderElection } from './sender-election.ts';

it('the election of the sending tab can be closed while it takes the lock from a tab that hangs', async () => {
  const name = crypto.randomUUID();
  const hung = new Promise<never>(() => {});
  void navigator.locks.request(`odradek/${name}/outbox`, () => hung).catch(() => {});
  const sender = { actor: { subscribe() {} }, close: async () => {} } as unknown as OutboxSender;
  const senderElection = new SenderElection({
    name,
    clock: createBrowserClock(),
    begin: () => sender,
    progress: () => 0,
    changed() {},
  });
  const { locks } = navigator;
  const request = locks.request.bind(locks) as (...args: unknown[]) => Promise<unknown>;
  const closed = new Promise<void>((resolve) => {
    const intercepted = (...args: unknown[]): Promise<unknown> => {
      const asked = request(...args);
      if ((args[1] as LockOptions).steal === true) resolve(senderElection.close());
      return asked;
    };
    Object.defineProperty(locks, 'request', { configurable: true, value: intercepted });
  });
  try {
    expect(await closed).toBeUndefined();
  } finally {
    Reflect.deleteProperty(locks, 'request');
  }
});

it('a tab that answers keeps sending, however long its upload takes', async () => {
  const name = crypto.randomUUID();
  const sender = { actor: { subscribe() {} }, close: async () => {} } as unknown as OutboxSender;
  const began: string[] = [];
  let answers = 0;
  const elect = (tab: string, clock: ManualClock, changed: () => void): SenderElection =>
    new SenderElection({
      name,
      clock,
      begin: () => (began.push(tab), sender),
      progress: () => 0,
      changed,
    });
  const slow = elect('slow', new ManualClock(), () => {});
  await expect.poll(() => began).toEqual(['slow']);
  const clock = new ManualClock();
  const watching = elect('watching', clock, () => (answers += 1));
  for (let round = 1; round <= 10; round++) {
    await expect.poll(() => answers, { interval: 1 }).toBe(round);
    // The first step ends the wait for an answer, and the second the wait for progress.
    for (const _ of round === 1 ? [1] : [1, 2]) {
      clock.advance(2_000);
      await expect.poll(() => clock.pendingTimers, { interval: 1 }).toBe(1);
    }
  }
  expect(began).toEqual(['slow']);
  await watching.close();
  await slow.close();
});
