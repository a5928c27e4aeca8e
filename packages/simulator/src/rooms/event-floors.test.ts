/** Tests that the views of events do not go back when the storage is behind what their tab has shown. */
import { preloadedTimeline } from '@odradek/rooms';
import { defineApp, type App } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage, holdMessages, watched } from '../testing/client-page.ts';
import { notes, startBoard } from '../testing/test-board.ts';

const name = 'team/1';

interface Snapshot {
  readonly messages: readonly { readonly value: unknown }[];
}

const textOf = ({ messages }: Snapshot): string => messages.map(({ value }) => value).join('');

/** The different renders that have events. */
const renders = ({ all }: { all: Snapshot[] }): string[] =>
  all.map(textOf).filter((text, at, texts) => text && text !== texts[at - 1]);

/** The room has the events a, b and c. */
async function start(app?: App) {
  const world = await startBoard(app);
  const serverRoom = () => world.servers[0]!.server!.room(name);
  const page = new ClientPage(world, 'ann');
  const room = page.front().room(name);
  async function change(work: Promise<unknown>): Promise<void> {
    await world.result(work);
    await world.wait(1000);
  }
  const find = async (value: string) =>
    (await world.result(serverRoom().read(notes, { last: 9 }))).find((it) => it.value === value)!;
  const device = {
    world,
    page,
    room,
    post: (value: string) => change(serverRoom().publish(notes, { value, author: 'bob' })),
    edit: async (value: string, to: string) =>
      change(serverRoom().edit(notes, await find(value), to)),
    remove: async (value: string) => change(serverRoom().remove(notes, await find(value))),
    deleteRoom: () => change(serverRoom().delete()),
    preload: () => world.result(serverRoom().preload(notes, { user: { id: 'ann' } })),
    async open(last = 50) {
      const shown = watched(room.timeline(notes, { last }));
      await world.wait(300);
      return shown;
    },
    async close(shown: { stop(): void }) {
      shown.stop();
      await world.wait(1500);
    },
    /** The storage takes no further change before the next crash. */
    freeze() {
      page.storageError = new Error('the disk is busy');
    },
    /** The next session begins offline. */
    async crash() {
      page.crash();
      page.storageError = undefined;
      page.setOffline(true);
      await page.lead();
      await world.wait(300);
    },
    async reconnect() {
      page.setOffline(false);
      await world.wait(3000);
    },
  };
  for (const value of 'abc') await device.post(value);
  await page.lead();
  return device;
}

type Device = Awaited<ReturnType<typeof start>>;

describe('a timeline whose storage has missed', () => {
  it.each([
    ['an event', (device: Device) => device.post('d'), 'abcd'],
    ['an edit', (device: Device) => device.edit('b', 'B'), 'aBc'],
    ['a removal', (device: Device) => device.remove('b'), 'ac'],
    ['the deletion of its room', (device: Device) => device.deleteRoom(), ''],
  ])('%s shows nothing until the server has answered', async (_, change, present) => {
    const device = await start();
    const before = await device.open();
    device.freeze();
    await change(device);
    expect(textOf(before())).toBe(present);
    await device.close(before);
    await device.crash();
    const shown = await device.open();
    expect(shown()).toMatchObject({ messages: [], completeAtMs: undefined });
    await device.reconnect();
    expect(renders(shown).join()).toBe(present);
    expect(shown()).toMatchObject({ isReady: true, completeAtMs: expect.any(Number) });
  });

  it('an event is not behind another timeline that is still open', async () => {
    const device = await start();
    const other = await device.open();
    device.freeze();
    await device.post('d');
    await device.crash();
    expect([renders(await device.open(9)), textOf(other())]).toEqual([[], 'abcd']);
  });

  it('the removal of an own event does not show that as pending', async () => {
    const device = await start();
    const before = await device.open();
    await device.world.result(device.room.publish(notes, { value: 'd' }));
    device.freeze();
    await device.world.wait(300);
    await device.remove('d');
    await device.close(before);
    await device.crash();
    const shown = await device.open();
    await device.world.result(device.room.publish(notes, { value: 'e' }));
    await device.reconnect();
    expect(renders(shown)).toEqual(['e', 'abce']);
  });

  it('preloaded events does not follow them with the stored ones', async () => {
    const device = await start();
    await device.close(await device.open());
    device.page.setOffline(true);
    await device.remove('b');
    await device.post('d');
    await device.close(watched(preloadedTimeline(device.room, notes, await device.preload())));
    expect(renders(await device.open())).toEqual([]);
  });

  it.each(['open', 'closed'])(
    'a restore does not return to the lost events (%s)',
    async (state) => {
      const device = await start();
      const restore = await backUp(device.world);
      await device.post('d');
      let shown = await device.open();
      device.page.setOffline(true);
      await restore();
      device.freeze();
      await device.reconnect();
      expect(textOf(shown())).toBe('abc');
      if (state === 'closed') await device.close(shown);
      await device.crash();
      if (state === 'closed') shown = await device.open();
      expect(textOf(shown())).toBe(state === 'closed' ? '' : 'abc');
    },
  );
});

