import { expect, it, vi } from 'vitest';
import { fakeServices, settle } from '../../fake-services.testing.ts';
import { Changes } from '../../waiting.ts';
import { HiddenNotice } from './hidden-notice.ts';

function start() {
  const services = fakeServices();
  const sent: object[] = [];
  const output = { isBlocked: false, send: (message: object) => sent.push(message) };
  const changes = new Changes(services.clock);
  const notice = new HiddenNotice({ services, output, changes } as never);
  return { ...services, notice, output, changes, sent };
}

it('doubts only the room that was rechecked, until another one is', () => {
  const { notice, clock } = start();
  const doubted = (): number[] => ['a', 'b', 'c'].map((room) => notice.doubtedMs(room));
  expect(doubted()).toEqual([-Infinity, -Infinity, -Infinity]);
  for (let round = 0; round < 2; round++) {
    clock.advance(1);
    notice.onDoubt('a');
    expect(doubted()).toEqual([clock.wallTimeMs(), -Infinity, -Infinity]);
  }
  for (const room of ['b', 'b', undefined]) {
    clock.advance(1);
    notice.onDoubt(room);
    expect(doubted()).toEqual(Array(3).fill(clock.wallTimeMs()));
  }
});

it('remembers the last 64 tables with losses, until the next doubt', () => {
  const { notice, changes } = start();
  const notify = vi.spyOn(changes, 'notify');
  expect(notice.hasLost('0')).toBe(false);
  for (let table = 0; table < 64; table++) notice.onLoss(String(table));
  notice.onLoss('63');
  expect([notice.hasLost('0'), notify.mock.calls.length]).toEqual([true, 64]);
  notice.onLoss('64');
  expect(['0', '1', '64'].map((table) => notice.hasLost(table))).toEqual([false, true, true]);
  notice.onDoubt('a');
  expect(notice.hasLost('64')).toBe(false);
});

it('sends the first notice at once, and then at most one in five seconds', async () => {
  const { notice, sent, wait } = start();
  await wait(100);
  notice.onDoubt('a');
  await settle();
  expect([sent, notice.isDue]).toEqual([[{ type: 'hidden' }], false]);
  await wait(1000);
  notice.request();
  notice.request();
  await wait(3999);
  expect([sent.length, notice.isDue]).toEqual([1, true]);
  await wait(1);
  await wait(20_000);
  expect([sent.length, notice.isDue]).toEqual([2, false]);
});

it('waits for a page that does not read', async () => {
  const { notice, output, changes, sent } = start();
  output.isBlocked = true;
  notice.request();
  await settle();
  expect(sent).toEqual([]);
  output.isBlocked = false;
  changes.notify();
  await settle();
  expect(sent).toHaveLength(1);
});
