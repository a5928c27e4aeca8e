/** Tests which deployment may erase files after `odradek restore`, and after a copy of the data folder. */
import { cp, rm } from 'node:fs/promises';
import { objectsIn } from '@odradek/storage/blobs/folder';
import { DATA_FOLDER } from '@odradek/storage/node-backup';
import { expect, it, onTestFinished } from 'vitest';
import { SOON, brokerWith, gatewayWith, keysOf, newPlace, odradek } from './servers.ts';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { ROOM } from './visitor.ts';

/** Production stops before its backup, so only the restore can tell the two logs apart. */
async function restoredCopy(store: 'shared' | 'default') {
  const at = await newPlace();
  const config: Record<string, string> =
    store === 'shared' ? { 'odradek.files.store': at('store') } : {};
  const start = (name: string) => brokerWith({ dataDir: at(name), config });
  const production = await start('production');
  const photo = await production.add();
  const folder = at(store === 'shared' ? 'store' : 'production/~files');
  await expect.poll(() => keysOf(objectsIn(folder, '_claims/')), SOON).toHaveLength(1);
  await production.stop();
  await odradek(['backup', at('backup'), '-d', at('production')]);
  expect((await odradek(['restore', at('backup'), '-d', at('copy')])).said).toMatch(/^exit 0/);
  return { at, start, photo };
}

it('a copy that starts while production is down leaves its files and its claim alone', async () => {
  const { start, photo } = await restoredCopy('shared');
  const copy = await start('copy');
  await expect.poll(copy.log, SOON).toContain('this deployment removes no files');
  expect(await copy.room(ROOM).delete()).toEqual({ isErased: false });
  expect(await copy.download(photo)).toBe(404);
  const production = await start('production');
  expect(await production.download(photo)).toBe('same');
  expect(await production.room(ROOM).delete()).toEqual({ isErased: true });
});

it('a gateway learns from its broker that the log was restored', async () => {
  const { at, start, photo } = await restoredCopy('shared');
  const broker = await startBroker({ dataDir: at('copy') });
  onTestFinished(broker.stop);
  const gateway = await gatewayWith(broker.brokers, { 'odradek.files.store': at('store') });
  expect(await gateway.room(ROOM).delete()).toEqual({ isErased: false });
  expect(await (await start('production')).download(photo)).toBe('same');
});

it('a snapshot of a running broker erases nothing, although it asks before the original renews', async () => {
  const at = await newPlace();
  const config = { 'odradek.files.store': at('store') };
  const production = await brokerWith({ dataDir: at('production'), config });
  const photo = await production.add();
  await expect.poll(() => keysOf(objectsIn(at('store'), '_claims/')), SOON).toHaveLength(1);
  await odradek(['backup', at('backup'), '-d', at('production')]);
  // Unlike a restore, this leaves no note in the folder.
  await cp(at(`backup/${DATA_FOLDER}`), at('copy'), { recursive: true });
  const copy = await brokerWith({ dataDir: at('copy'), config });
  const erasing = copy.room(ROOM).delete();
  await expect.poll(() => copy.download(photo), SOON).toBe(404);
  await production.stop();
  expect(await erasing).toEqual({ isErased: false });
  const restarted = await brokerWith({ dataDir: at('production'), config });
  expect(await restarted.download(photo)).toBe('same');
  expect(await restarted.room(ROOM).delete()).toEqual({ isErased: true });
});

it('a restored deployment finishes its erasures when the earlier claim is deleted', async () => {
  const { at, start } = await restoredCopy('shared');
  const claims = await keysOf(objectsIn(at('store'), '_claims/'));
  const copy = await start('copy');
  expect(await copy.room(ROOM).delete()).toEqual({ isErased: false });
  await copy.stop();
  for (const key of claims) await rm(at(`store/${key}`));
  await start('copy');
  const keys = async () => (await keysOf(objectsIn(at('store'), ''))).join();
  await expect.poll(keys, SOON).not.toContain('/part-');
});

it('a restore with the default folder needs no further step', async () => {
  const { start } = await restoredCopy('default');
  expect(await (await start('copy')).room(ROOM).delete()).toEqual({ isErased: true });
});