describe('after the outbox has forgotten an edit that the copy lacks, a timeline', () => {
  const all = { notes: () => true };
  const app = defineApp({
    topics: [notes],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { 'team/:id': { read: () => true, write: all, edit: all, remove: all } },
  });

  /** Ann has changed her event d to D, and also has the event x. The records of her subscription are late. */
  async function startEdited(beforeEdit?: (device: Device) => Promise<void>) {
    const device = await start(app);
    const { world, page, room } = device;
    const late = { isOn: false, isOnAtWrite: false, deliver: (): boolean => false };
    page.setOffline(true);
    page.onConnection = (connection) => {
      late.deliver = holdMessages(connection, ({ type }) => {
        if (type === 'records')
          late.isOn ||= late.isOnAtWrite && page.sent.at(-1)?.type === 'write';
        return late.isOn && type === 'records';
      });
    };
    await device.reconnect();
    const shown = await device.open();
    for (const value of 'xd') await world.result(room.publish(notes, { value }));
    await world.wait(5000);
    const own = shown().messages.at(-2)!;
    await beforeEdit?.(device);
    late.isOn = true;
    const edit = await world.result(room.edit(notes, shown().messages.at(-1)!, 'D'));
    await world.result(edit.settled());
    async function forget(): Promise<void> {
      await device.edit('D', 'E');
      // The outbox asks for changed events after a removal of its own.
      await world.result(room.remove(notes, own));
      await world.wait(4000);
    }
    return { ...device, shown, late, forget };
  }

  it('that is open keeps the edit until the copy has it', async () => {
    const { world, shown, late, forget } = await startEdited();
    await forget();
    while (late.deliver()) await world.wait(10);
    expect(renders(shown).join()).toMatch(/,abcxd,abcxD,abcD,abcE$/);
  });

  it('that is opened later shows nothing until the server has answered', async () => {
    const device = await startEdited();
    await device.close(device.shown);
    await device.forget();
    device.page.setOffline(true);
    const shown = await device.open();
    expect(renders(shown)).toEqual([]);
    device.late.isOn = false;
    await device.reconnect();
    expect(renders(shown)).toEqual(['abcE']);
  });

  it('that was open then does not go back when it is opened again', async () => {
    const device = await startEdited();
    await device.forget();
    device.page.setOffline(true);
    await device.close(device.shown);
    expect(renders(await device.open())).toEqual([]);
  });

  it.each(['before', 'after'])(
    'that has opened beside another one %s that keeps the edit, too',
    async (when) => {
      const device = await startEdited();
      if (when === 'after') await device.forget();
      const second = await device.open(9);
      if (when === 'before') await device.forget();
      await device.close(device.shown);
      while (device.late.deliver()) await device.world.wait(10);
      expect(renders(second).join()).toMatch(/^(abcxD,)?abcD,abcE$/);
    },
  );

  it('in a tab that has opened after the edit keeps it, too', async () => {
    const device = await startEdited();
    const second = watched(device.page.front().room(name).timeline(notes));
    await device.world.wait(300);
    await device.forget();
    while (device.late.deliver()) await device.world.wait(10);
    expect(renders(second).join()).toMatch(/abcxD,abcD,abcE$/);
  });

  it('keeps an edit that was sent again after a restore', async () => {
    let restore!: () => Promise<void>;
    const device = await startEdited(async ({ world }) => {
      restore = await backUp(world);
      await world.wait(3000);
    });
    device.page.setOffline(true);
    await restore();
    device.late.isOn = false;
    device.late.isOnAtWrite = true;
    await device.reconnect();
    await device.forget();
    while (device.late.deliver()) await device.world.wait(10);
    expect(renders(device.shown).join()).toMatch(/,abcxd,abcxD,abcD,abcE$/);
  });

  it('lets go of the edit if a restore has lost it', async () => {
    let restore!: () => Promise<void>;
    const device = await startEdited(async ({ world }) => {
      restore = await backUp(world);
      await world.wait(3000);
    });
    await device.forget();
    device.page.setOffline(true);
    device.late.isOn = false;
    await restore();
    await device.reconnect();
    await device.world.wait(5000);
    const fresh = watched(device.page.front().room(name).timeline(notes));
    await device.world.wait(300);
    expect(textOf(device.shown())).toBe(textOf(fresh()));
    expect(textOf(fresh())).toMatch(/d$/);
  });
});

