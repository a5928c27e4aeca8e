/**
 * Moves a damaged log out of its partition's folder, so that an operator can examine the log. The storage interface
 * (`Volume`) cannot rename files, so the move has three steps:
 *
 * 1. The log is copied into another folder beside the partition's folder.
 * 2. The file `set-aside` is written into the partition's folder. This file means that the copy is complete.
 * 3. The old files are removed from the partition's folder.
 */
import { INCOMPLETE, folderOf } from '@odradek/log';
import type { FileEntry, Volume } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol';
import type { ReplicaKey } from '@odradek/replication';
import { PARTITION_METADATA } from './partition-folders.ts';

/** If this file exists in a partition's folder, the copy of the log is complete. */
const NOTE = 'set-aside';
/** A file beside the copy that explains it to an operator, and lists what could not be read. */
const EXPLANATION = 'why.txt';
const COPY_BYTES = 1 << 20;
/** A file system allows names of 255 characters. The partition, the topic id and the suffix need the rest. */
const TOPIC_LENGTH_MAX = 200;
const DERIVED = ['.index', '.timeindex', '.txnindex', '.owners', '.patched'];

/**
 * The folder of the copy. Its name has the suffix that Kafka gives to stray folders, so that Kafka's tools ignore it.
 */
export const asideFolderOf = ({ topic, topicId, partition }: ReplicaKey): string =>
  `${topic.slice(0, TOPIC_LENGTH_MAX)}-${partition}.${topicId}-stray`;

/** Whether the folder must be emptied, and not opened as a log. */
export const isSetAside = (folder: string, files: readonly FileEntry[]): boolean =>
  files.some(({ name }) => name === `${folder}/${NOTE}`);

/** The log must be closed. `forget` durably removes its checkpoints. */
export const setLogAside = async (
  volume: Volume,
  key: ReplicaKey,
  reason: string,
  forget: () => Promise<void>,
): Promise<void> => {
  const folder = folderOf(key.topic, key.partition);
  const files = await volume.list(`${folder}/`);
  if (!isSetAside(folder, files)) {
    await copy(volume, key, files, reason);
    await volume.replace(`${folder}/${NOTE}`, utf8Encode(`${asideFolderOf(key)}\n`));
  }
  await forget();
  await empty(volume, folder, files);
};

/** Completes a move that a stop of the broker has interrupted: removes the rest of the old files. */
export const finishSettingAside = async (
  volume: Volume,
  folder: string,
  files: readonly FileEntry[],
  forget: () => Promise<void>,
): Promise<void> => {
  await forget();
  await empty(volume, folder, files);
};

/** Removes the copy of a partition whose topic is deleted. */
export const removeAside = async (volume: Volume, key: ReplicaKey): Promise<void> => {
  for (const { name } of await volume.list(`${asideFolderOf(key)}/`)) await volume.remove(name);
};

/**
 * Replaces an earlier copy for the same partition. The copy has no indexes, because they can be derived from the log.
 */
const copy = async (
  volume: Volume,
  key: ReplicaKey,
  files: readonly FileEntry[],
  reason: string,
): Promise<void> => {
  const folder = folderOf(key.topic, key.partition);
  const aside = asideFolderOf(key);
  await removeAside(volume, key);
  const unread: string[] = [];
  for (const { name, sizeBytes } of files) {
    if (DERIVED.some((it) => name.endsWith(it))) continue;
    const to = `${aside}${name.slice(folder.length)}`;
    const read = name.endsWith('.log')
      ? await copyLog(volume, name, to, sizeBytes)
      : await copySmall(volume, name, to);
    if (read !== undefined) unread.push(`${name}: ${read}`);
  }
  const lines = [`${folder} of topic ${key.topicId} was set aside, because:`, reason, ...unread];
  // This write also makes the earlier copies durable.
  await volume.replace(`${aside}/${EXPLANATION}`, utf8Encode(`${lines.join('\n')}\n`));
};

/**
 * Copies a log file as far as it can be read. Returns why the rest could not be read. Rejects if the copy cannot be
 * written.
 */
const copyLog = async (
  volume: Volume,
  from: string,
  to: string,
  sizeBytes: number,
): Promise<string | undefined> => {
  const source = await volume.open(from);
  const target = await volume.open(to);
  let problem: string | undefined;
  try {
    for (let at = 0; at < sizeBytes; at += COPY_BYTES) {
      let bytes: Uint8Array;
      try {
        bytes = await source.read(at, COPY_BYTES);
      } catch (error) {
        problem = `nothing could be read from byte ${at} on (${String(error)})`;
        break;
      }
      await target.append([bytes]);
    }
    await target.sync();
  } finally {
    await source.close();
    await target.close();
  }
  return problem;
};

const copySmall = async (volume: Volume, from: string, to: string): Promise<string | undefined> => {
  let bytes: Uint8Array | undefined;
  try {
    bytes = await volume.readSmall(from);
  } catch (error) {
    return `it could not be read (${String(error)})`;
  }
  if (bytes !== undefined) await volume.replace(to, bytes);
  return undefined;
};

/** Removes the note last, when no file is left that could be taken for a log. The topic id stays. */
const empty = async (
  volume: Volume,
  folder: string,
  files: readonly FileEntry[],
): Promise<void> => {
  const note = `${folder}/${NOTE}`;
  const metadata = `${folder}/${PARTITION_METADATA}`;
  for (const { name } of files) if (name !== note && name !== metadata) await volume.remove(name);
  // Removals become durable with the next durable write, so this file is written before the note is removed. It marks
  // the new log as incomplete until the replica has caught up.
  await volume.replace(`${folder}/${INCOMPLETE}`, new Uint8Array(0));
  await volume.remove(note);
};
