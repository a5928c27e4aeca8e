/** Reads parts that have a checksum for each block. */
import { subtle } from 'node:crypto';
import { join } from 'node:path';
import { crc32cJs } from '@odradek/protocol';
import type { FileRef } from '@odradek/rooms';
import { createFileContents } from '@odradek/rooms/file-contents';
import { expect, it, vi } from 'vitest';
import { openFolderBlobStore } from '../../packages/storage/src/blobs/folder/index.ts';
import { bytesIn } from '../files/serving/samples.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { BYTES } from './file-bytes-app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

it('reads a file of 9a0a2cb8 by its checksums alone', async () => {
  const files = await storedData<StoredFiles>('file-checksums-9a0a2cb8');
  await using folder = await temporaryFolder();
  await unpack(files, folder.path);
  const file = JSON.parse(atob(files['reference.json']!)) as FileRef;
  const digest = vi.fn<typeof subtle.digest>(subtle.digest.bind(subtle));
  const contents = createFileContents({
    blobs: await openFolderBlobStore({ directory: join(folder.path, 'store') }),
    appName: 'app',
    crc32c: crc32cJs,
    subtleCrypto: { digest },
  });
  expect(BYTES.equals(await bytesIn(await contents.read('a', file)))).toBe(true);
  expect(digest).not.toHaveBeenCalled();
});
