/**
 * Contains KafkaJS's partitioners, which choose the partition of each message. If a message specifies a partition, that
 * partition is used. Otherwise the hash of the message's key determines the partition. Messages with neither a
 * partition nor a key are distributed round-robin. The partitioners differ in the hash function.
 */
import type { Random } from '@odradek/ports';
import { murmur2 } from '../producer/murmur2.ts';
import { toBytes } from './bytes.ts';
import type { ICustomPartitioner } from './types.ts';

type Hash = (bytes: Uint8Array) => number;

const toPositive = (hash: number): number => hash & 0x7fffffff;

const inTurn =
  (hash: Hash, random?: Random): ICustomPartitioner =>
  () => {
    const turns = new Map<string, number>();
    return ({ topic, partitionMetadata, message: { key, partition } }) => {
      if (partition !== undefined && partition !== null) return partition;
      if (key !== undefined && key !== null)
        return toPositive(hash(toBytes(key)!)) % partitionMetadata.length;
      const turn = (turns.get(topic) ?? random?.uint32() ?? 0) + 1;
      turns.set(topic, turn);
      // Messages without a key go to the partitions that have a leader.
      const led = partitionMetadata.filter(({ leader }) => leader >= 0);
      return led.length > 0
        ? led[toPositive(turn) % led.length]!.partitionId
        : toPositive(turn) % partitionMetadata.length;
    };
  };

/** Starts at a random partition, so that many producers do not all begin with the same one. */
export const defaultPartitionerFor = (random: Random): ICustomPartitioner =>
  inTurn(murmur2, random);

/** Functions that choose the partition of a message, for the producer's option `createPartitioner`. */
export const Partitioners = {
  /** Hashes keys as Java clients do. */
  DefaultPartitioner: /*@__PURE__*/ inTurn(murmur2),
  /** Hashes keys as KafkaJS before 2.0 did. Use it for topics that were written then. */
  LegacyPartitioner: /*@__PURE__*/ inTurn(legacyMurmur2),
  /** The same as `DefaultPartitioner`, under the name that it had before KafkaJS 2.0. */
  JavaCompatiblePartitioner: /*@__PURE__*/ inTurn(murmur2),
};

const SEED = 0x9747b28c;
const M = 0x5bd1e995;

/**
 * Murmur2 with two errors: JavaScript's `*` loses low bits above 2^53, and the last partial word is mixed in twice. The
 * errors must stay, because the keys of old topics are in the partitions that this function calculates.
 */
function legacyMurmur2(bytes: Uint8Array): number {
  const { length } = bytes;
  const byte = (at: number): number => bytes[at] ?? 0;
  let hash = SEED ^ length;
  for (let at = 0; at < length; at += 4) {
    let word = byte(at) + (byte(at + 1) << 8) + (byte(at + 2) << 16) + (byte(at + 3) << 24);
    word *= M;
    word ^= word >>> 24;
    word *= M;
    hash *= M;
    hash ^= word;
  }
  const whole = length & ~3;
  const rest = length - whole;
  if (rest >= 3) hash ^= byte(whole + 2) << 16;
  if (rest >= 2) hash ^= byte(whole + 1) << 8;
  if (rest >= 1) {
    hash ^= byte(whole);
    hash *= M;
  }
  hash ^= hash >>> 13;
  hash *= M;
  return hash ^ (hash >>> 15);
}
