import { partitionOfKey } from '@odradek/client/murmur2';
import { utf8Encode } from '@odradek/protocol/utf8';

/** The partition that Kafka's producer chooses for a record whose key is the name of the room. */
export const partitionOfRoom = (room: string, partitionCount: number): number =>
  partitionCount === 1 ? 0 : partitionOfKey(utf8Encode(room), partitionCount);
