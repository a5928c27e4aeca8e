/** Tests that a page learns of a database's lost call that it no longer keeps, or that no bridge has noticed, in virtual time. */
import { describe, expect, it } from 'vitest';
import { start } from '../testing/database-world.ts';
import { cards } from '../testing/test-board.ts';

const NOTHING = { pending: 0, refused: 0, unverified: 0 };

describe.each(['a denial that has ended', 'a denial that lasts', 'a lack of space'])(
  'a call that the page has dropped because of %s',
  (cause) => {
    async function startWithDropped() {
      const stage = await start(true);
      const { world, page, room, commit, setRight } = stage;
      room.rows(cards).subscribe(() => {});
      if (cause === 'a lack of space') {
        page.crash();
        // This leaves room for one write.
        await page.lead({ copyBytes: 1600 });
      }
      await commit('first');
      const last = await commit('last');
      const plain = await world.result(room.publish(cards, { key: 'plain', value: { n: 1 } }));
      expect(await world.result(plain.settled())).toMatchObject({ state: 'sent' });
      if (cause !== 'a lack of space') await setRight(false);
      if (cause === 'a denial that has ended') await setRight(true);
      const losses = () => page.errors.filter(({ errorName }) => errorName === 'RecordsLost');
      return { ...stage, last, losses };
    }

    it('is reported once if the database has lost it', async () => {
      const { database, last, restart, refused, losses } = await startWithDropped();
      database.calls.delete(last);
      await restart();
      await restart();
      expect([losses().length, refused]).toEqual([1, []]);
    });

    it('is not reported if the database has it', async () => {
      const { database, restart, losses } = await startWithDropped();
      await restart();
      expect([losses(), database.questions]).toEqual([[], 1]);
    });
  },
);

describe('a call whose room the page has forgotten', () => {
  async function startWithForgotten() {
    const stage = await start();
    const { world, page, commit } = stage;
    const call = await commit('forgotten');
    page.crash();
    // This is the stored format of a page that has written in over 1,000 rooms.
    await page.storage.transact('strict', async (transaction) => {
      const [{ room, topic, newest, keptAtMs }] = (await transaction.list('kept lanes')) as [
        { room: string; topic: string; newest: unknown; keptAtMs: number },
      ];
      for (const table of ['kept', 'kept head', 'kept lanes']) transaction.clear(table);
      transaction.put('last receipts', 0, [
        { room, topic, receipt: newest, isCall: true, keptAtMs },
      ]);
    });
    await page.lead();
    await world.wait(5_000);
    return { ...stage, call };
  }

  it('is reported once if the database has lost it, and not before', async () => {
    const { database, page, call, restart } = await startWithForgotten();
    await restart();
    expect(page.errors).toEqual([]);
    database.calls.delete(call);
    await restart();
    await restart();
    expect(page.errors).toMatchObject([{ errorName: 'RecordsLost' }]);
  });

  it('is asked about at a sign-out', async () => {
    const { world, database, page, front, call, restartUnseen } = await startWithForgotten();
    database.calls.delete(call);
    restartUnseen();
    await world.result(front.verifiedUnsent());
    expect(page.errors).toMatchObject([{ errorName: 'RecordsLost' }]);
  });
});

describe('a sign-out', () => {
  it.each([false, true])(
    'counts a lost call before a bridge has noted the restore (after a restart: %s)',
    async (hasRestarted) => {
      const { world, database, front, refused, commit, restart, restartUnseen } = await start();
      await commit('kept');
      if (hasRestarted) await restart();
      database.calls.delete(await commit('lost'));
      restartUnseen();
      const { pending, refused: refusals } = await world.result(front.verifiedUnsent());
      expect(pending + refusals).toBe(1);
      await world.until(() => refused.length > 0);
      await restart();
      expect(refused).toMatchObject([{ errorName: 'Superseded', value: 'lost' }]);
    },
  );

  it('counts it if another tab takes the lead before the database answers', async () => {
    const { world, database, page, front, commit, restartUnseen } = await start();
    database.calls.delete(await commit('lost'));
    restartUnseen();
    database.isDown = true;
    const counting = front.verifiedUnsent();
    await world.wait(100);
    page.crash();
    database.isDown = false;
    await page.lead();
    const { pending, refused } = await world.result(counting);
    expect(pending + refused).toBe(1);
  });

  it('does not count a call that has run in another database, if the present one has not restarted', async () => {
    const { world, database, front, commit } = await start();
    database.calls.delete(await commit('elsewhere'));
    expect(await world.result(front.verifiedUnsent())).toEqual(NOTHING);
  });

  it('asks the database once, and does not wait, if that has all calls', async () => {
    const { world, database, front, commit } = await start();
    await commit('kept');
    const startMs = world.scheduler.nowMs;
    expect(await world.result(front.verifiedUnsent())).toEqual(NOTHING);
    expect(database.questions).toBe(1);
    expect(world.scheduler.nowMs - startMs).toBeLessThan(1000);
  });

  it('asks only for a sign of life if the page has made no call', async () => {
    const { world, page, front, room } = await start();
    await world.result(room.publish(cards, { key: 'plain', value: { n: 1 } }));
    await world.result(front.flush());
    const sent = page.sent.length;
    expect(await world.result(front.verifiedUnsent())).toEqual(NOTHING);
    expect(page.sent.slice(sent)).toEqual([{ type: 'ping' }]);
  });

  it('counts the room if the database cannot tell, and holds up no other write', async () => {
    const { world, database, front, room, commit } = await start();
    await commit('kept');
    database.isDown = true;
    expect(await world.result(front.verifiedUnsent())).toEqual({ ...NOTHING, unverified: 1 });
    const plain = await world.result(room.publish(cards, { key: 'plain', value: { n: 1 } }));
    expect(await world.result(plain.settled())).toMatchObject({ state: 'sent' });
  });
});
