/**
 * Encodes and decodes Kafka's VotersRecord (KIP-853). This control record lists all voters of the quorum. Each new list
 * in the log replaces the previous list.
 */
import { joined } from '@odradek/ports/joined';
import { decode, encode, message, nodeId, Reader } from '@odradek/protocol';
import { array, int16, int32, string, struct, uint16, uuid } from '@odradek/protocol/schema';
import { QuorumError } from '../errors.ts';
import type { VoterSet } from './voters.ts';

const votersRecord = /*@__PURE__*/ message(
  { name: 'VotersRecord', versions: [0, 0], flexible: 0 },
  () => ({
    version: int16(),
    voters: array({
      voterId: int32(),
      voterDirectoryId: uuid(),
      endpoints: array({ name: string(), host: string(), port: uint16() }),
      kRaftVersionFeature: struct({ minSupportedVersion: int16(), maxSupportedVersion: int16() }),
    }),
  }),
);

const VERSION = 0;
/** The value of kraft.version in which voters have directory ids and change by records. */
const KRAFT_VERSION = 1;

export function encodeVoters(voters: VoterSet): Uint8Array {
  return joined(
    encode(votersRecord, VERSION, {
      version: VERSION,
      voters: voters.map(({ id, directoryId, endpoints = [] }) => ({
        voterId: id,
        voterDirectoryId: directoryId,
        endpoints: [...endpoints],
        kRaftVersionFeature: {
          minSupportedVersion: KRAFT_VERSION,
          maxSupportedVersion: KRAFT_VERSION,
        },
      })),
    }),
  );
}

/** `subject` names the position of the bytes in error messages. Throws QuorumError. */
export function decodeVoters(value: Uint8Array, subject: string): VoterSet {
  try {
    const { voters } = decode(votersRecord, VERSION, new Reader(value));
    return voters.map(({ voterId, voterDirectoryId, endpoints }) => ({
      id: nodeId(voterId),
      directoryId: voterDirectoryId,
      ...(endpoints.length === 0 ? {} : { endpoints }),
    }));
  } catch (cause) {
    throw new QuorumError(
      'corrupt',
      `the voters ${subject} cannot be decoded: restore the folder from a backup`,
      { cause },
    );
  }
}
