import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { silentLogger } from '@odradek/ports';
import { openNodeVolume } from '@odradek/storage/node';
import { expect, it } from 'vitest';
import { temporaryFolder } from './sqlite/folder.testing.ts';
import { createTemporaryFolder } from './temporary-folders.ts';

it('removes the stores that no gateway has locked', async () => {
  const parent = temporaryFolder();
  const create = (): Promise<string> => createTemporaryFolder(silentLogger, parent);
  const [abandoned, running, starting] = [await create(), await create(), await create()];
  const volume = await openNodeVolume({ directory: running });
  for (const it of [abandoned, running]) writeFileSync(join(it, 'rows-0.sqlite'), 'words');
  await create();
  expect([abandoned, running, starting].filter(existsSync)).toEqual([running, starting]);
  await volume.close();
});
