/** Tests the deletion of a row that is hidden from its user after a restore. */
import { defineApp } from '@odradek/rooms/app';
import type { RefusedWrite } from '@odradek/rooms/client';
import { childOf, table, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { replaceOrigins } from '../testing/client-page.ts';
import { ClientPage, backUp, startBoard, watched } from '../testing/rooms.ts';

type Row = Record<string, string | boolean>;

/** Much shorter than a write waits for a lost one. */
const SOON_MS = 15_000;
const LATE_MS = 90_000;
const posts = topic<Row>('posts', { keep: 'latest', partitions: 1 });
const replies = table<Row>(posts, 'replies', { indexes: { byPost: ['of'] } });

/** Cat has replied to Ann's post, and does not see private rows. */
async function start(needsRow: boolean) {
  const rules = { mayDelete: true };
  const write = (_: unknown, { value, previous }: { value: unknown; previous?: unknown }) =>
    value !== null || (rules.mayDelete && (!needsRow || previous !== undefined));
  const app = defineApp({
    topics: { posts, replies },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      club: {
        read: () => true,
        write: { posts: write, replies: write },
        view: {
          posts: ({ id }, { value }) => !value['isPrivate'] || id !== 'cat',
          replies: childOf(posts, 'of'),
        },
      },
    },
  });
  const world = await startBoard(app);
  const [annsPage, catsPage] = [new ClientPage(world, 'ann'), new ClientPage(world, 'cat')];
  const front = catsPage.front();
  const [ann, cat] = [annsPage.front().room('club'), front.room('club')];
  const refused: RefusedWrite[] = [];
  front.onRefused((it) => refused.push(it));
  watched(cat.rows(posts));
  watched(cat.rows(replies));
  for (const page of [annsPage, catsPage]) await page.lead();
  const room = () => world.servers[0]!.server!.room('club');

  async function settle(work: Promise<unknown>): Promise<void> {
    await world.result(work);
    await world.wait(5000);
  }

  await settle(ann.publish(posts, { key: 'post', value: {} }));
  await settle(cat.publish(replies, { key: 'reply', value: { of: 'post' } }));
  return {
    ...{ rules, annsPage, catsPage, cat, room, settle },
    hide: (isPrivate: boolean) => settle(ann.update(posts, 'post', { isPrivate })),
    remove: (to: typeof posts | typeof replies = replies) =>
      settle(
        cat.publish(to as typeof posts, { key: to === posts ? 'post' : 'reply', value: null }),
      ),
    /** A restore takes back what `work` does. Afterwards both pages are offline. */
    async lose(work: () => Promise<void>): Promise<void> {
      const restore = await backUp(world);
      await world.wait(SOON_MS);
      await work();
      for (const page of [annsPage, catsPage]) page.setOffline(true);
      await restore();
    },
    async connect(page: ClientPage, waitMs = SOON_MS): Promise<void> {
      page.setOffline(false);
      await world.wait(waitMs);
    },
    outcome: async (of: typeof posts | typeof replies = replies) => ({
      rows: (await world.result(room().read(of as typeof posts))).length,
      refusals: refused.map(({ errorName }) => errorName),
      pending: front.getSnapshot().pending,
    }),
  };
}

const DELETED = { rows: 0, refusals: [], pending: 0 };
const REPORTED = { rows: 1, refusals: ['Superseded'], pending: 0 };

describe.each([false, true])('if the rule needs the row: %s', (needsRow) => {
  /** The reply is back, under a post that Ann has hidden after the deletion. */
  async function startHiddenLater() {
    const it = await start(needsRow);
    await it.lose(async () => {
      await it.remove();
      await it.hide(true);
    });
    await it.connect(it.annsPage);
    return it;
  }

  it('a lost deletion is repeated although the parent was hidden after it', async () => {
    const { connect, catsPage, outcome } = await startHiddenLater();
    await connect(catsPage);
    expect(await outcome()).toEqual(DELETED);
  });

  it('it is reported if the rule refuses it now', async () => {
    const { connect, catsPage, outcome, rules } = await startHiddenLater();
    rules.mayDelete = false;
    await connect(catsPage);
    expect(await outcome()).toEqual(REPORTED);
  });

  it('it is reported, and spares the hidden row, if that has changed since', async () => {
    const { connect, catsPage, outcome, room, settle } = await startHiddenLater();
    await settle(room().update(replies, 'reply', { text: 'later' }));
    await connect(catsPage, LATE_MS);
    expect(await outcome()).toEqual(REPORTED);
  });

  it('a lost deletion is repeated although the parent is hidden in the backup', async () => {
    const { hide, lose, remove, connect, catsPage, outcome } = await start(needsRow);
    await hide(true);
    await lose(async () => {
      await hide(false);
      await remove();
    });
    await connect(catsPage);
    expect(await outcome()).toEqual(DELETED);
  });

  it.each([true, false])(
    'a lost deletion waits for the version that it has deleted, which returns: %s',
    async (returns) => {
      const { hide, lose, remove, connect, annsPage, catsPage, outcome } = await start(needsRow);
      await hide(true);
      await lose(async () => {
        await hide(false);
        annsPage.setOffline(true);
        await remove(posts);
      });
      await connect(catsPage);
      expect(await outcome(posts)).toEqual({ rows: 1, refusals: [], pending: 1 });
      await (returns ? connect(annsPage) : connect(catsPage, LATE_MS));
      expect(await outcome(posts)).toEqual(returns ? DELETED : REPORTED);
    },
  );

  it.each([true, false])(
    'a pending deletion waits for the lost write that had shown its row, which returns: %s',
    async (returns) => {
      const { hide, lose, remove, connect, annsPage, catsPage, outcome } = await start(needsRow);
      await hide(true);
      await lose(async () => {
        await hide(false);
        catsPage.setOffline(true);
        await remove();
      });
      await connect(catsPage);
      await (returns ? connect(annsPage) : connect(catsPage, LATE_MS));
      const refusal = needsRow ? 'NotAllowed' : 'Superseded';
      expect(await outcome()).toEqual(returns ? DELETED : { ...REPORTED, refusals: [refusal] });
    },
  );
});

it('a lost deletion that had met a hidden row does not delete it either', async () => {
  const { hide, lose, remove, connect, catsPage, outcome } = await start(false);
  await hide(true);
  await lose(remove);
  await connect(catsPage);
  expect(await outcome()).toEqual({ rows: 1, refusals: [], pending: 0 });
});

it('a pending deletion of a hidden row is reported if the server cannot read what its page had shown', async () => {
  const { hide, remove, connect, catsPage, outcome } = await start(false);
  catsPage.setOffline(true);
  await remove();
  await hide(true);
  catsPage.onConnection = (connection) => replaceOrigins(connection, '[');
  await connect(catsPage);
  expect(await outcome()).toEqual(REPORTED);
});

it('the proof of one lost deletion does not remove the hidden row of another', async () => {
  const { hide, lose, remove, connect, catsPage, outcome, cat, settle } = await start(false);
  await settle(cat.publish(replies, { key: 'other', value: { of: 'post' } }));
  await hide(true);
  await lose(async () => {
    await hide(false);
    await remove();
    await settle(cat.publish(replies, { key: 'other', value: null }));
  });
  catsPage.onConnection = (connection) => {
    let first: string | number | undefined;
    replaceOrigins(connection, (origin) => (first ??= origin));
  };
  await connect(catsPage);
  expect(await outcome()).toMatchObject({ rows: 1, pending: 0 });
});
