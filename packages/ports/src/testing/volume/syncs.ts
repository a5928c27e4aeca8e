/**
 * Tests that a file's `sync` method waits for earlier appends, and that it completes even while other appends and syncs
 * are running. Whether synced data survives a crash is tested in crashes.ts.
 */
import { describe, expect, it } from 'vitest';
import { bytes, pattern, whole, type VolumeSubject } from './subject.ts';

export function testSyncs(subject: VolumeSubject): void {
  describe('sync', () => {
    it('settles for every caller when many call at once', async () => {
      const file = await subject.volume.open('syncs');
      const calls = [];
      for (let i = 0; i < 50; i++) calls.push(file.append([bytes(i)]), file.sync(), file.sync());
      await Promise.all(calls);
      await file.sync();
      expect(await whole(file)).toEqual(Uint8Array.from({ length: 50 }, (_, i) => i));
    });

    it('does not settle before earlier appends', async () => {
      const file = await subject.volume.open('behind');
      const order: string[] = [];
      await Promise.all([
        file.append([pattern(3_000_000, 1)]).then(() => order.push('append')),
        file.sync().then(() => order.push('sync')),
      ]);
      expect(order).toEqual(['append', 'sync']);
    });

    it('settles although appends never stop', async () => {
      const file = await subject.volume.open('endless');
      let stop = false;
      const appending = (async () => {
        while (!stop) await Promise.all([file.append([bytes(1)]), file.append([bytes(2)])]);
      })();
      await file.sync();
      await file.sync();
      stop = true;
      await appending;
    });
  });
}
