/**
 * A small file system that a test can fill. A process mounts it in a namespace of its own, so it needs no root and goes
 * away with that process. Other processes reach it through that process's folder in /proc.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { needsLinux, UNSHARE } from './systems.ts';
import { temporaryFolder } from './temporary-folder.ts';

export interface SmallDisk extends AsyncDisposable {
  readonly path: string;
  /** Uses all free space. */
  fill(): Promise<void>;
  freeSpace(): Promise<void>;
}

/** If `link` is given, it becomes a symbolic link to the file system. */
export async function smallDisk(bytes: number, link?: string): Promise<SmallDisk> {
  needsLinux('unshare and mount');
  const folder = await temporaryFolder();
  const [unshare, ...flags] = UNSHARE;
  // The process ends when its input is closed, also if the test's process is killed.
  const script = `mount -t tmpfs -o size=${bytes} tmpfs "$0" && echo mounted && read line`;
  const holder = spawn(unshare, [...flags, '--mount', 'sh', '-c', script, folder.path], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const ended = once(holder, 'exit');
  await Promise.race([once(holder.stdout, 'data'), ended]);
  if (holder.exitCode !== null) {
    await folder[Symbol.asyncDispose]();
    throw new Error('a small file system cannot be mounted: this needs root or user namespaces');
  }
  const path = `/proc/${holder.pid}/root${folder.path}`;
  if (link !== undefined) await symlink(path, link);
  const filler = join(path, 'file-of-another-program');
  return {
    path,
    fill: () =>
      writeFile(filler, Buffer.alloc(bytes)).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOSPC') throw error;
      }),
    freeSpace: () => rm(filler),
    async [Symbol.asyncDispose]() {
      holder.stdin.end();
      await ended;
      await folder[Symbol.asyncDispose]();
    },
  };
}
