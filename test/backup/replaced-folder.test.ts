import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { silentLogger } from '@odradek/ports';
import { expect, it, vi } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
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
