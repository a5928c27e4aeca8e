/** What a piece of work costs a process. Linux only. */
import { readFileSync } from 'node:fs';

/** Of all threads. The bytes are those of system calls, so the page cache and sockets count. */
export interface Usage {
  readonly cpuMs: number;
  readonly readKB: number;
  readonly writtenKB: number;
  /** What the kernel has to send to the disk. It counts whole pages, and a page again only after it was flushed. */
  readonly diskKB: number;
}

export function ownUsage(): Usage {
  const io = readFileSync('/proc/self/io', 'utf8');
  const kB = (field: string): number =>
    Number(new RegExp(`^${field}: (\\d+)`, 'm').exec(io)![1]) / 1000;
  const { user, system } = process.cpuUsage();
  return {
    cpuMs: (user + system) / 1000,
    readKB: kB('rchar'),
    writtenKB: kB('wchar'),
    diskKB: kB('write_bytes'),
  };
}

/** The mean of `times` runs. */
export async function costOf(
  subject: { usage(): Usage | Promise<Usage> },
  work: (run: number) => unknown,
  times = 1,
): Promise<Usage> {
  const before = await subject.usage();
  for (let run = 0; run < times; run++) await work(run);
  const after = await subject.usage();
  const mean = (key: keyof Usage): number => (after[key] - before[key]) / times;
  return {
    cpuMs: mean('cpuMs'),
    readKB: mean('readKB'),
    writtenKB: mean('writtenKB'),
    diskKB: mean('diskKB'),
  };
}
