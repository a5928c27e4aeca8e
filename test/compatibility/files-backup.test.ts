import { expect, it } from 'vitest';
import type { FileRef } from '../../packages/rooms/src/files/reference.ts';
import { SOON, brokerWith, newPlace, odradek } from '../files/stores/servers.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

it('restores the first backup with files, and knows its store by the label', async () => {
  const { file, files } = await storedData<{ file: FileRef; files: StoredFiles }>(
    'files-backup-c47b8411',
  );
  const at = await newPlace();
  const dataDir = at('data');
  await unpack(files, at('backup'));
  expect((await odradek(['restore', at('backup'), '-d', dataDir])).said).toMatch(/^exit 0/);
  const wrong = await brokerWith({ dataDir, config: { 'odradek.files.store': at('empty') } });
  await expect.poll(wrong.log, SOON).toContain('not the store that the app has used');
  await wrong.stop();
  const right = await brokerWith({ dataDir });
  expect(await right.download({ file, bytes: Buffer.from('a stored file') })).toBe('same');
});
