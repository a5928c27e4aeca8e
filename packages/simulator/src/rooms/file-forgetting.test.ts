/** Tests what becomes of files once the log and the index of references no longer know them. */
import { Admin } from '@odradek/client';
import { describe, expect, it, vi } from 'vitest';
import {
  ROOM,
  UNUSED_MS,
  appOf,
  cards,
  events,
  startAttachments,
} from '../testing/attachment-world.ts';
import { startClient } from '../workload/client-host.ts';

describe.each(['room', 'event', 'author'] as const)('an erasure of the kind %s', (kind) => {
  async function start() {
    const all = await startAttachments();
    const { world, run, server, newFile, restart, put, status, upload, hasBytes } = all;
    const photo = newFile('ann');
    const room = server().room(ROOM);
    const event = await run(room.publish(events, { value: { photo }, author: 'ann' }));
    const erasures = {
      room: () => room.delete(),
      event: () => room.erase(events, event),
      author: () => server().eraseAuthor('ann'),
    };
    return {
      ...all,
      photo,
      erase: (): Promise<unknown> => run<unknown>(erasures[kind]()),
      async rebuild(): Promise<void> {
        world.servers[0]!.store.lose();
        await restart(appOf(), 'kill');
        await world.wait(5000);
      },
      /** A device uploads its copy by itself when the server awaits the file. */
      async expectNoReturn(): Promise<void> {
        await put('quote', { photo }, 'bob');
        expect(await status('ann', photo)).toBe('gone');
        await expect(run(upload('ann', photo))).rejects.toThrow('erased');
        expect(hasBytes(photo)).toBe(false);
      },
    };
  }

  it('is told to the owner, and to others only if they see a record with the file', async () => {
    const { run, upload, photo, erase, put, status } = await start();
    await run(upload('ann', photo));
    expect(await status('bob', photo)).toBe('ready');
    await erase();
    expect([await status('ann', photo), await status('bob', photo)]).toEqual(['gone', 'unknown']);
    await put('quote', { photo }, 'bob');
    expect(await status('bob', photo)).toBe('gone');
  });

  it('outlasts the collector and the index', async () => {
    const { world, run, upload, photo, erase, rebuild, status, expectNoReturn } = await start();
    await run(upload('ann', photo));
    await erase();
    await world.wait(2 * UNUSED_MS);
    await rebuild();
    expect(await status('ann', photo)).toBe('gone');
    await expectNoReturn();
  });

  it('takes a file without bytes if a server with a new index finishes it', async () => {
    const { world, erase, rebuild, expectNoReturn } = await start();
    const outage = vi.spyOn(world.blobs, 'put').mockRejectedValue(new Error('the store is down'));
    await expect(erase()).rejects.toThrow('down');
    await world.wait(5000);
    outage.mockRestore();
    await rebuild();
    await expectNoReturn();
  });
});

it('keeps the mark of an erasure that comes while a sweep removes the file', async () => {
  const { world, run, server, stored, put, status } = await startAttachments();
  const photo = await stored('a');
  await put('a', null);
  const isRetired = (): boolean =>
    [...world.blobs.objects.keys()].some((key) => key.includes('/retired-'));
  await world.until(isRetired, 2 * UNUSED_MS);
  await world.wait(1000);
  const list = world.blobs.list.bind(world.blobs);
  let resume: (() => void) | undefined;
  vi.spyOn(world.blobs, 'list').mockImplementation(async function* (prefix) {
    if (!resume && prefix.includes(photo.id))
      await new Promise<void>((resolve) => (resume = resolve));
    yield* list(prefix);
  });
  await world.until(() => resume !== undefined, UNUSED_MS);
  await run(server().eraseAuthor('ann'));
  resume!();
  await world.wait(UNUSED_MS);
  expect(await status('ann', photo)).toBe('gone');
});

it('frees at most one quota by a rebuild, and collects the forgotten file on time', async () => {
  const app = appOf({ user: { storedFileBytes: 6000 } });
  const { world, run, open, verdict, stored, put, newFile, restart, hasBytes } =
    await startAttachments(app, { settings: { 'log.cleaner.backoff.ms': '500' } });
  const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
  const lags = { 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '500' };
  await run(admin.alterConfig({ topic: 'cards' }, lags));
  const write = async (user: string, photo: unknown): Promise<string> =>
    verdict((await open(user)).publish(cards, { key: 'b', value: { photo } }));
  const forgotten = await stored('a');
  for (const other of [1, 2, 3]) {
    await put('a', { other });
    await world.wait(2000);
  }
  expect(await write('ann', newFile('ann'))).toMatch(/^QuotaExceeded/);
  world.servers[0]!.store.lose();
  await restart(app, 'kill');
  expect(await write('bob', forgotten)).toMatch(/^NotAllowed/);
  expect(await write('ann', newFile('ann'))).toBe('sent');
  expect(await write('ann', newFile('ann'))).toMatch(/^QuotaExceeded/);
  expect(await write('ann', forgotten)).toMatch(/^QuotaExceeded/);
  expect(hasBytes(forgotten)).toBe(true);
  await world.wait(1.5 * UNUSED_MS);
  expect(hasBytes(forgotten)).toBe(false);
});
