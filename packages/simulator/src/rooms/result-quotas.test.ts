/** Tests that what a mutation returns counts in the quotas, because it is stored. */
import { mutation } from '@odradek/rooms';
import { describe, expect, it, vi } from 'vitest';
import { ClientPage } from '../testing/client-page.ts';
import { boardApp, cards, startBoard } from '../testing/test-board.ts';
import { VirtualClock } from '../time/virtual-clock.ts';

const ROOM = 'team/1';

describe.each([{ roomStoredBytes: 10_000 }, { user: { storedBytes: 10_000 } }])('%j', (limits) => {
  it.each(['a row', 'a deletion', 'no change'])('counts a result with %s', async (kind) => {
    const echo = mutation('echo', {
      topic: cards,
      args: 'json',
      async run(tx, key) {
        if (kind === 'a row') await tx.set(String(key), { n: 1 });
        if (kind === 'a deletion') await tx.delete(String(key));
        return 'x'.repeat(4000);
      },
    });
    const world = await startBoard(boardApp([echo], { limits }));
    const server = world.servers[0]!.server!;
    const page = new ClientPage(world, 'ann');
    const room = page.front().room(ROOM);
    room.onRefused(() => {});
    await page.lead();
    let key = 0;
    const call = async (): Promise<boolean> => {
      const outcome = await world.result((await world.result(room.mutate(echo, key++))).settled());
      if (outcome.state !== 'sent') expect(JSON.stringify(outcome)).toContain('QuotaExceeded');
      return outcome.state === 'sent';
    };
    expect([await call(), await call(), await call()]).toEqual([true, true, false]);
    await world.result(server.room(ROOM).delete());
    expect([await call(), await call(), await call()]).toEqual([true, true, false]);
    await world.wait(11_000);
    const { wallTimeMs } = VirtualClock.prototype;
    using later = vi.spyOn(VirtualClock.prototype, 'wallTimeMs');
    later.mockImplementation(function (this: VirtualClock) {
      return wallTimeMs.call(this) + 7 * 86_400_000;
    });
    expect(await call()).toBe(kind !== 'a row');
  });
});
