/**
 * Writes to the file of a table. Each write is one transaction in a WAL of its own, which is then copied, sealed and removed.
 * SQLite's own flushes are off, because the pages change once more after its checkpoint. They are made here, in its order.
 */
import { open, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setImmediate, setTimeout } from 'node:timers/promises';
import type { Put } from '@odradek/rooms/store';
import { flushFolder } from '@odradek/storage/node';
import { takeBatch, type Statement } from './entries.ts';
import { WAL } from './files.ts';
import { PAGE_BYTES, PAGES_MAX } from './pages.ts';
import type { Writer } from './thread/thread.ts';

export const BEGIN: string = `
  pragma wal_autocheckpoint = 0;
  pragma cell_size_check = on;
  pragma file.cache_size = 2048;
  pragma file.secure_delete = on;
  pragma file.max_page_count = ${PAGES_MAX};
  begin immediate`;
const BATCH_PUTS = 2000;
/** With time to spare the batches are small and pause, because a busy core delays every delivery. */
const LEISURELY_BATCH_PUTS = 400;
const PAUSE_MS = 3;
const DESCRIPTOR_ATTEMPTS = 200;
const DESCRIPTOR_PAUSE_MS = 50;
const ZEROS = Buffer.alloc(16 * PAGE_BYTES);

/** Encodes each batch while the thread applies the one before. */
export async function applyPuts(
  writer: Writer,
  puts: Iterable<Put>,
  hasTime?: () => boolean,
): Promise<void> {
  const rest = puts[Symbol.iterator]();
  for (let applied: Promise<unknown> | undefined; ;) {
    const isLeisurely = hasTime?.() ?? false;
    const statements = takeBatch(rest, isLeisurely ? LEISURELY_BATCH_PUTS : BATCH_PUTS);
    // After a failure SQLite may have rolled back, and would commit the next batch by itself.
    await applied;
    if (statements.length === 0) return;
    applied = writer({ type: 'run', statements, buffers: buffersIn(statements) });
    applied.catch(() => {});
    await (isLeisurely ? setTimeout(PAUSE_MS) : setImmediate());
  }
}

function buffersIn(statements: readonly Statement[]): ArrayBuffer[] {
  const blobs = statements.flat().filter((it) => it instanceof Uint8Array);
  return [...new Set(blobs.map(({ buffer }) => buffer as ArrayBuffer))];
}

/** Gives the file the size that the open transaction needs. A full disk must show while the write can still be undone. */
export async function reserveSpace(writer: Writer, file: FileHandle, size: number): Promise<void> {
  const row = await writer({ type: 'run', statements: [['pragma file.page_count']] });
  const newSize = Number(row!['page_count']) * PAGE_BYTES;
  for (let at = size; at < newSize;) {
    const rest = newSize - at;
    const zeros = Array.from({ length: Math.floor(rest / ZEROS.length) }, () => ZEROS);
    at += (await file.writev([...zeros, ZEROS.subarray(0, rest % ZEROS.length)], at)).bytesWritten;
  }
}

/** Moves the committed pages into the file. After a crash it can be repeated, as long as the WAL exists. */
export async function checkpoint(writer: Writer, file: FileHandle, path: string): Promise<void> {
  const wal = await withDescriptor(() => open(path + WAL, 'r+'));
  await wal.datasync().finally(() => wal.close());
  await withDescriptor(() => flushFolder(dirname(path)));
  await withDescriptor(() => writer({ type: 'checkpoint' }));
  await file.datasync();
}

/** A burst of sockets can use up the descriptors, which should not cost the table. */
export async function withDescriptor<T>(use: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++)
    try {
      return await use();
    } catch (error) {
      // An error of SQLite or of the other thread has only its message.
      const { code, message } = error as NodeJS.ErrnoException;
      const isShortage = /E[MN]FILE|unable to open/.test(code?.startsWith('E') ? code : message);
      if (!isShortage || attempt === DESCRIPTOR_ATTEMPTS) throw error;
      await setTimeout(DESCRIPTOR_PAUSE_MS);
    }
}