describe('a timeline that is opened again offline shows the stored events', () => {
  it('if they are fewer than it asks for', async () => {
    const device = await start();
    await device.close(await device.open(2));
    await device.crash();
    expect(renders(await device.open(9))).toEqual(['bc']);
  });

  it.each(['open', 'closed'])('after a restore while it was %s', async (state) => {
    const device = await start();
    const restore = await backUp(device.world);
    for (const value of 'def') await device.post(value);
    let shown = await device.open();
    if (state === 'closed') await device.close(shown);
    device.page.setOffline(true);
    await restore();
    await device.reconnect();
    if (state === 'closed') shown = await device.open();
    expect(textOf(shown())).toBe('abc');
    await device.close(shown);
    await device.crash();
    expect(renders(await device.open())).toEqual(['abc']);
  });

  it('after its room was deleted and has begun again', async () => {
    const device = await start();
    const before = await device.open();
    await device.deleteRoom();
    await device.post('d');
    await device.close(before);
    await device.crash();
    expect(renders(await device.open())).toEqual(['d']);
  });
});

it('does not replay stored events that are behind an earlier replay', async () => {
  const device = await start();
  const stop = device.room.replay(notes, () => {});
  await device.world.wait(300);
  device.freeze();
  await device.edit('b', 'B');
  await device.close({ stop });
  await device.crash();
  const texts: string[] = [];
  device.room.replay(notes, ({ added }) => void texts.push(textOf({ messages: added })));
  await device.world.wait(300);
  await device.reconnect();
  expect(texts.join('')).toBe('aBc');
});

describe.each(['open', 'closed'])('an unread count that is %s during a crash', (state) => {
  async function countAfter(change: (device: Device) => Promise<void>) {
    const device = await start();
    let count = watched(device.room.unread(notes));
    await device.world.wait(300);
    device.freeze();
    await change(device);
    if (state === 'closed') await device.close(count);
    await device.crash();
    if (state === 'closed') count = watched(device.room.unread(notes));
    await device.world.wait(300);
    return { device, count };
  }

  it('keeps an event that the storage has missed, and can mark it', async () => {
    const { device, count } = await countAfter((it) => it.post('d'));
    expect(count()).toBe(4);
    device.room.unread(notes).markRead();
    await device.world.wait(300);
    expect(count()).toBe(0);
    await device.post('e');
    await device.reconnect();
    expect(count()).toBe(1);
  });

  it('keeps a marker that the storage has missed, and sends it', async () => {
    const { device, count } = await countAfter(async ({ page, room, world }) => {
      page.setOffline(true);
      room.unread(notes).markRead();
      await world.wait(300);
    });
    expect(count()).toBe(0);
    await device.reconnect();
    expect(count()).toBe(0);
  });
});

it('prefers a stored unread count that is later than the one that the tab has shown', async () => {
  const device = await start();
  await device.close(watched(device.room.unread(notes)));
  const ofOtherTab = watched(device.page.front().room(name).unread(notes));
  await device.post('d');
  await device.close(ofOtherTab);
  await device.crash();
  const count = watched(device.room.unread(notes));
  await device.world.wait(300);
  expect(count.all).toEqual([4]);
});
