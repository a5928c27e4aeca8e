/** Checks which connected devices are prompted to review their files after an erasure. None of them has a room open. */
import { fileKeyOf } from '@odradek/rooms/files/identity';
import type { FileRef } from '@odradek/rooms/strict';
import { describe, expect, it, vi } from 'vitest';
import type { FrontRoom } from '../../../../packages/rooms/src/client/front/room.ts';
import { ROOM_TAGS_MAX } from '../../../../packages/rooms/src/wire/messages.ts';
import {
  ROOM,
  appOf,
  startAttachments,
} from '../../../../packages/simulator/src/testing/attachment-world.ts';
import { resumable } from '../../../../packages/simulator/src/testing/resumable.ts';
import { Device } from './device.ts';
import type { File } from './model.ts';
import { Requests } from './requests.ts';

const SOON_MS = 3000;
/** A device asks about a draft of this age less than once a minute. */
const RARELY_ASKED_MS = 300_000;

async function start(options = {}) {
  const all = await startAttachments(appOf(), options);
  const { world, run, stored } = all;
  const fileIn = async (room: string, owner: string) =>
    ({ room, ref: await stored('a', owner, room), bytes: Buffer.alloc(5000) }) as unknown as File;
  async function deviceWith(
    user: string,
    file?: File,
    hiddenFields: string[] = [],
  ): Promise<Device> {
    const device = new Device(world, user, world.servers.length - 1);
    device.page.hiddenFields = hiddenFields;
    await device.page.lead();
    if (file) await run(device.read(file));
    await world.wait(SOON_MS);
    if (file) expect(device.hasCopyOf(file)).toBe(true);
    return device;
  }
  async function erase(kind = 'author'): Promise<void> {
    await run(kind === 'room' ? all.server().room(ROOM).delete() : all.server().eraseAuthor('ann'));
    await world.wait(SOON_MS);
  }
  return { ...all, fileIn, deviceWith, erase, file: await fileIn(ROOM, 'ann') };
}

describe('an erasure', () => {
  it.each([
    ['author', {}],
    ['room', { servers: 2 }],
    ['author', { servers: 2, sharesPartitions: true }],
  ])(
    'of the kind %s prompts only the devices with files of its rooms (%o)',
    async (kind, options) => {
      const { file, fileIn, deviceWith, erase } = await start(options);
      const bob = await deviceWith('bob', file);
      const others = [
        await deviceWith('cy', await fileIn('team/2', 'cy')),
        await deviceWith('dan'),
      ];
      await erase(kind);
      expect(bob.hasCopyOf(file)).toBe(false);
      for (const { page } of others) expect(page.received).not.toContain('erased');
      expect(others[1]!.page.sent.map(({ type }) => type)).not.toContain('copies');
    },
  );

  it.each([
    ['room', 'ann', { servers: 2 }],
    ['room', 'stranger', {}],
    ['author', 'ann', {}],
  ])(
    'of the kind %s reaches a draft of %s that has got a record since its device last asked (%o)',
    async (kind, user, options) => {
      const { world, run, put, deviceWith, erase } = await start(options);
      const bytes = Buffer.from('draft');
      const [owner, other] = [await deviceWith(user), await deviceWith('cy')];
      const photo = await run(owner.attach(ROOM, 'draft.png', bytes));
      await run(other.attach(ROOM, 'other.png', bytes));
      await world.wait(RARELY_ASKED_MS);
      await put('b', { photo });
      expect(owner.hasCopyOf({ bytes } as File)).toBe(true);
      await erase(kind);
      expect(owner.hasCopyOf({ bytes } as File)).toBe(false);
      expect(other.page.received).not.toContain('erased');
    },
  );

  it('reaches a device that has reconnected, and whose server has slept since', async () => {
    const { world, run, server, file, deviceWith, erase } = await start();
    const { accept, suspension } = server();
    vi.spyOn(server(), 'accept').mockImplementation((it, ...rest) =>
      accept(resumable(it), ...rest),
    );
    const bob = await deviceWith('bob', file);
    for (const isOnline of [false, true]) {
      bob.setOnline(isOnline);
      await world.wait(SOON_MS);
    }
    const pages = [...(await run(suspension.suspend()))];
    expect(pages).toHaveLength(1);
    const identify = async () => ({ user: { id: 'bob' } });
    suspension.resume(pages.map(([connection, saved]) => ({ connection, identify, saved })));
    await erase();
    expect(bob.hasCopyOf(file)).toBe(false);
  });

  it('reaches a device that was offline when it connects', async () => {
    const { world, file, deviceWith, erase } = await start();
    const bob = await deviceWith('bob', file);
    bob.setOnline(false);
    await erase();
    expect(bob.hasCopyOf(file)).toBe(true);
    bob.setOnline(true);
    await world.wait(SOON_MS);
    expect(bob.hasCopyOf(file)).toBe(false);
  });

  it('reaches a device whose subscription arrives after it', async () => {
    const { world, file, deviceWith, run, erase } = await start();
    const bob = await deviceWith('bob');
    const { wants } = (bob.front.room(ROOM) as FrontRoom).front;
    const held = vi.spyOn(wants, 'send').mockReturnValueOnce();
    await run(bob.read(file));
    await erase();
    expect(bob.hasCopyOf(file)).toBe(true);
    wants.send(held.mock.calls[0]![0]);
    await world.wait(SOON_MS);
    expect(bob.hasCopyOf(file)).toBe(false);
  });
});

it('gives the tag of a room only to those who see a file there, or have attached one', async () => {
  const { world, run, put, newFile, file } = await start();
  const orphan = newFile('cy');
  await put('a', { photo: orphan });
  await put('a', { scan: file.ref });
  const tagFor = (user: string, ref: FileRef) =>
    run(
      new Requests(world, user, 0).visit(async (visit) => {
        await visit.status({ files: [{ room: ROOM, key: fileKeyOf(ref) }] });
        return visit.roomTags()?.[0]?.tag;
      }),
    );
  const tag = await tagFor('ann', file.ref);
  expect(tag).toBeDefined();
  expect(await tagFor('cy', orphan)).toBe(tag);
  expect(await tagFor('bob', file.ref)).toBeUndefined();
  expect(await tagFor('stranger', newFile('stranger'))).not.toBe(tag);
});

it('keeps a tag that a page has named again, while the tags of its drafts push out older ones', async () => {
  const { world, file, deviceWith, erase } = await start();
  const bob = await deviceWith('bob', file);
  const { wants } = (bob.front.room(ROOM) as FrontRoom).front;
  const others = Array.from({ length: ROOM_TAGS_MAX }, (_, at) => `${at}`);
  wants.send({ type: 'copies', tags: others.slice(1) });
  wants.send(bob.page.sent.find((it) => it.type === 'copies')!);
  wants.send({ type: 'copies', tags: others.slice(0, 1) });
  await world.wait(SOON_MS);
  await erase();
  expect(bob.hasCopyOf(file)).toBe(false);
});

it('sends no subscription to a server of an earlier version', async () => {
  const { file, deviceWith } = await start();
  const { page } = await deviceWith('bob', file, ['takesCopies']);
  expect(page.sent.map(({ type }) => type)).not.toContain('copies');
});
