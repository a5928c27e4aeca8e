/** Tests what becomes of unsent files if the device's storage passes to what may be another app. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { openRooms, type RefusedWrite } from 'odradek/app';
import { attach, discardFile, uploads, type FileRef } from 'odradek/files';
import { fileStorage } from 'odradek/storage';
import { describe, expect, it } from 'vitest';
import { app } from '../../files/stores/app.ts';
import { brokerWith, newPlace } from '../../files/stores/servers.ts';
import { startLink } from '../../page/files/link.ts';

const ROOM = 'album/1';
const REFUSED = { state: 'failed', error: { errorName: 'OtherApp' } };

const tokenOf = (claims: object): string =>
  `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.secret`;

async function start() {
  const at = await newPlace();
  const broker = await brokerWith({});
  const portOf = ({ url }: typeof broker): number => Number(new URL(url!).port);
  const link = await startLink(portOf(broker));
  const errors: unknown[] = [];
  const open = (url: string) =>
    openRooms({
      ...{ name: 'app', user: 'ann', url, storage: fileStorage(at('device')) },
      onError: (error) => void errors.push(error),
    });
  return {
    ...{ broker, link, errors, open, portOf },
    [Symbol.asyncDispose]: () => link[Symbol.asyncDispose](),
    /** The server has no rooms at this path. */
    mistyped: link.url.replace('/bus', '/buss'),
    async leaveDraft(url: string): Promise<FileRef> {
      await using rooms = await open(url);
      return await attach(rooms.room(ROOM), new Blob(['draft']));
    },
    textOf: async (ref: FileRef, from = broker): Promise<string> =>
      Buffer.from(await (await from.room(ROOM).readFile(ref)).bytes()).toString(),
  };
}

it('reports a draft of another url, and uploads it only after `retry`', async () => {
  await using stage = await start();
  const { link, errors, open, mistyped, leaveDraft, textOf } = stage;
  const photo = await leaveDraft(mistyped);
  await using rooms = await open(link.url);
  await rooms.room(ROOM).publish('photos', { key: 'a', value: { photo } });
  const list = uploads(rooms);
  list.subscribe(() => {});
  await list.flush();
  await expect(textOf(photo)).rejects.toMatchObject({ problem: 'Pending' });
  expect([list.getSnapshot(), errors]).toMatchObject([[REFUSED], [{ errorName: 'OtherApp' }]]);
  await list.getSnapshot()[0]!.retry();
  await list.flush();
  expect(await textOf(photo)).toBe('draft');
});

it('keeps such a draft across starts, counts it as refused, and takes new ones', async () => {
  await using stage = await start();
  const { link, open, mistyped, leaveDraft } = stage;
  const old = await leaveDraft(mistyped);
  await leaveDraft(link.url);
  await using rooms = await open(link.url);
  const list = uploads(rooms);
  list.subscribe(() => {});
  await list.flush();
  expect(list.getSnapshot()).toMatchObject([REFUSED, { state: 'draft' }]);
  await expect(rooms.signOut()).rejects.toMatchObject({ pending: 1, refused: 1 });
  expect(await discardFile(rooms.room(ROOM), old)).toBe(true);
});

it('leaves the storage to its url while no server answers at the other one', async () => {
  await using stage = await start();
  const { open, mistyped, leaveDraft } = stage;
  await leaveDraft(mistyped);
  await expect(open(`${mistyped}s`)).rejects.toMatchObject({ errorName: 'OtherApp' });
  await using rooms = await open(mistyped);
  const list = uploads(rooms);
  list.subscribe(() => {});
  await expect.poll(list.getSnapshot).toMatchObject([{ state: 'draft' }]);
});

it('uploads the file of a refused write when that is resent', async () => {
  await using stage = await start();
  const { link, open, mistyped, textOf } = stage;
  const first = await open(mistyped);
  const photo = await attach(first.room(ROOM), new Blob(['of a write']));
  await first.room(ROOM).publish('photos', { key: 'a', value: { photo } });
  await first.close();
  await using rooms = await open(link.url);
  const refused = await new Promise<RefusedWrite>((resolve) => rooms.onRefused(resolve));
  await refused.resend();
  await uploads(rooms).flush();
  expect(await textOf(photo)).toBe('of a write');
});

it.each([
  ['query', '?shop=a', '?shop=b'],
  ['claim', `?token=${tokenOf({ aud: 'a' })}`, `?token=${tokenOf({ aud: 'b' })}`],
])('reports a draft that was made with another %s', async (_, former, present) => {
  await using stage = await start();
  const { broker, link, open, portOf, leaveDraft } = stage;
  const stopped = await brokerWith({});
  link.serverPort = portOf(stopped);
  await stopped.stop();
  await leaveDraft(link.url + former);
  link.serverPort = portOf(broker);
  await using rooms = await open(link.url + present);
  const list = uploads(rooms);
  list.subscribe(() => {});
  await list.flush();
  expect(list.getSnapshot()).toMatchObject([REFUSED]);
});

