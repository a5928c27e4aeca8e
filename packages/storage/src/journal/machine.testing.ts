/** A simulated machine for the journal's tests. */
import { crc32 } from 'node:zlib';
import { silentLogger } from '@odradek/ports';
import type { AppendFile, Volume, VolumeError } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { MemoryDisk, type MemoryDiskOptions } from '../memory/index.ts';
import { MemoryJournal, type JournalLimits } from './index.ts';

export const QUIET_MS = 5_000;

export class Machine {
  readonly disk: MemoryDisk;
  readonly journal = new MemoryJournal((bytes, seed) => crc32(bytes, seed));
  clock = new ManualClock();
  readonly failures: VolumeError[] = [];
  readonly warnings: string[] = [];

  constructor(seed = 1, pace?: MemoryDiskOptions['pace']) {
    this.disk = new MemoryDisk({
      random: seededRandom(seed),
      traits: { durability: 'disk' },
      ...(pace && { pace }),
    });
  }

  async start(limits: Partial<JournalLimits> = {}): Promise<Volume> {
    this.clock = new ManualClock();
    const volume = await this.journal.open(this.disk.mount(), {
      clock: this.clock,
      random: this.disk.random,
      logger: { ...silentLogger, warn: (message) => void this.warnings.push(message) },
      onFailed: (error) => void this.failures.push(error),
      limits: { writesPerSecondMin: 1, blockBytes: 8_192, quietMs: QUIET_MS, ...limits },
    });
    return volume;
  }

  /** Like a broker, writes a file at the start. The journal is not used before the first flush. */
  async serve(limits: Partial<JournalLimits> = {}): Promise<Volume> {
    const volume = await this.start(limits);
    await volume.replace('boot', new Uint8Array(1));
    return volume;
  }

  /** All bytes of the journal's files. */
  get journalText(): string {
    return [...this.journal.files.values()].map(textOf).join('');
  }
}

export const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'));

export const textOf = (bytes: Uint8Array | undefined): string | undefined =>
  bytes && Buffer.from(bytes).toString('latin1');

export async function commit(file: AppendFile, text: string): Promise<void> {
  await file.append([bytesOf(text)], true);
  await file.sync();
}

/** Resolves when the simulated disk has done all that it can do. */
export const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Allows the journal for all writes, for tests that do not know about it. */
export function journalingAll(volume: Volume): Volume {
  const { open, replace } = volume;
  volume.replace = (name, bytes) => replace.call(volume, name, bytes, true);
  volume.open = async (name) => {
    const file = await open.call(volume, name);
    const { append } = file;
    let count = 0;
    file.append = (chunks) => {
      const appended = append.call(file, chunks, true);
      // An append that lags ends at once, so an endless loop of them would keep the event loop from turning.
      return ++count % 10_000 === 0 ? appended.then(settled) : appended;
    };
    return file;
  };
  return volume;
}
