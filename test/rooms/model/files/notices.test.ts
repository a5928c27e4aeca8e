/** Checks which connected devices are prompted to review their files after an erasure. None of them has a room open. */
import { fileKeyOf } from '@odradek/rooms/files/identity';
import type { FileRef } from '@odradek/rooms/strict';
import { describe, expect, it, vi } from 'vitest';
import type { FrontRoom } from '../../../../packages/rooms/src/client/front/room.ts';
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
  const getsTag = (user: string, ref: FileRef) =>
    run(
      new Requests(world, user, 0).visit(async (visit) => {
        await visit.status({ files: [{ room: ROOM, key: fileKeyOf(ref) }] });
        return visit.roomTags() !== undefined;
      }),
    );
  expect(await getsTag('ann', file.ref)).toBe(true);
  expect(await getsTag('cy', orphan)).toBe(true);
  expect(await getsTag('bob', file.ref)).toBe(false);
  expect(await getsTag('stranger', newFile('stranger'))).toBe(false);
});

it('sends no subscription to a server of an earlier version', async () => {
  const { file, deviceWith } = await start();
  const { page } = await deviceWith('bob', file, ['takesCopies']);
  expect(page.sent.map(({ type }) => type)).not.toContain('copies');
});
