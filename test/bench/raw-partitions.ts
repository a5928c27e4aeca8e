/**
 * Makes the file system calls with which a broker creates partitions and reopens them after kill -9, but does none of
 * the broker's other work. The time this takes is a lower bound for a real broker on the same machine.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const AT_ONCE = 64;
const fsync = promisify(fs.fsync);
const fdatasync = promisify(fs.fdatasync);
const METADATA = 'version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA\n';
const SEGMENT = '00000000000000000000.log';

async function forEach(
  folders: readonly string[],
  work: (folder: string) => Promise<void>,
): Promise<void> {
  const ahead = [...folders];
  const worker = async (): Promise<void> => {
    for (let folder = ahead.pop(); folder !== undefined; folder = ahead.pop()) await work(folder);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}

async function withFile(
  path: string,
  flags: string,
  work: (fd: number) => Promise<void>,
): Promise<void> {
  const fd = fs.openSync(path, flags);
  await work(fd);
  fs.closeSync(fd);
}

export const rawPartitions = (directory: string, count: number) => {
  const folders = Array.from({ length: count }, (_, index) => join(directory, `many-${index}`));
  fs.mkdirSync(directory);
  return {
    create: async (): Promise<void> => {
      await forEach(folders, async (folder) => {
        fs.mkdirSync(folder);
        await withFile(join(folder, 'draft'), 'w', (fd) => (fs.writeSync(fd, METADATA), fsync(fd)));
        fs.renameSync(join(folder, 'draft'), join(folder, 'partition.metadata'));
        await withFile(folder, 'r', fsync);
      });
      await withFile(directory, 'r', fsync);
    },
    write: (): Promise<void> =>
      forEach(folders, (folder) =>
        withFile(
          join(folder, SEGMENT),
          'a',
          (fd) => (fs.writeSync(fd, Buffer.alloc(100)), fdatasync(fd)),
        ),
      ),
    recover: (): Promise<void> =>
      forEach(folders, async (folder) => {
        for (const name of fs.readdirSync(folder)) fs.readFileSync(join(folder, name));
        await withFile(join(folder, SEGMENT), 'r+', fdatasync);
        await withFile(folder, 'r', fsync);
      }),
  };
};
