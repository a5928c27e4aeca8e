/** Tests in virtual time, on two servers, all that waits for the bytes of a file. */
import { crc32cJs } from '@odradek/protocol';
import { defineApp, topic, type FileRef } from '@odradek/rooms';
import type { App } from '@odradek/rooms/app';
import { createFileContents } from '@odradek/rooms/file-contents';
import { describe, expect, it } from 'vitest';
import { startBoard } from '../../../packages/simulator/src/testing/test-board.ts';
import { bodyOf, fileKeyOf, noise, referenceTo } from './samples.ts';

const bytes = noise(100);
const posts = topic<string, { files: FileRef[] }>('posts', { keep: 'latest', files: ['files[]'] });
const placeOf = (file: FileRef) => ({ room: 'a', key: fileKeyOf(file) });

async function start(sharesPartitions = false, unusedFileMs = 86_400_000) {
  const handled: string[] = [];
  const appOf = (name: string, formerly?: string): App =>
    defineApp({
      topics: { posts },
      authenticate: () => undefined,
      rooms: { ':name': { read: () => true } },
      limits: { unusedFileMs, user: { requestsPerSecond: 10 } },
      handlers: {
        [name]: {
          topic: 'posts',
          attempts: 2,
          ...(formerly && { formerly }),
          async handle({ key, value }, { room }) {
            for (const file of value?.files ?? []) await (await room('a').readFile(file)).bytes();
            handled.push(value ? key! : `-${key}`);
            if (key === 'broken') throw new Error('no image');
          },
        },
      },
    });
  const world = await startBoard(appOf('thumbnails'), { servers: 2, sharesPartitions });
  const server = (at = 0) => world.servers[at]!.server!;
  const visit = (id: string, at = 0) =>
    world.result(server(at).files!.visit(async () => ({ user: { id } })));
  return {
    ...{ world, server, visit, handled, appOf },
    write: (key: string, files: FileRef[] | null) =>
      world.result(
        server()
          .room('a')
          .publish(posts, { key, value: files && { files } }),
      ),
    upload: async (file: FileRef, at = 0) =>
      world.result((await visit('ann', at)).append(placeOf(file), 0, bodyOf(bytes))),
    deferred: () =>
      server()
        .metrics()
        .find(({ name }) => name.endsWith('deferred_writes'))!.samples[0],
    failures: () => world.result(server().failures('thumbnails').list()),
  };
}

describe.each([false, true])('a handler, with peers: %s', (hasPeers) => {
  it('lets its room go on, and is called again when all files have arrived', async () => {
    const { world, write, upload, handled, deferred, failures } = await start(hasPeers);
    const files = [referenceTo(bytes), referenceTo(bytes)];
    await write('photos', files);
    await write('text', []);
    await world.wait(130_000);
    await upload(files[0]!, 0);
    await world.wait(1000);
    expect(handled).toEqual(['text']);
    expect(deferred()).toMatchObject({ value: 1 });
    await upload(files[1]!, 1);
    await world.wait(1000);
    expect(handled).toEqual(['text', 'photos']);
    expect(deferred()).toMatchObject({ value: 0 });
    expect(await failures()).toEqual([]);
  });

  it('forgets a removed row, and gives up one on which it fails', async () => {
    const { world, write, upload, handled, deferred, failures } = await start(hasPeers);
    const file = referenceTo(bytes);
    await write('removed', [referenceTo(bytes)]);
    await write('broken', [file]);
    await world.wait(5000);
    await write('removed', null);
    await upload(file);
    await world.wait(70_000);
    expect(handled.toSorted()).toEqual(['-removed', 'broken', 'broken']);
    expect(deferred()).toMatchObject({ value: 0 });
    expect(await failures()).toMatchObject([{ error: 'no image' }]);
  });

  it('finds a file whose arrival a crash has hidden, also under a new name', async () => {
    const { world, write, handled, appOf } = await start(hasPeers);
    const file = referenceTo(bytes);
    await write('photo', [file]);
    await world.wait(5000);
    for (const node of world.servers) node.kill();
    await createFileContents({ blobs: world.blobs, appName: 'app', crc32c: crc32cJs }).append(
      'a',
      file,
      0,
      bodyOf(bytes),
    );
    world.servers[0]!.app = appOf('previews', 'thumbnails');
    world.servers[0]!.start();
    await world.until(() => handled.length > 0);
    expect(handled).toEqual(['photo']);
  });
});

it('turns the deferred write of a lost file into a failure', async () => {
  const { world, write, deferred, failures } = await start(false, 80_000);
  await write('photo', [referenceTo(bytes)]);
  await world.wait(5000);
  expect(deferred()).toMatchObject({ value: 1 });
  await world.wait(130_000);
  expect(deferred()).toMatchObject({ value: 0 });
  expect(await failures()).toMatchObject([{ error: expect.stringContaining('in time') }]);
});

it('tells of an upload at once on its server, and within a second on another', async () => {
  const { world, server, visit, write, upload } = await start();
  const file = referenceTo(bytes);
  await write('photo', [file]);
  const heard: string[] = [];
  for (const at of [0, 1]) {
    const request = { files: [{ ...placeOf(file), status: 'pending' as const }], waitMs: 20_000 };
    void (await visit('bob', at)).status(request).then(([status]) => heard.push(`${at} ${status}`));
    void server(at)
      .room('a')
      .readFile(file, { waitMs: 20_000 })
      .then(() => heard.push(`${at} read`));
  }
  await world.wait(2300);
  expect(heard).toEqual([]);
  await upload(file);
  await world.wait(200);
  expect(heard.toSorted()).toEqual(['0 read', '0 ready']);
  await world.wait(1000);
  expect(heard.toSorted()).toEqual(['0 read', '0 ready', '1 read', '1 ready']);
});

it("limits a user's uploads, and ends the silent ones without losing their bytes", async () => {
  const { world, visit, write, upload } = await start();
  const [last, ...silent] = Array.from({ length: 5 }, () => referenceTo(bytes));
  await write('photos', [last!, ...silent]);
  const errors: string[] = [];
  for (const file of silent)
    (await visit('ann'))
      .append(placeOf(file), 0, bodyOf(bytes.subarray(0, 10), 'silence'))
      .catch(({ message }: Error) => errors.push(message));
  await world.wait(1000);
  await expect(upload(last!)).rejects.toThrow('too many uploads');
  await world.wait(30_000);
  expect(errors).toEqual(Array(4).fill('no bytes have arrived for 30000 ms'));
  expect(await world.result((await visit('ann', 1)).uploadOf(placeOf(silent[0]!)))).toEqual({
    size: 100,
    offset: 10,
  });
  expect(await upload(last!)).toEqual({ size: 100, offset: 100 });
});

it("ends a download whose row is removed, and counts each file against the user's rate", async () => {
  const { world, visit, write, upload } = await start();
  const file = referenceTo(bytes);
  await write('photo', [file]);
  await upload(file);
  const bob = await visit('bob');
  const chunks = await world.result(bob.open(placeOf(file)).then(({ read }) => read()));
  await write('photo', null);
  await world.wait(2100);
  await expect(world.result(chunks[Symbol.asyncIterator]().next())).rejects.toMatchObject({
    problem: 'Missing',
  });
  await world.result(bob.status({ files: Array(200).fill(placeOf(file)) }));
  await expect(visit('bob')).rejects.toMatchObject({ problem: 'RateLimited' });
});
