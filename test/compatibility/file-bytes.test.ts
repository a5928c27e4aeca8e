/** Opens a data folder with a ready file, an erased one, and an upload in its second attempt, for which a handler waits. */
import type { FileRef } from '@odradek/rooms';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { TUS, pathOf } from '../files/serving/file-site.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { BYTES, appWith } from './file-bytes-app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

type Data = Record<'ready' | 'gone' | 'pending', FileRef> & { readonly files: StoredFiles };

it('reads the files of 0b904b4e, completes its upload, and resumes its handler', async () => {
  const { files, ready, gone, pending } = await storedData<Data>('file-bytes-0b904b4e');
  await using folder = await temporaryFolder();
  await unpack(files, folder.path);
  const handled: string[] = [];
  await using broker = await startBroker({
    app: appWith(handled),
    dataDir: folder.path,
    port: 0,
    logger: logRecorder(),
  });
  const read = async (file: FileRef): Promise<Buffer> =>
    Buffer.from(await (await broker.room('a').readFile(file)).bytes());
  expect(String(await read(ready))).toBe('ready');
  await expect(read(gone)).rejects.toMatchObject({ problem: 'Gone' });

  const lastByte = new Request(`http://localhost/bus/files/${pathOf('uploads', pending, 'a')}`, {
    method: 'PATCH',
    headers: { ...TUS, 'upload-offset': String(BYTES.length - 1) },
    body: BYTES.subarray(-1),
  });
  expect((await broker.fetch(lastByte)).status).toBe(204);
  expect(BYTES.equals(await read(pending))).toBe(true);
  await expect.poll(() => handled).toContain('pending');
});
