/**
 * Converts the file of an earlier version, because it may know writes whose records have left the log. The entries are
 * copied into a draft, which replaces the file at the end. After a kill the copying goes on.
 */
import { existsSync } from 'node:fs';
import { rename, stat } from 'node:fs/promises';
import type { Crc32c, Logger } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { DamagedStore, type Put } from '@odradek/rooms/store';
import { DRAFT } from '../files.ts';
import { SqliteTable, type Shared } from '../table.ts';
import { entriesOfBlocks } from './blocks.ts';

const STEP_BYTES = 16 * 1024 * 1024;
const PROGRESS_MS = 5000;
/** An entry of the draft, below all others. It has the size and the time of the file, which a rollback may have changed. */
const SOURCE_KEY = '\u0001';

export interface Conversion {
  readonly shared: Shared;
  readonly crc32c: Crc32c;
  readonly logger: Logger;
  /** Tests replace it. */
  readonly stepBytes?: number | undefined;
}

/** Rejects with `DamagedStore` if the old file is damaged. After any other error it is as it was. */
export async function convert(table: SqliteTable, options: Conversion): Promise<void> {
  const { shared, crc32c, logger, stepBytes = STEP_BYTES } = options;
  const { size, mtimeMs } = await stat(table.path);
  const source = Buffer.from(`${size} ${mtimeMs}`);
  const details = { file: table.path, megabytes: Math.ceil(size / 1e6) };
  const draft = new SqliteTable(shared, table.path + DRAFT);
  try {
    const after = await lastKeyOf(draft, source);
    logger.info('a store of rooms is being converted: its topic waits', details);
    const entries = entriesOfBlocks(() => table.reader()!, crc32c, after);
    let isDone = false;
    function* step(): Generator<Put, undefined> {
      yield [SOURCE_KEY, source];
      for (let bytes = 0; bytes < stepBytes;) {
        const { value: entry, done } = entries.next();
        if (done) return void (isDone = true);
        bytes += entry[0].length + entry[1].length;
        yield entry;
      }
    }
    // oxlint-disable-next-line no-unmodified-loop-condition -- the write takes the step
    for (let reportedMs = performance.now(); !isDone;) {
      await draft.write(step());
      if (performance.now() - reportedMs < PROGRESS_MS) continue;
      reportedMs = performance.now();
      // The two files have about the same size.
      const percent = Math.min(99, Math.floor((100 * (await stat(draft.path)).size) / size));
      logger.warn('a store of rooms is being converted: its topic waits', { ...details, percent });
    }
    await draft.write([[SOURCE_KEY, undefined]]);
  } catch (cause) {
    if (cause instanceof DamagedStore && !cause.message.includes(DRAFT)) throw cause;
    // A draft that stayed would keep the log from the last free space.
    await draft.clear();
    const reason = `it needs about ${details.megabytes} MB of free space: ${messageOf(cause)}`;
    throw new Error(`${table.path} is not converted yet, and ${reason}`, { cause });
  } finally {
    draft.close();
  }
  shared.readers.close(table.path);
  await rename(draft.path, table.path);
  await table.erase();
  logger.info('a store of rooms is converted', details);
}

/** Empties a draft that is damaged or comes from another file. */
async function lastKeyOf(draft: SqliteTable, source: Buffer): Promise<string> {
  try {
    if (existsSync(draft.path)) await draft.load().then(() => draft.check());
    if (source.equals(draft.get(SOURCE_KEY) ?? Buffer.of()))
      return draft.scan({ from: '', to: '\ud7ff\ud7ff', isBackward: true, count: 1 })[0]![0];
  } catch (error) {
    if (!(error instanceof DamagedStore)) throw error;
  }
  await draft.clear();
  return '';
}
