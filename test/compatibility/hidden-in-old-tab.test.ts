/** A tab of 2050c415 keeps a row that comes in a newer version. So the server or a later session empties its lists when a view cuts such a row. */
import { defineApp, topic, type App, type query } from '@odradek/rooms/strict';
import { ClientPage, startBoard } from '@odradek/simulator/testing/rooms';
import { beforeAll, describe, expect, it } from 'vitest';
import { storedData, type StoredFiles } from './stored-data.ts';

type EarlierClient = ClientPage['client'] & { topic: typeof topic; query: typeof query };

interface Note {
  readonly text?: string;
  readonly isSecret?: boolean;
}

const OPTIONS = { keep: 'latest', partitions: 1 } as const;
const SECOND = { version: 2, migrate: { 2: {} } };

let earlier: EarlierClient;
beforeAll(async () => {
  const files = await storedData<StoredFiles>('query-client-2050c415');
  earlier = (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
});

describe.each([
  [1, 'its own'],
  [2, 'its own'],
  [1, 'a later'],
])('with %i servers and %s session', (servers, session) => {
  async function start({ tabVersions = {}, otherRows = 0 } = {}) {
    const hidden = new Set<string>();
    const appOf = (versions: object): App =>
      defineApp({
        topics: { notes: topic<Note>('notes', { ...OPTIONS, ...versions }) },
        authenticate: (_, { token }) => ({ id: token! }),
        rooms: {
          firm: {
            read: () => true,
            view: {
              notes: (_, { key, value }) =>
                value.isSecret || hidden.has(key) ? { except: ['text'] } : true,
            },
          },
        },
      });
    const world = await startBoard(appOf({}), { servers });
    const server = () => world.servers[0]!.server!;
    const publish = (key: string, value: Note) =>
      server().room('firm').publish('notes', { key, value });
    await world.result(
      Promise.all(Array.from({ length: otherRows }, (_, at) => publish(`other ${at}`, {}))),
    );
    for (const key of ['a', 'b', 'c']) await world.result(publish(key, { text: key }));
    const page = new ClientPage(world, 'tim');
    const { client: present } = page;
    page.client = earlier;
    const room = page.front().room('firm');
    const notes = earlier.topic<Note>('notes', { ...OPTIONS, ...tabVersions });
    const rows = room.rows(notes);
    const lists = [5, 9].map((limit) => earlier.query(room, notes, { limit }));
    for (const store of [rows, ...lists]) store.subscribe(() => {});
    const shown = (): string[] =>
      [[...rows.getSnapshot().rows.values()], ...lists.map((it) => it.getSnapshot().rows)].map(
        (list) => list.map((it) => it.value.text ?? '').join(''),
      );
    if (session === 'a later') page.client = present;
    await page.lead();
    await world.wait(20_000);
    return {
      ...{ world, page, hidden, shown },
      follows: (): number => page.sent.filter(({ type }) => type === 'follow').length,
      async deploy(hiding?: string): Promise<void> {
        for (const node of world.servers) node.kill();
        if (hiding) hidden.add(hiding);
        for (const node of world.servers) {
          node.app = appOf(SECOND);
          node.start();
        }
        await world.wait(60_000);
      },
      async write(key: string, value: Note): Promise<void> {
        await world.result(publish(key, value));
        await world.wait(20_000);
      },
      async hide(key: string): Promise<void> {
        hidden.add(key);
        await world.result(server().recheck());
        await world.wait(20_000);
      },
    };
  }

  const everywhere = (texts: string): string[] => Array<string>(3).fill(texts);

  it('a tab drops a field that a deploy hides, and then comes to rest', async () => {
    const { world, deploy, shown, follows } = await start();
    expect(shown()).toEqual(everywhere('abc'));
    await deploy('a');
    expect(shown()).toEqual(everywhere('bc'));
    const before = follows();
    await world.wait(60_000);
    expect(follows()).toBe(before);
  });

  it.each([0, 1100])(
    'a tab drops the fields that a write and a recheck hide later (further rows: %i)',
    async (otherRows) => {
      const { deploy, write, hide, shown } = await start({ otherRows });
      await deploy('a');
      await write('b', { text: 'B' });
      expect(shown()).toEqual(everywhere('bc'));
      await write('b', { text: 'B', isSecret: true });
      expect(shown()).toEqual(everywhere('c'));
      await hide('c');
      expect(shown()).toEqual(everywhere(''));
    },
  );

  it('a tab drops a field that was hidden while it was offline', async () => {
    const { world, page, deploy, hide, shown } = await start();
    await deploy();
    page.setOffline(true);
    await hide('b');
    page.setOffline(false);
    await world.wait(60_000);
    expect(shown()).toEqual(everywhere('ac'));
  });

  it('a tab does not load again for a row that it has only had without the field', async () => {
    const { deploy, write, shown, follows } = await start({ tabVersions: SECOND });
    await deploy('a');
    const before = follows();
    await write('a', { text: 'A', isSecret: true });
    await write('d', { text: 'D', isSecret: true });
    expect([shown(), follows()]).toEqual([everywhere('bc'), before]);
  });
});
