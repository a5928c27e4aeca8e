/** Changes bytes in the middle of a file on disk. */
import { VolumeError, type FilePatch } from '@odradek/ports';
import type { Io } from './io.ts';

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
    for (const { position, bytes } of patches) await io.write(fd, [bytes], position);
    await io.fdatasync(fd);
  } finally {
    await io.close(fd);
  }
}
