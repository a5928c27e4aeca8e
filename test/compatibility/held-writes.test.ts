/** Sessions of c8019ccf and 2050c415 meet writes that were made at an address which no server has confirmed. */
import { claimStorage, madeAtOf, type RefusedWrite, type RoomFront } from '@odradek/rooms/client';
import { defineApp, topic } from '@odradek/rooms/strict';
import { ClientPage, startBoard, startClient } from '@odradek/simulator/testing/rooms';
import { beforeAll, describe, expect, it } from 'vitest';
import type { EarlierClient } from '../rooms/model/releases/device.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

const [KNOWN, BORROWER] = ['bus?v=1', 'bus?v=2'];

const app = defineApp({
  topics: { notes: topic('notes', { keep: 'forever' }) },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { firm: { read: () => true, write: { notes: () => true } } },
});

describe.each(['c8019ccf', '2050c415'])('a session of %s', (commit) => {
  let earlier: EarlierClient;
  beforeAll(async () => {
    const files = await storedData<StoredFiles>(`rooms-client-${commit}`);
    earlier = (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
  });

  /** No session is open, and the tab `borrower` has not reached its server. */
  async function start(isWelcomed = true, firstAddress = KNOWN) {
    const world = await startBoard(app);
    const page = new ClientPage(world, 'tim');
    const present = page.client;
    const { clock } = startClient(world.environment, 'tab', 'tab').cluster.host;
    const dial = (): Promise<never> => Promise.reject(new Error('offline'));
    async function open(address: string): Promise<RoomFront> {
      const claim = { address, clock, dial, isShared: async () => true };
      expect(await world.result(claimStorage(page.storage, claim))).toBeUndefined();
      page.client = present;
      return page.front({ madeAt: () => madeAtOf(address) });
    }
    async function lead(client: typeof present, address = KNOWN, onFenced = () => {}) {
      if (page.session) page.crash();
      page.client = client;
      await page.lead({ address, onFenced });
      await world.wait(1_000);
    }
    const known = await open(firstAddress);
    if (isWelcomed) {
      await lead(present);
      page.crash();
    }
    const borrower = await open(BORROWER);
    page.client = earlier;
    const old = page.front();
    const refused: RefusedWrite[] = [];
    old.onRefused((write) => refused.push(write));
    return {
      ...{ world, page, present, lead, known, borrower, old, refused },
      write: (front: RoomFront, value: string) =>
        world.result(front.room('firm').publish('notes', { value })),
      unsent: (front: RoomFront) => world.result(front.outbox.unsent()),
      async arrived(): Promise<unknown[]> {
        await world.wait(1_000);
        const notes = await world.result(world.servers[0]!.server!.room('firm').read('notes'));
        return notes.map(({ value }) => value);
      },
    };
  }

  it('shows them as refused after a rollback, for good, and can resend and discard them', async () => {
    const { world, present, lead, known, borrower, old, refused, write, unsent, arrived } =
      await start();
    const first = await write(borrower, 'a');
    await write(borrower, 'b');
    await write(known, 'c');
    expect(await unsent(borrower)).toEqual({ pending: 3, refused: 0 });
    await lead(earlier);
    await write(old, 'd');
    expect(await arrived()).toEqual(['c', 'd']);
    expect(refused).toMatchObject([...'ab'].map((value) => ({ errorName: 'OtherApp', value })));
    expect(await world.result(first.settled())).toMatchObject({ errorName: 'OtherApp' });
    await world.result(refused[0]!.resend());
    await lead(present, BORROWER);
    await write(borrower, 'e');
    expect(await arrived()).toEqual([...'cdae']);
    expect(await unsent(borrower)).toEqual({ pending: 0, refused: 1 });
    await world.result(refused[1]!.discard());
    expect(await unsent(old)).toEqual({ pending: 0, refused: 0 });
  });

  it('ends before it reads one that is made while it is online', async () => {
    const { present, lead, borrower, old, refused, write, unsent, arrived } = await start();
    let isFenced = false;
    await lead(earlier, KNOWN, () => (isFenced = true));
    await write(borrower, 'a');
    await write(old, 'b');
    expect([await arrived(), isFenced]).toEqual([[], true]);
    await lead(present, BORROWER);
    expect([await arrived(), refused]).toEqual([['a', 'b'], []]);
    expect(await unsent(old)).toEqual({ pending: 0, refused: 0 });
  });

  it('sends them once their address is confirmed, and not before that is stored', async () => {
    const { world, page, present, lead, borrower, refused, write, arrived } = await start();
    await write(borrower, 'a');
    page.setOffline(true);
    await lead(present, BORROWER);
    page.storageError = new Error('the disk is full');
    page.setOffline(false);
    expect(await arrived()).toEqual([]);
    expect(borrower.getSnapshot().storageProblem).toContain('the disk is full');
    // The answer to the write is lost.
    page.storageError = undefined;
    await world.until(() => page.sent.some(({ type }) => type === 'write'));
    await lead(earlier);
    expect([await arrived(), refused]).toEqual([['a'], []]);
  });

  it.each([
    ['bus?v=1', []],
    ['bus?token=1', ['a']],
    ['bus', ['a']],
  ])(
    'of a storage that has never had a server and was opened at %s sends %j',
    async (first, sent) => {
      const { lead, known, refused, write, arrived } = await start(false, first);
      await write(known, 'a');
      await lead(earlier);
      expect([await arrived(), refused.length]).toEqual([sent, 1 - sent.length]);
    },
  );

  it('sends no write of a first address that a borrower has replaced', async () => {
    const { world, page, present, lead, known, refused, write, arrived } = await start(
      false,
      'bus',
    );
    await write(known, 'a');
    page.client = present;
    const silence = (): Promise<never> => new Promise(() => {});
    await page.lead({ address: BORROWER, dialAt: silence });
    await world.wait(1_000);
    await lead(earlier, BORROWER);
    expect([await arrived(), refused]).toMatchObject([[], [{ errorName: 'OtherApp' }]]);
  });

  it.each([
    ['sends', 'nothing', '', false, ['a'], []],
    ['refuses', 'a later write', '', true, ['b'], ['a']],
    ['sends as a draft', 'a later write', '-drafts', true, ['b', 'a'], []],
  ])('%s what a killed page has left before %s', async (_, __, suffix, writes, sent, late) => {
    const { world, page, present, lead, known, old, refused, write, unsent, arrived } =
      await start();
    page.client = present;
    const notes: Parameters<RoomFront['outbox']['adopt']>[0][] = [];
    const killed = page.front({
      keepUnstored: (note) =>
        void notes.push({ ...note, front: note.front + suffix, address: KNOWN }),
      storage: { transact: () => new Promise(() => {}) },
    });
    void killed.room('firm').publish('notes', { value: 'a' });
    await lead(earlier);
    if (writes) await write(old, 'b');
    await arrived();
    await world.result(known.outbox.adopt(notes[0]!));
    // The earlier session is still running.
    expect(await arrived()).toEqual(sent);
    await lead(earlier);
    await lead(present);
    expect(await arrived()).toEqual(sent);
    expect(refused).toMatchObject(late.map((value) => ({ errorName: 'Superseded', value })));
    expect(await unsent(known)).toEqual({ pending: 0, refused: late.length });
  });

  it('is not overtaken by what an ended page has left before it', async () => {
    const { world, page, present, lead, borrower, write, unsent, arrived } = await start();
    page.client = present;
    const notes: Parameters<RoomFront['outbox']['adopt']>[0][] = [];
    const ending = page.front({
      madeAt: () => madeAtOf(BORROWER),
      keepUnstored: (note) => void notes.push(note),
      storage: { transact: () => new Promise(() => {}) },
    });
    void ending.room('firm').publish('notes', { value: 'a' });
    await lead(earlier);
    await write(page.front(), 'b');
    expect(await arrived()).toEqual(['b']);
    await world.result(borrower.outbox.adopt(notes[0]!));
    await lead(present, BORROWER);
    expect([await arrived(), await unsent(borrower)]).toEqual([['b'], { pending: 0, refused: 1 }]);
  });
});
