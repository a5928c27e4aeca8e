/**
 * Makes, verifies and restores backups of a broker's data folder (docs/operating/backup.md). The storage copies the files. This
 * module adds what needs knowledge of their contents.
 */
import { access, open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createNodeCompression } from '@odradek/compression/node';
import type { Crc32c } from '@odradek/ports';
import {
  LENGTH_OVERHEAD_BYTES,
  MalformedBatch,
  batchesIn,
  isCrcValid,
  recordsIn,
  type BatchView,
} from '@odradek/protocol';
import {
  isOutdatedByRestore,
  isWorthCopying,
  labelKeyOf,
  type StoreLabel,
} from '@odradek/rooms/operator/files';
import { FILES_FOLDER } from '@odradek/storage/blobs/folder';
import {
  BackupError,
  DATA_FOLDER,
  createBackup,
  restoreBackup,
} from '@odradek/storage/node-backup';
import type {
  CreatedBackup,
  Manifest,
  RestoreOptions,
  RestoredBackup,
} from '@odradek/storage/node-backup';
import { createNodeCrc32c } from './host.ts';

export { BackupError, verifyBackup } from '@odradek/storage/node-backup';
export type { Manifest } from '@odradek/storage/node-backup';

const WINDOW_BYTES = 4 * 1024 * 1024;
const LENGTH_AT = 8;
/** A log that was set aside because of damage has a folder with another ending (docs/internals/log.md). */
const SEGMENT = /^[^/]+-\d+\/\d{20}\.log$/;
const STATE_SEGMENT = /^odradek\.rooms\.([a-z\d-]+)\.state-\d+\/\d{20}\.log$/;
const LABEL_ROW = Buffer.from('\u0000files|store');

/** Rejects with `BackupError` if `directory` is not the data folder of one broker. */
export async function backUpBroker(
  directory: string,
  target: string,
  signal?: AbortSignal,
): Promise<CreatedBackup> {
  await refuseCluster(directory);
  if (!(await has(directory, 'meta.properties')))
    throw new BackupError(
      `${directory} is not the data folder of a broker: name that folder with --data-dir`,
    );
  return createBackup(directory, target, signal, { isWanted: isWorthCopying });
}

export async function restoreBroker(
  backup: string,
  directory: string,
  options: RestoreOptions,
): Promise<RestoredBackup> {
  await refuseCluster(directory);
  return restoreBackup(backup, directory, { ...options, isOutdated: isOutdatedByRestore });
}

/** The folder of `odradek up --brokers` has no lock of its own that would show running brokers. */
async function refuseCluster(directory: string): Promise<void> {
  if (await has(directory, 'cluster.properties'))
    throw new BackupError(
      `${directory} contains a cluster: stop it, and name the folder of each broker, for example --data-dir ${join(directory, 'broker-1')}`,
    );
}

const has = (directory: string, name: string): Promise<boolean> =>
  access(join(directory, name)).then(
    () => true,
    (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? false : Promise.reject(error)),
  );

/**
 * Checks the batches of all logs in a backup, and describes those that are damaged. The manifest cannot show damage
 * that the broker's files had already.
 */
export async function damagedLogs(
  backup: string,
  { files }: Manifest,
  signal?: AbortSignal,
): Promise<readonly string[]> {
  const crc32c = createNodeCrc32c();
  const names = new Set(files.map(({ name }) => name));
  const segments = files
    .filter(({ name, sizeBytes }) => SEGMENT.test(name) && sizeBytes > 0)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const damaged: string[] = [];
  for (const [index, { name, sizeBytes }] of segments.entries()) {
    const folder = dirname(name);
    // The snapshot may fall within an append, or within the copying of a compacted segment. A start repairs both.
    const mayBeCut =
      dirname(segments[index + 1]?.name ?? '') !== folder || names.has(`${folder}/compaction-swap`);
    const end = await intactEnd(join(backup, DATA_FOLDER, name), sizeBytes, crc32c, signal);
    if (end.position < sizeBytes && !(end.isCut && mayBeCut))
      damaged.push(`${name} at byte ${end.position}`);
  }
  return damaged;
}

/** The locations of the stores of files that the backup's apps use, and that it does not contain. Their state topics tell. */
export async function lackingStores(
  backup: string,
  { files }: Manifest,
): Promise<readonly string[]> {
  const data = join(backup, DATA_FOLDER);
  const crc32c = createNodeCrc32c();
  const { decompress } = createNodeCompression();
  const labels = new Map<string, StoreLabel>();
  for (const { name, sizeBytes } of files.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const app = STATE_SEGMENT.exec(name)?.[1];
    if (app === undefined) continue;
    await intactEnd(join(data, name), sizeBytes, crc32c, undefined, (batch) => {
      for (const { key, value } of recordsIn(batch, decompress))
        if (key && value && LABEL_ROW.equals(key))
          labels.set(app, JSON.parse(Buffer.from(value).toString()) as StoreLabel);
    });
  }
  const locations = new Set<string>();
  for (const [app, { id, location }] of labels)
    if (!(await has(join(data, FILES_FOLDER), labelKeyOf(app, id)))) locations.add(location);
  return [...locations];
}

/** Returns where the valid batches end, and whether the file ends within the next batch. */
async function intactEnd(
  path: string,
  sizeBytes: number,
  crc32c: Crc32c,
  signal: AbortSignal | undefined,
  visit?: (batch: BatchView) => void,
): Promise<{ readonly position: number; readonly isCut: boolean }> {
  const file = await open(path, 'r');
  let position = 0;
  try {
    for (let length = WINDOW_BYTES; sizeBytes - position >= LENGTH_OVERHEAD_BYTES;) {
      signal?.throwIfAborted();
      const window = Buffer.alloc(Math.min(length, sizeBytes - position));
      await file.read(window, 0, window.length, position);
      const start = position;
      for (const batch of batchesIn(window)) {
        if (!isCrcValid(batch, crc32c)) return { position, isCut: false };
        visit?.(batch);
        position += batch.sizeBytes;
      }
      // A batch may be larger than the window.
      length =
        position > start ? WINDOW_BYTES : window.readInt32BE(LENGTH_AT) + LENGTH_OVERHEAD_BYTES;
      if (position === start && length > sizeBytes - position) break;
    }
    return { position, isCut: true };
  } catch (error) {
    if (error instanceof MalformedBatch) return { position, isCut: false };
    throw error;
  } finally {
    await file.close();
  }
}
