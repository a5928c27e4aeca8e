/**
 * Reads and writes the file `quorum-state`, in which a member of the metadata quorum stores its epoch and its vote. The
 * file has Kafka's JSON format (QuorumStateData v1), so it is familiar to people who operate Kafka. Odradek adds only
 * the key `checksum`:
 *
 *     {"leaderId":-1,"leaderEpoch":2,"votedId":1,"votedDirectoryId":"J8aAPcfLQt2bqs1JT_rMgQ",
 *      "data_version":1,"checksum":...}
 */
import {
  leaderEpoch,
  nodeId,
  utf8Decode,
  utf8Encode,
  uuidFromBase64,
  uuidToBase64,
  ZERO_UUID,
} from '@odradek/protocol';
import type { Crc32c, Volume } from '@odradek/ports';
import { QuorumError } from '../errors.ts';
import type { ElectionState } from './election.ts';

const DATA_VERSION = 1;
const NO_NODE = -1;
const KEYS: readonly string[] = [
  'leaderId',
  'leaderEpoch',
  'votedId',
  'votedDirectoryId',
  'data_version',
  'checksum',
];

const quorumStateFile = (folder: string): string => `${folder}/quorum-state`;

export async function writeQuorumState(
  volume: Volume,
  folder: string,
  election: ElectionState,
  crc32c: Crc32c,
): Promise<void> {
  await volume.replace(quorumStateFile(folder), encodeQuorumState(election, crc32c));
}

/** Returns undefined if there is no file. Throws QuorumError 'corrupt'. */
export async function readQuorumState(
  volume: Volume,
  folder: string,
  crc32c: Crc32c,
): Promise<ElectionState | undefined> {
  const name = quorumStateFile(folder);
  const bytes = await volume.readSmall(name);
  return bytes === undefined ? undefined : decodeQuorumState(bytes, crc32c, name);
}

/** Adds a checksum, because a flipped bit could change the vote. */
export function encodeQuorumState(election: ElectionState, crc32c: Crc32c): Uint8Array {
  const data = {
    leaderId: election.leaderId ?? NO_NODE,
    leaderEpoch: election.epoch,
    votedId: election.votedId ?? NO_NODE,
    votedDirectoryId: uuidToBase64(election.votedDirectoryId ?? ZERO_UUID),
    data_version: DATA_VERSION,
  };
  return utf8Encode(
    JSON.stringify({ ...data, checksum: crc32c(utf8Encode(JSON.stringify(data))) }),
  );
}

/** Also accepts files without a checksum, because Kafka writes none. */
export function decodeQuorumState(bytes: Uint8Array, crc32c: Crc32c, name: string): ElectionState {
  const corrupt = (what: string, cause?: unknown): never => {
    throw new QuorumError(
      'corrupt',
      `${name} ${what}. So it is unknown how this member has voted: restore the file, or move the folder away and let the member join the quorum again`,
      { cause },
    );
  };
  let data: Record<string, unknown>;
  try {
    data = JSON.parse(utf8Decode(bytes)) as Record<string, unknown>;
  } catch (cause) {
    return corrupt('is not JSON', cause);
  }
  if (typeof data !== 'object' || data === null) return corrupt('is not a JSON object');
  const unknownKey = Object.keys(data).find((key) => !KEYS.includes(key));
  if (unknownKey !== undefined) return corrupt(`has an unknown key (${unknownKey})`);
  const { checksum, ...rest } = data;
  if (checksum !== undefined && checksum !== crc32c(utf8Encode(JSON.stringify(rest)))) {
    return corrupt('does not match its checksum');
  }
  if (rest['data_version'] !== DATA_VERSION)
    return corrupt(`has data_version ${String(rest['data_version'])}, and 1 is required`);
  const int = (key: string, min: number): number => {
    const value = rest[key];
    return Number.isInteger(value) && (value as number) >= min
      ? (value as number)
      : corrupt(`has no valid ${key}`);
  };
  const votedDirectoryId = rest['votedDirectoryId'];
  const voted = typeof votedDirectoryId === 'string' ? uuidFromBase64(votedDirectoryId) : undefined;
  if (voted === undefined) return corrupt('has no valid votedDirectoryId');
  const leaderId = int('leaderId', NO_NODE);
  const votedId = int('votedId', NO_NODE);
  return {
    epoch: leaderEpoch(int('leaderEpoch', 0)),
    leaderId: leaderId === NO_NODE ? null : nodeId(leaderId),
    votedId: votedId === NO_NODE ? null : nodeId(votedId),
    votedDirectoryId: votedId === NO_NODE || voted === ZERO_UUID ? null : voted,
  };
}