it('reports a draft if an older app answers at its url', async () => {
  await using stage = await start();
  const { broker, link, open, portOf } = stage;
  link.serverPort = portOf(await brokerWith({ app: { ...app, environment: 'staging' } }));
  await using rooms = await open(link.url);
  const list = uploads(rooms);
  list.subscribe(() => {});
  await expect.poll(rooms.getSnapshot).toMatchObject({ connection: 'online' });
  await attach(rooms.room(ROOM), new Blob(['draft']));
  link.serverPort = portOf(broker);
  link.cut();
  await expect.poll(list.getSnapshot, { timeout: 20_000 }).toMatchObject([REFUSED]);
});

describe('a draft that was attached offline at a borrowed url', () => {
  /** `?shop=b` leads to another app than all other queries. The storage is that of `?shop=a`. */
  async function startWithShops() {
    const at = await newPlace();
    const own = await brokerWith({});
    const other = await brokerWith({ app: { ...app, environment: 'staging' } });
    let isOnline = true;
    const asked: string[] = [];
    const portOf = (path: string): number =>
      Number(new URL((path.includes('shop=b') ? other : own).url!).port);
    const sockets = new Set<Socket>();
    const proxy = createServer((socket) => {
      sockets.add(socket.on('error', () => {}));
      socket.once('data', (first) => {
        if (!isOnline) return void socket.destroy();
        const [line] = first.toString('latin1').split('\r\n', 1) as [string];
        asked.push(line);
        const target = connect(portOf(line), '127.0.0.1').on('error', () => socket.destroy());
        sockets.add(target);
        target.write(first);
        socket.pipe(target).pipe(socket);
      });
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const url = `ws://127.0.0.1:${(proxy.address() as AddressInfo).port}/bus`;
    const errors: unknown[] = [];
    const open = (query: string) =>
      openRooms({
        ...{ name: 'app', user: 'ann', url: url + query, storage: fileStorage(at('device')) },
        onError: (error) => void errors.push(error),
      });
    const first = await open('?shop=a');
    await expect.poll(first.getSnapshot).toMatchObject({ connection: 'online' });
    await first.close();
    return {
      ...{ errors, asked, open },
      async leaveDraft(query: string, isWritten = false): Promise<FileRef> {
        isOnline = false;
        await using rooms = await open(query);
        const photo = await attach(rooms.room(ROOM), new Blob(['draft']));
        if (isWritten) await rooms.room(ROOM).publish('photos', { key: 'a', value: { photo } });
        await rooms.close();
        isOnline = true;
        return photo;
      },
      textOf: async (ref: FileRef): Promise<string> =>
        Buffer.from(await (await own.room(ROOM).readFile(ref)).bytes()).toString(),
      async [Symbol.asyncDispose]() {
        for (const socket of sockets) socket.destroy();
        await once(proxy.close(), 'close');
      },
    };
  }

  it('is reported if that leads to another app, and is uploaded only after `retry`', async () => {
    await using stage = await startWithShops();
    const { errors, open, leaveDraft, textOf } = stage;
    const photo = await leaveDraft('?shop=b');
    await using rooms = await open('?shop=a');
    await rooms.room(ROOM).publish('photos', { key: 'a', value: { photo } });
    const list = uploads(rooms);
    list.subscribe(() => {});
    await list.flush();
    expect([list.getSnapshot(), errors]).toMatchObject([[REFUSED], [{ errorName: 'OtherApp' }]]);
    await expect(textOf(photo)).rejects.toMatchObject({ problem: 'Pending' });
    await list.getSnapshot()[0]!.retry();
    await list.flush();
    expect(await textOf(photo)).toBe('draft');
  });

  it('stays a draft if that leads to the same app, which is asked once', async () => {
    await using stage = await startWithShops();
    const { errors, asked, open, leaveDraft } = stage;
    await leaveDraft('?shop=c');
    await leaveDraft('?shop=c');
    for (let starts = 0; starts < 2; starts++) {
      await using rooms = await open('?shop=a');
      const list = uploads(rooms);
      list.subscribe(() => {});
      await list.flush();
      expect([list.getSnapshot(), errors]).toMatchObject([
        [{ state: 'draft' }, { state: 'draft' }],
        [],
      ]);
    }
    expect(asked.filter((line) => line.includes('shop=c'))).toHaveLength(1);
  });

  it('is uploaded when its refused write is resent', async () => {
    await using stage = await startWithShops();
    const { open, leaveDraft, textOf } = stage;
    const photo = await leaveDraft('?shop=b', true);
    await using rooms = await open('?shop=a');
    const refused = await new Promise<RefusedWrite>((resolve) => rooms.onRefused(resolve));
    await refused.resend();
    await uploads(rooms).flush();
    expect(await textOf(photo)).toBe('draft');
  });
});
