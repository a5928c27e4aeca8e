import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';
import { withSender } from './write-only/sender.ts';

it('an outbox of 58d3ce7d notices by its timestamp that the log was refilled', async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData<StoredFiles>('write-only-58d3ce7d'), folder.path);
  await withSender(folder.path, async (outbox) => {
    await expect
      .poll(() => outbox.getSnapshot().notices)
      .toMatchObject([{ kind: 'serverWentBack', resent: [{ first: 0, last: 0 }], lost: [] }]);
  });
});
