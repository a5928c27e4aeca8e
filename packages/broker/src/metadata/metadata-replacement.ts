/**
 * Replaces the damaged metadata log of a quorum member. The damaged log is moved to another folder, where an operator
 * can examine it. The member then starts with an empty log and fetches the records from the other members. The logs of
 * the topics' partitions are not affected.
 */
import { folderOf } from '@odradek/log';
import type { Random, Volume } from '@odradek/ports';
import {
  ZERO_UUID,
  utf8Decode,
  utf8Encode,
  uuidFromBase64,
  uuidToBase64,
  type Uuid,
} from '@odradek/protocol';
import { QuorumError } from '@odradek/quorum';
import { isDamage } from '@odradek/replication';
import { randomUuid } from '../lifecycle/identity-file.ts';
import { finishSettingAside, isSetAside, setLogAside } from '../replicas/set-aside.ts';
import { METADATA_TOPIC } from './image.ts';

/**
 * This file contains the member's directory id in the metadata quorum, if it differs from the id in meta.properties.
 */
const FILE = 'metadata-incarnation';
const KEY = { topic: METADATA_TOPIC, topicId: ZERO_UUID, partition: 0 };
const NOTHING_ELSE = async (): Promise<void> => {};

export const isMetadataDamage = (error: unknown): boolean =>
  isDamage(error) || (error instanceof QuorumError && error.kind === 'corrupt');

/**
 * Returns the directory id of this member in the metadata quorum. Before that it completes a replacement that was
 * interrupted.
 */
export const memberDirectoryId = async (volume: Volume, directoryId: Uuid): Promise<Uuid> => {
  const folder = folderOf(KEY.topic, KEY.partition);
  const files = await volume.list(`${folder}/`);
  if (isSetAside(folder, files)) await finishSettingAside(volume, folder, files, NOTHING_ELSE);
  const bytes = await volume.readSmall(FILE);
  return (bytes && uuidFromBase64(utf8Decode(bytes).trim())) ?? directoryId;
};

/**
 * Moves the damaged log to another folder and returns the member's new directory id. The log must be closed.
 *
 * With the new id, the member is not a voter until it has the whole log. With the old id, it could vote without its
 * log, and help to elect a leader that lacks committed records.
 */
export const replaceMetadataLog = async (
  volume: Volume,
  random: Random,
  reason: string,
): Promise<Uuid> => {
  const directoryId = randomUuid(random);
  // The id is stored before the log is removed, because the member must not vote under its old id without its log.
  await volume.replace(FILE, utf8Encode(`${uuidToBase64(directoryId)}\n`));
  await setLogAside(volume, KEY, reason, NOTHING_ELSE);
  return directoryId;
};
