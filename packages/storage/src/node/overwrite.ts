/** Changes bytes in the middle of a file on disk. */
import { VolumeError, type FilePatch } from '@odradek/ports';
import type { Io } from './io.ts';

/** Small writes do not let the event loop turn (quick-calls.ts). */
const WRITES_PER_TURN = 256;

export async function overwrite(
  io: Io,
  path: string,
  patches: readonly FilePatch[],
): Promise<void> {
  const fd = await io.open(path, 'r+');
  try {
    const sizeBytes = Number((await io.fstat(fd)).size);
    for (const { position, bytes } of patches)
      if (!Number.isInteger(position) || position < 0 || position + bytes.length > sizeBytes)
        throw new VolumeError('invalid', `${path} has no ${bytes.length} bytes at ${position}`);
    for (const [at, { position, bytes }] of patches.entries()) {
      await io.write(fd, [bytes], position);
      if ((at + 1) % WRITES_PER_TURN === 0) await io.nextTurn();
    }
    await io.fdatasync(fd);
  } finally {
    await io.close(fd);
  }
}
