import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { silentLogger } from '@odradek/ports';
import { topic } from '@odradek/client';
import { defineApp } from '@odradek/rooms/app';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import { freePort } from '../support/free-port.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

it('a broker warns of the data that a restore has put aside', async () => {
  await using folder = await temporaryFolder();
  const warn = vi.fn<(message: string) => void>();
  const options = { port: 0, dataDir: folder.path, logger: { ...silentLogger, warn } };
  const warning = expect.stringContaining('no erasure reaches');
  await (await startBroker(options)).stop();
  expect(warn).not.toHaveBeenCalledWith(warning);
  await mkdir(join(folder.path, '~replaced-a'));
  await (await startBroker(options)).stop();
  expect(warn).toHaveBeenCalledWith(warning);
});

it('erasures report the copies of logs in the data folder, until those are deleted', async () => {
  await using folder = await temporaryFolder();
  const notes = topic('notes', { keep: 'forever', partitions: 1, value: z.string() });
  const app = defineApp({
    topics: { notes },
    authenticate: () => undefined,
    rooms: { ':name': { read: () => true } },
  });
  await using broker = await startBroker({ app, port: 0, dataDir: folder.path });
  const room = broker.room('a');
  const eraseAll = async () => [
    await room.erase(notes, await room.publish(notes, { value: 'private', author: 'ann' })),
    await room.delete(),
    await broker.eraseAuthor('ann'),
  ];
  await mkdir(join(folder.path, 'notes-of-others-0.a-1-stray'));
  for (const name of ['~replaced-a', 'notes-0.a-1-stray']) {
    const path = join(folder.path, name);
    await mkdir(path);
    expect(await eraseAll()).toMatchObject([
      { isErased: false, copies: [path] },
      { isErased: false, copies: [path] },
      { isErased: false, copies: [path], remaining: [{ until: `you delete the folder ${path}` }] },
    ]);
    await rm(path, { recursive: true });
  }
  expect((await eraseAll()).map(({ isErased }) => isErased)).toEqual([true, true, true]);
});

it("a gateway's erasures report the copies of each broker, and a broker that is down", async () => {
  await using folder = await temporaryFolder();
  const notes = topic('notes', { keep: 'forever', partitions: 1, value: z.string() });
  const app = defineApp({
    topics: { notes },
    authenticate: () => undefined,
    rooms: { ':name': { read: () => true } },
  });
  const ports = [await freePort(), await freePort(), await freePort()];
  const voters = ports.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join();
  const brokers = await Promise.all(
    ports.map((port, at) =>
      startBroker({
        dataDir: join(folder.path, String(at + 1)),
        logger: silentLogger,
        config: {
          'node.id': at + 1,
          'controller.quorum.voters': voters,
          listeners: `PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:${port}`,
        },
      }),
    ),
  );
  try {
    await using gateway = await startGateway({
      app,
      brokers: brokers[0]!.brokers,
      logger: silentLogger,
    });
    const room = gateway.room('a');
    expect(await room.delete()).toEqual({ isErased: true });
    await mkdir(join(folder.path, '2', '~replaced-a'));
    await mkdir(join(folder.path, '3', 'notes-0.a-1-stray'));
    await mkdir(join(folder.path, '3', 'others-0.a-1-stray'));
    const copies = ['~replaced-a on broker 2', 'notes-0.a-1-stray on broker 3'];
    expect(await room.delete()).toEqual({ isErased: false, copies });
    expect(await gateway.eraseAuthor('ann')).toMatchObject({ isErased: false, copies });
    await rm(join(folder.path, '2', '~replaced-a'), { recursive: true });
    await brokers[2]!.stop();
    expect(await room.delete()).toMatchObject({
      isErased: false,
      remaining: [{ until: 'broker 3 answers, and you erase again' }],
    });
  } finally {
    await Promise.all(brokers.map((it) => it.stop()));
  }
});
