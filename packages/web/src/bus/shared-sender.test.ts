import type { OutboxSender } from '@odradek/client/outbox';
import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { SharedSender } from './shared-sender.ts';

it('a tab that answers keeps sending, however long its upload takes', async () => {
  const name = crypto.randomUUID();
  const sender = { actor: { subscribe() {} }, close: async () => {} } as unknown as OutboxSender;
  const began: string[] = [];
  const join = (tab: string, clock: ManualClock): SharedSender =>
    new SharedSender({
      name,
      clock,
      address: tab,
      begin: () => (began.push(tab), sender),
      changed() {},
    });
  const slow = join('slow', new ManualClock());
  await expect.poll(() => began).toEqual(['slow']);
  const clock = new ManualClock();
  const watching = join('watching', clock);
  const role = (): string => watching.election.status.getSnapshot().value;
  for (let round = 0; round < 10; round++) {
    clock.advance(1_500);
    expect(role()).toBe('asking');
    await expect.poll(role, { interval: 1 }).toBe('waiting');
  }
  expect(began).toEqual(['slow']);
  await watching.close();
  await slow.close();
});

it.each([
  ['another', ['old', 'new']],
  ['the same', ['old']],
])(
  'a sender that keeps failing, beside a tab with %s address, leaves %j',
  async (kind, senders) => {
    const name = crypto.randomUUID();
    const failing = { value: 'pending', context: { error: new Error('unreachable') } };
    const actor = { subscribe: (listener: (snapshot: unknown) => void) => listener(failing) };
    const sender = { actor, close: async () => {} } as unknown as OutboxSender;
    const began: string[] = [];
    const clock = new ManualClock();
    const join = (tab: string, address: string): SharedSender =>
      new SharedSender({
        name,
        clock,
        address,
        begin: () => (began.push(tab), sender),
        changed() {},
      });
    const old = join('old', 'first');
    await expect.poll(() => began).toEqual(['old']);
    const next = join('new', kind === 'another' ? 'second' : 'first');
    const role = (): string => next.election.status.getSnapshot().value;
    for (let round = 1; round <= 7; round++) {
      expect(began).toEqual(['old']);
      clock.advance(1_500);
      await expect.poll(role, { interval: 1 }).not.toBe('asking');
    }
    await expect.poll(() => began).toEqual(senders);
    expect(old.election.status.getSnapshot().value === 'leading').toBe(senders.length === 1);
    await next.close();
    await old.close();
  },
);
