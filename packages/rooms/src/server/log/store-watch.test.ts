import { expect, it } from 'vitest';
import { DiskWork } from '../../store/disk-work.ts';
import { fakeServices } from '../fake-services.testing.ts';
import { StoreWatch } from './store-watch.ts';

/** The disk answers trial writes at once, but one piece of work lasts until `end` is called. */
function start(isWrite: boolean) {
  const { clock, wait } = fakeServices();
  const disk = new DiskWork(clock);
  const stores = {
    diskError: () => undefined,
    diskDelays: () => disk.delays,
    tryWrite: () => disk.note(Promise.resolve()),
  };
  const watch = new StoreWatch(stores, clock);
  let end!: () => void;
  void disk.note(new Promise((resolve) => (end = resolve)), isWrite);
  /** Returns for how many of these seconds the server was unwell. */
  async function watchFor(seconds: number): Promise<number> {
    let unwell = 0;
    for (let second = 0; second < seconds; second += 5) {
      await wait(5000);
      watch.look();
      if (watch.problem !== undefined) unwell += 5;
    }
    return unwell;
  }
  return { watch, watchFor, end };
}

it('counts a server as unwell after one write has lasted ten minutes, until it ends', async () => {
  const { watch, watchFor, end } = start(true);
  expect(await watchFor(600)).toBe(0);
  expect(await watchFor(60)).toBe(60);
  expect(watch.isHanging).toBe(true);
  end();
  await watchFor(15);
  expect([watch.problem, watch.isHanging]).toEqual([undefined, false]);
});

it('gives a store any time to open, as for its conversion', async () => {
  expect(await start(false).watchFor(700)).toBe(0);
});
