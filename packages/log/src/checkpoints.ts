/**
 * Encodes and decodes Kafka's checkpoint files and the file with the topic id (partition.metadata). The decode
 * functions return undefined if a file is damaged. Each write replaces a whole file atomically (`Volume.replace`).
 *
 * A checkpoint file has a line with the version, a line with the number of entries, and one line for each entry. The
 * files and their entries are:
 *
 *   In the folder of the partition:
 *     leader-epoch-checkpoint                            `epoch startOffset`
 *   Beside the folders of the partitions (packages/broker/src/replicas/checkpoint-files.ts):
 *     recovery-point-offset-checkpoint                   `topic partition offset`
 *     replication-offset-checkpoint (high watermarks)    `topic partition offset`
 *     log-start-offset-checkpoint                        `topic partition offset`
 *     cleaner-offset-checkpoint                          `topic partition offset`
 */
import { leaderEpoch, offset, uuidFromBase64, uuidToBase64 } from '@odradek/protocol';
import type { Offset, Uuid } from '@odradek/protocol';
import type { EpochStart } from './leader-epochs.ts';
import { asciiBytes, asciiText } from './text.ts';

export interface OffsetCheckpoint {
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
}

const VERSION = '0';
const integer = /^-?\d{1,16}$/;

export function encodeOffsetCheckpoints(entries: readonly OffsetCheckpoint[]): Uint8Array {
  return encodeLines(entries.map((entry) => `${entry.topic} ${entry.partition} ${entry.offset}`));
}

export function decodeOffsetCheckpoints(bytes: Uint8Array): OffsetCheckpoint[] | undefined {
  return decodeLines(bytes, 3, ([topic, partition, value]) => {
    const entry = { topic: topic!, partition: Number(partition), offset: offset(Number(value)) };
    return integer.test(partition!) && integer.test(value!) && entry.partition >= 0
      ? entry
      : undefined;
  });
}

export function encodeLeaderEpochs(entries: readonly EpochStart[]): Uint8Array {
  return encodeLines(entries.map((entry) => `${entry.epoch} ${entry.startOffset}`));
}

export function decodeLeaderEpochs(bytes: Uint8Array): EpochStart[] | undefined {
  return decodeLines(bytes, 2, ([epoch, startOffset]) => {
    const entry = { epoch: leaderEpoch(Number(epoch)), startOffset: offset(Number(startOffset)) };
    return integer.test(epoch!) &&
      integer.test(startOffset!) &&
      entry.epoch >= 0 &&
      entry.startOffset >= 0
      ? entry
      : undefined;
  });
}

export function encodePartitionMetadata(topicId: Uuid): Uint8Array {
  return asciiBytes(`version: 0\ntopic_id: ${uuidToBase64(topicId)}`);
}

export function decodePartitionMetadata(bytes: Uint8Array): Uuid | undefined {
  const match = /^version: 0\s+topic_id: (\S{22,24})\s*$/.exec(asciiText(bytes));
  return match === null ? undefined : uuidFromBase64(match[1]!);
}

function encodeLines(lines: readonly string[]): Uint8Array {
  return asciiBytes(`${[VERSION, String(lines.length), ...lines].join('\n')}\n`);
}

function decodeLines<T>(
  bytes: Uint8Array,
  width: number,
  decode: (fields: string[]) => T | undefined,
): T[] | undefined {
  const [version, count, ...lines] = asciiText(bytes).trimEnd().split('\n');
  if (version !== VERSION || count === undefined || Number(count) !== lines.length)
    return undefined;
  const entries: T[] = [];
  for (const line of lines) {
    const fields = line.split(/\s+/);
    const entry = fields.length === width ? decode(fields) : undefined;
    if (entry === undefined) return undefined;
    entries.push(entry);
  }
  return entries;
}
