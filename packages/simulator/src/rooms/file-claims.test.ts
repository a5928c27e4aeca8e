/** Tests how a server that starts finds out whether its log is a copy, while the original may be running with the same bucket. */
import { Admin } from '@odradek/client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ROOM, UNUSED_MS, appOf, events, startAttachments } from '../testing/attachment-world.ts';
import { backUp } from '../testing/backups.ts';

const app = appOf({ unusedFileMs: 1000 * UNUSED_MS });
const PEERS = { servers: 3, sharesPartitions: true };

async function start(options = {}) {
  const all = await startAttachments(app, { sharesBlobs: true, ...options });
  const { world, run, server } = all;
  const photo = all.newFile('ann');
  const event = await run(server().room(ROOM).publish(events, { value: { photo }, author: 'ann' }));
  await run(all.upload('ann', photo));
  await world.wait(10_000);
  const erasures = {
    room: () => server().room(ROOM).delete(),
    event: () => server().room(ROOM).erase(events, event),
    author: () => server().eraseAuthor('ann'),
  };
  return {
    ...{ ...all, photo },
    /** The result, and how long it took in virtual time. */
    async erase(kind: keyof typeof erasures = 'room') {
      const { scheduler } = world;
      const startMs = scheduler.nowMs;
      const { isErased } = await world.result(erasures[kind]());
      return { isErased, hasWaited: scheduler.nowMs - startMs > 10_000 };
    },
    /** Does to the bucket what a running original does once a minute. */
    async renewAsOriginal() {
      const [key, { bytes }] = [...world.blobs.objects].find(([it]) => it.endsWith('-first'))!;
      await world.blobs.put(key, [Buffer.from(String(Number(Buffer.from(bytes)) + 1))]);
    },
  };
}

describe.each(['room', 'event', 'author'] as const)('an erasure of the kind %s', (kind) => {
  it.each([{}, PEERS])('takes no bytes in a snapshot of a running original: %o', async (layout) => {
    const { world, photo, erase, hasBytes, renewAsOriginal } = await start(layout);
    const runSnapshot = await backUp(world, { isLogOnly: true });
    await runSnapshot();
    world.scheduler.after(59_000, undefined, 'renewal', () => void renewAsOriginal());
    expect(await erase(kind)).toEqual({ isErased: false, hasWaited: true });
    await world.wait(200_000);
    expect(hasBytes(photo)).toBe(true);
  });

  it.each([{}, PEERS])(
    'waits and then succeeds after a crash of all servers: %o',
    async (layout) => {
      const { world, photo, erase, hasBytes } = await start(layout);
      await backUp(world, { isLogOnly: true });
      expect(await erase(kind)).toEqual({ isErased: true, hasWaited: true });
      expect(hasBytes(photo)).toBe(false);
    },
  );
});

describe('an erasure does not wait', () => {
  it('after an orderly stop', async () => {
    const { restart, erase } = await start();
    for (let round = 0; round < 3; round++) await restart(app);
    expect(await erase()).toEqual({ isErased: true, hasWaited: false });
  });

  it('after a crash, if another server of the log is running', async () => {
    const { restart, erase } = await start({ servers: 2 });
    await restart(app, 'kill');
    expect(await erase()).toEqual({ isErased: true, hasWaited: false });
  });

  it('after a crash, if the files are in the data folder', async () => {
    const { restart, erase } = await start({ sharesBlobs: false });
    await restart(app, 'kill');
    expect(await erase()).toEqual({ isErased: true, hasWaited: false });
  });
});

it('a server that keeps running takes over the claim that another one releases', async () => {
  const { world, run, erase } = await start({ servers: 2 });
  await run(world.servers[1]!.stop());
  await world.wait(500);
  await backUp(world, { isLogOnly: true });
  expect(await erase()).toEqual({ isErased: true, hasWaited: true });
});

it('a copy of a stopped log takes no bytes once the original has started again', async () => {
  const { world, run, photo, erase, hasBytes } = await start();
  await run(world.servers[0]!.stop());
  const runSnapshot = await backUp(world, { isLogOnly: true });
  await world.wait(500);
  await runSnapshot();
  expect(await erase()).toEqual({ isErased: false, hasWaited: false });
  expect(hasBytes(photo)).toBe(true);
});

it('a snapshot that stores a file and stops leaves the claim to the original', async () => {
  const { world, run, stored } = await start();
  const runSnapshot = await backUp(world, { isLogOnly: true });
  await runSnapshot();
  const put = vi.spyOn(world.blobs, 'put');
  await stored('a');
  await world.wait(30_000);
  await run(world.servers[0]!.stop());
  expect(put.mock.calls.filter(([key]) => key.startsWith('_claims/'))).toEqual([]);
});

it('an erasure rejects during probation while the bucket is down, and is finished later', async () => {
  const { world, photo, erase, hasBytes, restart } = await start();
  await restart(app, 'kill');
  const get = world.blobs.get.bind(world.blobs);
  const outage = vi
    .spyOn(world.blobs, 'get')
    .mockImplementation((key, range) =>
      key.startsWith('_claims/') ? Promise.reject(new Error('down')) : get(key, range),
    );
  await expect(erase()).rejects.toThrow('down');
  outage.mockRestore();
  await world.wait(60_000);
  expect(hasBytes(photo)).toBe(true);
  await world.wait(200_000);
  expect(hasBytes(photo)).toBe(false);
});

it.each([
  ['before the first claim', -3_600_000, true],
  ['after it', 0, false],
])('a broker that tells late of a restore %s', async (_, agoMs, isErased) => {
  const { world, erase } = await start();
  const { modifiedMs } = [...world.blobs.objects].find(([key]) => key.endsWith('-first'))![1];
  const restore = { name: 'odradek.restored.ms', value: String(modifiedMs + agoMs + 1) };
  const { describeConfig } = Admin.prototype;
  const spy = vi.spyOn(Admin.prototype, 'describeConfig').mockImplementation(function (
    this: Admin,
    resource,
    keys,
  ) {
    if (keys?.includes(restore.name)) return Promise.resolve([restore] as never);
    return describeConfig.call(this, resource, keys);
  });
  onTestFinished(() => spy.mockRestore());
  expect(await erase()).toMatchObject({ isErased });
});

it('a server stops although the bucket hangs', async () => {
  const { world, run } = await start();
  vi.spyOn(world.blobs, 'put').mockReturnValue(new Promise(() => {}));
  await run(world.servers[0]!.stop());
  expect(world.servers[0]!.server).toBeUndefined();
});

it('an idle server with files in its data folder leaves them and its log alone', async () => {
  const { world } = await start({ sharesBlobs: false });
  const spies = (['put', 'get', 'list'] as const).map((name) => vi.spyOn(world.blobs, name));
  await world.wait(600_000);
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0]);
});
