import { openRooms } from 'odradek/app';
import { attach, uploads, type FileRef } from 'odradek/files';
import { defineStorage, fileStorage } from 'odradek/storage';
import { expect, it, onTestFinished } from 'vitest';
import { openClients } from '../../../packages/web/src/files/open-clients.ts';
import { brokerWith, newPlace, odradek } from '../../files/stores/servers.ts';
import { startLink } from '../../page/files/link.ts';

const ROOM = 'album/1';

it('uploads again what the restore of a backup has lost', async () => {
  const at = await newPlace();
  const lost = await brokerWith({ dataDir: at('data') });
  await using link = await startLink(Number(new URL(lost.url!).port));
  await using rooms = await openRooms({
    name: 'app',
    user: 'ann',
    url: link.url,
    storage: fileStorage(at('device')),
  });
  async function send(key: string): Promise<FileRef> {
    const photo = await attach(rooms.room(ROOM), new Blob([key.repeat(100_000)]));
    await rooms.room(ROOM).publish('photos', { key, value: { photo } });
    return photo;
  }
  // The backup has the record of the first file without its bytes, and nothing of the second.
  const [first] = await Promise.all([send('first'), link.stallAt(1)]);
  expect((await odradek(['backup', at('backup'), '-d', at('data')])).said).toMatch(/^exit 0/);
  link.cut();
  const second = await send('second');
  await uploads(rooms).flush();
  await lost.stop();

  expect((await odradek(['restore', at('backup'), '-d', at('new')])).said).toMatch(/^exit 0/);
  const restored = await brokerWith({ dataDir: at('new') });
  const textOf = async (ref: FileRef): Promise<string> =>
    Buffer.from(await (await restored.room(ROOM).readFile(ref)).bytes()).toString();
  await expect(textOf(first)).rejects.toMatchObject({ problem: 'Pending' });
  await expect(textOf(second)).rejects.toMatchObject({ name: 'FileError' });
  link.serverPort = Number(new URL(restored.url!).port);
  rooms.resume();
  for (const [key, ref] of Object.entries({ first, second }))
    await expect.poll(() => textOf(ref)).toBe(key.repeat(100_000));
});

it('lets no sign-out delete a lost file after another client has resent its write', async () => {
  const at = await newPlace();
  const lost = await brokerWith({ dataDir: at('data') });
  await using link = await startLink(Number(new URL(lost.url!).port));
  const open = () =>
    openRooms({ name: 'app', user: 'ann', url: link.url, storage: fileStorage(at('device')) });
  expect((await odradek(['backup', at('backup'), '-d', at('data')])).said).toMatch(/^exit 0/);
  const first = await open();
  const photo = await attach(first.room(ROOM), new Blob(['only copy']));
  await first.room(ROOM).publish('photos', { key: 'a', value: { photo } });
  await uploads(first).flush();
  await first.close();
  await lost.stop();
  expect((await odradek(['restore', at('backup'), '-d', at('new')])).said).toMatch(/^exit 0/);
  const restored = await brokerWith({ dataDir: at('new') });
  link.serverPort = Number(new URL(restored.url!).port);

  // These clients are those of a page that has not loaded the code for files.
  const { onOpen } = openClients;
  delete openClients.onOpen;
  try {
    await using resending = await open();
    await expect.poll(() => restored.room(ROOM).read('photos')).toHaveLength(1);
    await resending.flush();
    await expect(resending.signOut()).rejects.toMatchObject({ pending: 0, unverified: 1 });
  } finally {
    openClients.onOpen = onOpen!;
  }
  await using last = await open();
  await expect.poll(last.getSnapshot).toMatchObject({ connection: 'online' });
  await uploads(last).flush();
  expect(await last.signOut()).toEqual({ isErased: true });
  const bytes = await (await restored.room(ROOM).readFile(photo)).bytes();
  expect(Buffer.from(bytes).toString()).toBe('only copy');
});

it('lets no sign-out delete a lost file because the code for files starts during the count', async () => {
  const at = await newPlace();
  const lost = await brokerWith({ dataDir: at('data') });
  await using link = await startLink(Number(new URL(lost.url!).port));
  const folder = fileStorage(at('device'));
  let onTransaction: (() => void) | undefined;
  const storage = defineStorage({
    erase: (name) => folder.erase(name),
    async open(name) {
      const opened = await folder.open(name);
      return {
        close: () => opened.close(),
        transact(mode, work) {
          onTransaction?.();
          return opened.transact(mode, work);
        },
      };
    },
  });
  const open = () => openRooms({ name: 'app', user: 'ann', url: link.url, storage });
  expect((await odradek(['backup', at('backup'), '-d', at('data')])).said).toMatch(/^exit 0/);
  const first = await open();
  const photo = await attach(first.room(ROOM), new Blob(['only copy']));
  await first.room(ROOM).publish('photos', { key: 'a', value: { photo } });
  await uploads(first).flush();
  await first.close();
  await lost.stop();
  expect((await odradek(['restore', at('backup'), '-d', at('new')])).said).toMatch(/^exit 0/);
  const restored = await brokerWith({ dataDir: at('new') });
  link.serverPort = Number(new URL(restored.url!).port);

  const { onOpen } = openClients;
  delete openClients.onOpen;
  onTestFinished(() => void (openClients.onOpen = onOpen!));
  await using resending = await open();
  await expect.poll(() => restored.room(ROOM).read('photos')).toHaveLength(1);
  await resending.flush();
  await restored.stop();
  await expect.poll(resending.getSnapshot).toMatchObject({ connection: 'offline' });
  onTransaction = () => {
    onTransaction = undefined;
    uploads(resending).subscribe(() => {});
  };
  await expect(resending.signOut()).rejects.toMatchObject({ pending: 0, unverified: 1 });
  expect(onTransaction).toBeUndefined();
});
