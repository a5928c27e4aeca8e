/**
 * Encodes and decodes the control records of the metadata log, in Kafka's formats. They describe the quorum and do not
 * change the metadata itself. There are two types:
 *
 * - LeaderChange is the first record that a new leader writes in its epoch.
 * - Voters lists all voters of the quorum, and replaces the previous list.
 */
import { joined } from '@odradek/ports/joined';
import { buildBatch, encode, message } from '@odradek/protocol';
import { array, int16, int32, uuid } from '@odradek/protocol/schema';
import type { BatchView, LeaderEpoch, NodeId, Offset, RecordView } from '@odradek/protocol';
import { offset, recordsIn } from '@odradek/protocol';
import type { Crc32c } from '@odradek/ports';
import { QuorumError } from '../errors.ts';
import { decodeVoters, encodeVoters } from './voters-record.ts';
import type { VoterSet } from './voters.ts';

const voter = () => ({ voterId: int32(), voterDirectoryId: uuid({ since: 1 }) });

const leaderChangeMessage = /*@__PURE__*/ message(
  { name: 'LeaderChangeMessage', versions: [0, 1], flexible: 0 },
  () => ({
    version: int16(),
    leaderId: int32(),
    voters: array(voter()),
    grantingVoters: array(voter()),
  }),
);

const VERSION = 1;
const KEY_BYTES = 4;
/** Numbers of Kafka's ControlRecordType. */
const LEADER_CHANGE = 2;
const KRAFT_VOTERS = 6;

export interface LeaderChange {
  readonly epoch: LeaderEpoch;
  readonly leaderId: NodeId;
  readonly voters: VoterSet;
  readonly granted: readonly NodeId[];
  /**
   * The first leader of a new quorum writes the voters into the same batch, so that no member ever has one record
   * without the other.
   */
  readonly isFirst: boolean;
}

interface Position {
  readonly baseOffset: Offset;
  readonly timestampMs: number;
}

/**
 * Opens a leader's epoch. When this batch is committed, everything before it is committed as well. A leader must not
 * commit records of older epochs by counting their copies (Raft, section 5.4.2).
 */
export function leaderChangeBatch(change: LeaderChange, at: Position, crc32c: Crc32c): Uint8Array {
  const { voters, granted } = change;
  const named = voters.map(({ id, directoryId }) => ({
    voterId: id,
    voterDirectoryId: directoryId,
  }));
  const value = encode(leaderChangeMessage, VERSION, {
    version: VERSION,
    leaderId: change.leaderId,
    voters: named,
    grantingVoters: named.filter((it) => granted.includes(it.voterId as NodeId)),
  });
  const records = [{ type: LEADER_CHANGE, value: joined(value) }];
  if (change.isFirst) records.push({ type: KRAFT_VOTERS, value: encodeVoters(voters) });
  return controlBatch(records, change.epoch, at, crc32c);
}

/** Creates the record that sets the voters from its offset on. */
export function votersBatch(
  voters: VoterSet,
  epoch: LeaderEpoch,
  at: Position,
  crc32c: Crc32c,
): Uint8Array {
  return controlBatch([{ type: KRAFT_VOTERS, value: encodeVoters(voters) }], epoch, at, crc32c);
}

/** Returns the sets of voters in a control batch, with the offsets from which they apply. Throws QuorumError. */
export function votersIn(batch: BatchView): { at: Offset; voters: VoterSet }[] {
  const found: { at: Offset; voters: VoterSet }[] = [];
  for (const record of recordsIn(batch)) {
    if (typeOf(record) === KRAFT_VOTERS)
      found.push({
        at: offset(record.offset),
        voters: decodeVoters(
          record.value ?? new Uint8Array(0),
          `at offset ${record.offset} of the metadata log`,
        ),
      });
  }
  return found;
}

/** Rejects a control record of an unknown type, because it may require a change that this version cannot make. */
export function assertKnownControlRecord(record: RecordView): void {
  const type = typeOf(record);
  if (type === LEADER_CHANGE || type === KRAFT_VOTERS) return;
  throw new QuorumError(
    'unknownRecord',
    `the control record at offset ${record.offset} of the metadata log is of type ${type}, which this version of Odradek ` +
      'does not support: start the version that has written it',
  );
}

function typeOf({ key, offset: at }: RecordView): number {
  if (key === null || key.length < KEY_BYTES) {
    throw new QuorumError(
      'corrupt',
      `the control record at offset ${at} of the metadata log has no type`,
    );
  }
  return new DataView(key.buffer, key.byteOffset).getInt16(2);
}

function controlBatch(
  records: readonly { readonly type: number; readonly value: Uint8Array }[],
  epoch: LeaderEpoch,
  { baseOffset, timestampMs }: Position,
  crc32c: Crc32c,
): Uint8Array {
  return buildBatch({
    baseOffset,
    leaderEpoch: epoch,
    isControl: true,
    records: records.map(({ type, value }) => {
      const key = new Uint8Array(KEY_BYTES);
      new DataView(key.buffer).setInt16(2, type);
      return { timestampMs, key, value };
    }),
    crc32c,
  });
}
