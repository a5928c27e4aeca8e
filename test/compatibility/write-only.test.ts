import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';
import { withSender } from './write-only/sender.ts';

it.each([
  ['write-only-58d3ce7d', 'timestamp'],
  ['leaps-a8a06b3a', 'leader epoch'],
])('the outbox of %s notices by its %s that the log was refilled', async (name) => {
  await using folder = await temporaryFolder();
  await unpack(await storedData<StoredFiles>(name), folder.path);
  await withSender(folder.path, async (outbox) => {
    await expect
      .poll(() => outbox.getSnapshot().notices)
      .toMatchObject([
        { kind: 'serverWentBack', resent: [{ first: 0, last: 0 }], lost: [] },
        // The server gives no verdict on the batch that is sent again.
        { kind: 'restoreUnchecked' },
      ]);
  });
});
