/**
 * Tests the binary format of the share coordinator's records by comparing them with fixed byte sequences. A one-time
 * check confirmed that Apache Kafka 4.3.1 decodes these bytes to the same values as Odradek does.
 */
import type { Uuid } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { decodeShareState, encodeShareState } from './records.ts';
import type { ShareStateRecord } from './share-state.ts';

const key = {
  groupId: 'workers',
  topicId: '11111111111111111111111111111111' as Uuid,
  partition: 3,
};
const batches = [{ firstOffset: 5, lastOffset: 9, deliveryState: 2, deliveryCount: 1 }] as const;
const common = {
  snapshotEpoch: 1,
  leaderEpoch: 3,
  startOffset: 4,
  deliveryCompleteCount: 5,
  batches,
};
const hex = (bytes: Uint8Array | null): string | null =>
  bytes && Buffer.from(bytes).toString('hex');

const records: readonly (readonly [ShareStateRecord, key: string, value: string | null])[] = [
  [
    {
      type: 'snapshot',
      key,
      value: { ...common, stateEpoch: 2, createTimestampMs: 6, writeTimestampMs: 7 },
    },
    '00000007776f726b6572731111111111111111111111111111111100000003',
    '000000000001000000020000000300000000000000040000000000000006000000000000000702000000000000000500000000000000090200010001000400000005',
  ],
  [
    { type: 'update', key, value: common },
    '00010007776f726b6572731111111111111111111111111111111100000003',
    '00000000000100000003000000000000000402000000000000000500000000000000090200010001000400000005',
  ],
  [
    { type: 'snapshot', key, value: null },
    '00000007776f726b6572731111111111111111111111111111111100000003',
    null,
  ],
];

it.each(records)(
  'a record has the bytes that Apache Kafka reads: %o',
  (record, keyHex, valueHex) => {
    const encoded = encodeShareState(record);
    expect([hex(encoded.key), hex(encoded.value)]).toEqual([keyHex, valueHex]);
    expect(decodeShareState(encoded.key, encoded.value)).toEqual(record);
  },
);
