import { expect, it } from 'vitest';
import type { RecheckOptions } from './api.ts';
import { LeasedRechecks } from './rechecks.ts';

function start() {
  let part!: { collect(charactersMax: number): object; receive(message: object): void };
  const channel = {
    add: (added: typeof part) => (part = added),
    send: () => 1,
    changes: { until: () => new Promise(() => {}) },
  };
  const applied: RecheckOptions[] = [];
  const clock = { monotonicMs: () => 0 };
  const rechecks = new LeasedRechecks(channel as never, clock as never, (it) => applied.push(it));
  return { rechecks, part, applied };
}

it('sends a user in a room so that earlier servers ask authenticate, too', () => {
  const { rechecks, part } = start();
  void rechecks.announce({ user: 'ann', room: 'team/7' }, false);
  void rechecks.announce({ room: 'team/8' }, false);
  expect(JSON.stringify(part.collect(1000))).toBe(
    '{"rechecks":[{"user":"ann","inRoom":"team/7"},{"room":"team/8"}]}',
  );
});

it.each(['room', 'inRoom'])('reads a user in a room that is sent as `%s`', (field) => {
  const { part, applied } = start();
  part.receive(JSON.parse(`{"server":"a","rechecks":[{"user":"ann","${field}":"team/7"}]}`));
  expect(applied).toEqual([{ user: 'ann', room: 'team/7' }]);
});
