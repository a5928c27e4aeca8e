import type { OutboxSender } from '@odradek/client/outbox';
import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { SharedSender } from './shared-sender.ts';

it('a tab that answers keeps sending, however long its upload takes', async () => {
  const name = crypto.randomUUID();
  const sender = { actor: { subscribe() {} }, close: async () => {} } as unknown as OutboxSender;
  const began: string[] = [];
  const join = (tab: string, clock: ManualClock): SharedSender =>
    new SharedSender({ name, clock, begin: () => (began.push(tab), sender), changed() {} });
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
