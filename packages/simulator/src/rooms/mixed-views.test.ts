/** Tests that stored rows have no `completeAtMs` if a query has replaced some of them with rows that have no higher offset. */
import { defineApp, query, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage, dropMessages, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

type Job = { n: number; note?: string };

const name = 'team/1';

describe.each([false, true])('all stored rows (the topic has a table: %s)', (hasTable) => {
  const jobs = topic<Job>('jobs', { keep: 'latest', indexes: { n: ['n'] } });
  const steps = table(jobs, 'steps');

  async function start(hasView: boolean) {
    const user = { id: 'ann', seesNotes: false };
    const world = await startBoard(
      defineApp({
        topics: { jobs, ...(hasTable && { steps }) } as { jobs: typeof jobs },
        authenticate: () => ({ ...user }),
        rooms: {
          'team/:id': {
            read: () => true,
            view: hasView ? { jobs: ({ seesNotes }) => seesNotes || { except: ['note'] } } : {},
          },
        },
      }),
    );
    const server = () => world.servers[0]!.server!;
    const set = (key: string, note: string) =>
      world.result(
        server()
          .room(name)
          .publish(jobs, { key, value: { n: 1, note } }),
      );
    for (const key of 'ab') await set(key, 'first');
    const page = new ClientPage(world, 'ann');
    // The page goes offline before it has checked its unused copies.
    page.onConnection = (connection) => dropMessages(connection, ['check']);
    await page.lead();
    const room = page.front().room(name);
    async function visit(store: Parameters<typeof watched>[0]): Promise<void> {
      const shown = watched(store);
      await world.wait(300);
      shown.stop();
      await world.wait(3000);
    }
    /** The notes of the snapshots with a `completeAtMs` that an offline tab shows. */
    async function completeNotes(isReload: boolean): Promise<string[]> {
      page.setOffline(true);
      if (isReload) {
        page.crash();
        await page.lead();
      }
      const all = watched(page.front().room(name).rows(jobs));
      await world.wait(1000);
      return all.all
        .filter(({ completeAtMs }) => completeAtMs !== undefined)
        .map(({ rows }) => ['a', 'b'].map((key) => rows.get(key)?.value.note ?? '-').join());
    }
    return { world, server, user, set, page, room, visit, completeNotes };
  }

  describe.each([false, true])('(reload: %s)', (isReload) => {
    it.each([
      ['reveals', false, false],
      ['reveals', false, true],
      ['reveals', true, false],
      ['reveals', true, true],
      ['hides', false, false],
      ['hides', false, true],
      ['hides', true, false],
      ['hides', true, true],
    ])(
      'are not complete if a view %s a field of only some (later offset: %s, storage fails: %s)',
      async (change, hasLaterOffset, isUnsaved) => {
        const { world, server, user, set, page, room, visit, completeNotes } = await start(true);
        user.seesNotes = change === 'hides';
        await world.result(server().recheck());
        await visit(room.rows(jobs));
        if (isUnsaved) page.storageError = new Error('the disk is busy');
        user.seesNotes = !user.seesNotes;
        await world.result(server().recheck());
        if (hasLaterOffset) await set('z', 'later');
        watched(query(room, jobs, { key: 'a' }));
        await world.wait(300);
        if (isReload) room.leave();
        page.storageError = undefined;
        for (const notes of await completeNotes(isReload))
          expect(['-,-', 'first,first']).toContain(notes);
      },
    );

    it.each([
      [false, false],
      [false, true],
      [true, false],
      [true, true],
    ])(
      'are not complete if a restore has taken back only some (view: %s, storage fails: %s)',
      async (hasView, isUnsaved) => {
        const { world, server, user, set, page, room, visit, completeNotes } = await start(hasView);
        user.seesNotes = true;
        await world.result(server().recheck());
        const restore = await backUp(world);
        for (const key of 'ab') await set(key, 'lost');
        await world.wait(3000);
        await visit(room.rows(jobs));
        page.setOffline(true);
        await restore();
        if (isUnsaved) page.storageError = new Error('the disk is busy');
        for (const key of 'xyz') await set(key, 'refill');
        const shown = watched(query(room, jobs, { key: 'a' }));
        page.setOffline(false);
        await world.until(() => shown().rows[0]?.value.note === 'first');
        await world.wait(100);
        if (isReload) room.leave();
        page.storageError = undefined;
        for (const notes of await completeNotes(isReload))
          expect(['lost,lost', 'first,first']).toContain(notes);
      },
    );
  });
});
