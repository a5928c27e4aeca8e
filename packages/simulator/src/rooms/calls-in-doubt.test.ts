/** Tests when the server gives up a call that keeps failing in its database. */
import { CallInDoubt, failureOf, type OutsideFunction } from '@odradek/rooms/bridges';
import { expect, it } from 'vitest';
import { ClientPage } from '../testing/client-page.ts';
import { add, boardApp, startBoard } from '../testing/test-board.ts';

it.each([
  [new CallInDoubt('schema', 'no column'), false, 10],
  [new CallInDoubt('slow', 'cancelled'), true, 10],
  [new CallInDoubt('slow', 'cancelled'), false, Infinity],
  [new Error('locked'), true, Infinity],
])(
  'with %s (others get answers: %s) a call waits %d minutes',
  async (error, hasOthers, minutes) => {
    const runOutside: OutsideFunction<unknown> = async ({ user, givenUpFor, clock, timeoutMs }) => {
      const isSlow = user.id === 'ann' && !givenUpFor && error.message === 'cancelled';
      await new Promise<void>((resolve) => clock.setTimeout(resolve, isSlow ? timeoutMs + 1 : 1));
      if (givenUpFor) return failureOf('add', givenUpFor);
      if (user.id === 'ann') throw error;
      return { relayed: { result: '1' } };
    };
    const outside = { ...add, runOutside };
    const world = await startBoard(boardApp([outside]));
    const page = new ClientPage(world, 'ann');
    const room = page.front().room('team/1');
    await page.lead();
    let refusedMs = Infinity;
    const startMs = world.scheduler.nowMs;
    room.onRefused(() => void (refusedMs = world.scheduler.nowMs));
    await world.result(room.mutate(add, 'a'));
    for (let minute = 0; minute < 11; minute++) {
      if (hasOthers)
        await world.result(world.servers[0]!.server!.room('team/1').mutate(outside, 'b'));
      await world.wait(60_000);
    }
    expect(Math.floor((refusedMs - startMs) / 60_000)).toBe(minutes);
  },
);
