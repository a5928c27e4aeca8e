/** For programs that read and write the topics of an app with a Kafka client. */
import { utf8Encode } from '@odradek/protocol/utf8';
import { SEPARATOR, parseRecordKey, problemOfKey, problemOfRoom } from './keys.ts';
import { partitionOfRoom as partitionOfValidRoom } from './partition.ts';

/**
 * Returns the Kafka key of a record in a room. With a `key`, the record also needs the partition of `partitionOfRoom`.
 *
 * @throws RangeError when the room or the key is invalid
 */
export function keyOfRoom(room: string, key: string | null = null): string {
  const problem = problemOfRoom(room) ?? (key === null ? undefined : problemOfKey(key));
  if (problem !== undefined) throw new RangeError(problem);
  return key === null ? room : room + SEPARATOR + key;
}

/** Returns the room of a Kafka key, and the key within the room. */
export const roomOfKey = (
  kafkaKey: string | Uint8Array,
): { readonly room: string; readonly key: string | null } =>
  parseRecordKey(typeof kafkaKey === 'string' ? utf8Encode(kafkaKey) : kafkaKey);

/**
 * Returns the partition of all records of a room. Kafka's default partitioner chooses it for the room's name.
 *
 * @throws RangeError when the room or the number of partitions is invalid
 */
export function partitionOfRoom(room: string, partitionCount: number): number {
  if (!Number.isInteger(partitionCount) || partitionCount < 1)
    throw new RangeError(`a topic cannot have ${partitionCount} partitions`);
  return partitionOfValidRoom(keyOfRoom(room), partitionCount);
}
