import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { takeFiles } from '../earlier-version.mjs';

/** A store with one file, which has a part of four blocks and a part of one. */
export async function makeFileChecksums(runProgram) {
  const folder = await mkdtemp(join(tmpdir(), 'checksums-'));
  await runProgram(`
    import { randomBytes } from 'node:crypto';
    import { createNodeCrc32c } from './packages/node/src/host.ts';
    import { newFileId } from './packages/rooms/src/files/identity.ts';
    import { createFileContents } from './packages/rooms/src/server/files/contents/index.ts';
    import { openFolderBlobStore } from './packages/storage/src/blobs/folder/index.ts';
    import { BYTES } from './test/compatibility/file-bytes-app.ts';
    import { writeFile } from 'node:fs/promises';
    const blobs = await openFolderBlobStore({ directory: '${folder}/store' });
    const contents = createFileContents({ blobs, appName: 'app', crc32c: createNodeCrc32c() });
    const described = { id: newFileId({ bytes: randomBytes }, null), name: 'a', type: 'text/plain' };
    const file = await contents.write('a', described, [BYTES]);
    await writeFile('${folder}/reference.json', JSON.stringify(file));
  `);
  return takeFiles(folder);
}
