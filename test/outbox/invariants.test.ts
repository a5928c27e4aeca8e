/** Puts bugs into an outbox's sender. It must stall with the broken rule, and a sound sender must still deliver everything. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Fetched } from '../../packages/client/src/consumer/fetched.ts';
import { Delivery } from '../../packages/client/src/outbox/delivery.ts';
import { text } from './outbox-setup.ts';
import { VirtualSetup } from './virtual-setup.ts';

afterEach(() => void vi.restoreAllMocks());

const append = (setup: VirtualSetup, value: string): Promise<unknown> =>
  setup.outbox.append('t', { value: text(value), partition: 0 });

function overlookFirstEntry(entries: string): void {
  const { read } = Fetched.prototype;
  vi.spyOn(Fetched.prototype, 'read').mockImplementation(function (this: Fetched, ...parameters) {
    const found = read.apply(this, parameters);
    const records = found.records.filter(({ topic, offset }) => topic !== entries || offset > 0);
    return { ...found, records };
  });
}

async function expectStall(setup: VirtualSetup, rule: string): Promise<void> {
  const { actor } = setup.sender!;
  while (!actor.getSnapshot().matches('stalled')) await setup.pass(100);
  expect(String(actor.getSnapshot().context.error)).toContain(
    `BrokenInvariantError: invariant broken: ${rule}`,
  );
  await setup.stopSender();
  vi.restoreAllMocks();
  setup.startSender();
  await setup.rest();
  expect(await setup.values('t')).toEqual(['a', 'b']);
}

describe("an outbox's sender stalls and loses nothing", () => {
  it('if it would pass records that the server has not acknowledged', () =>
    VirtualSetup.run(async (setup) => {
      vi.spyOn(Delivery.prototype, 'unfinished', 'get').mockReturnValue([]);
      await append(setup, 'a');
      await append(setup, 'b');
      setup.startSender();
      await expectStall(setup, 'the position passes 2 entries, but 0 are sent');
    }));

  it('if its plan would leave out a record', () =>
    VirtualSetup.run(async (setup) => {
      await append(setup, 'a');
      await append(setup, 'b');
      overlookFirstEntry(setup.startSender().topics.entries);
      await expectStall(setup, 'the plan has 1 of the 2 entries from offset 0 on');
    }));

  it('if it does not find the records of its plan', () =>
    VirtualSetup.run(async (setup) => {
      const attempt = vi.spyOn(Delivery.prototype, 'attempt');
      attempt.mockReturnValue(new Promise(() => {}));
      await append(setup, 'a');
      await append(setup, 'b');
      setup.startSender();
      while (attempt.mock.calls.length === 0) await setup.pass(100);
      await setup.stopSender();
      overlookFirstEntry(setup.startSender().topics.entries);
      await expectStall(setup, 'the outbox has 1 of 2 entries that it must keep');
    }));
});
