import { join } from 'node:path';
import { objectsIn } from '@odradek/storage/blobs/folder';
import { expect, it } from 'vitest';
import { SOON, brokerWith, keysOf, newPlace } from '../files/stores/servers.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

it.each(['90b1206b', '57413233'])(
  'erases the files that a version without files has left with %s',
  async (commit) => {
    const dataDir = (await newPlace())('data');
    await unpack(await storedData<StoredFiles>(`postponed-files-${commit}`), dataDir);
    const keys = () => keysOf(objectsIn(join(dataDir, '~files'), 'app-app/'));
    const parts = async () => (await keys()).filter((key) => key.includes('/part-'));
    expect(await parts()).toHaveLength(4);
    await brokerWith({ dataDir });
    await expect
      .poll(parts, SOON)
      .toEqual([expect.stringContaining(Buffer.from('of/dan').toString('hex'))]);
  },
);

it.each(['94d9189b', 'dd0f31e6'])(
  'tells the original from the copy that %s has restored',
  async (commit) => {
    const at = await newPlace();
    await unpack(await storedData<StoredFiles>(`file-claims-${commit}`), at(''));
    const config = { 'odradek.files.store': at('store') };
    for (const name of ['copy', 'original']) {
      const broker = await brokerWith({ dataDir: at(name), config });
      expect(await broker.room('album/1').delete()).toEqual({ isErased: name === 'original' });
    }
  },
);

it('blocks the files without bytes that a version without files has listed', async () => {
  const dataDir = (await newPlace())('data');
  await unpack(await storedData<StoredFiles>('listed-files-d3e37f90'), dataDir);
  const keys = () => keysOf(objectsIn(join(dataDir, '~files'), 'app-app/'));
  const roomOf = (key: string): string => Buffer.from(key.split('/').at(-3)!, 'hex').toString();
  const erased = async () => (await keys()).filter((key) => key.endsWith('/gone')).map(roomOf);
  await brokerWith({ dataDir });
  await expect.poll(erased, SOON).toEqual(['of/ann', 'of/ann', 'of/bob', 'of/cy', 'of/cy']);
});
