import { expect, it } from 'vitest';
import { DiskWork } from '../../store/disk-work.ts';
import { fakeServices, outcomeOf } from '../fake-services.testing.ts';
import { StoreWaits } from './store-waits.ts';

/** The disk answers trial writes at once, but the write of the erasure lasts until `end` is called. */
function start() {
  const { clock, wait, warnings, warned } = fakeServices();
  const disk = new DiskWork(clock);
  const stores = {
    diskError: () => undefined,
    diskDelays: () => disk.delays,
    tryWrite: () => disk.note(Promise.resolve()),
  };
  const waits = new StoreWaits({ stores, clock, warnings, shares: undefined });
  let end!: () => void;
  const write = disk.note(new Promise((resolve) => (end = resolve)), true);
  async function waitSeconds(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) await wait(1000);
  }
  return {
    waits,
    outcome: outcomeOf(waits.warnIfLate(waits.unlessDiskHangs(write))),
    end,
    waitSeconds,
    warned,
  };
}

it('outlasts a long write to a disk that answers, and warns once', async () => {
  const { outcome, end, waitSeconds, warned } = start();
  await waitSeconds(200);
  expect(outcome.state).toBe('pending');
  expect(warned).toEqual([
    expect.objectContaining({ message: expect.stringContaining('goes on') }),
  ]);
  end();
  await waitSeconds(1);
  expect(outcome.state).toBe('resolved');
});

it('rejects after ten minutes if only one file hangs', async () => {
  const { outcome, waitSeconds } = start();
  await waitSeconds(610);
  expect(String(outcome.result)).toMatch(/OutcomeUnknown.*this room server.*not ended in 600 s/);
});

it('rejects after 30 minutes if a store does not open, and the disk is silent', async () => {
  const { clock, wait, warnings } = fakeServices();
  const disk = new DiskWork(clock);
  const stores = { diskError: () => undefined, diskDelays: () => disk.delays };
  const waits = new StoreWaits({ stores: stores as never, clock, warnings, shares: undefined });
  const outcome = outcomeOf(waits.warnIfLate(disk.note(new Promise(() => {}))));
  for (let minute = 1; minute < 30; minute++) await wait(60_000);
  expect(outcome.state).toBe('pending');
  await wait(60_000);
  expect(String(outcome.result)).toMatch(/OutcomeUnknown.*not answered for 30 minutes/);
});

it('rejects when the server stops', async () => {
  const { waits, outcome, waitSeconds } = start();
  waits.close();
  await waitSeconds(1);
  expect(outcome.result).toMatchObject({ name: 'ClientClosed' });
});
