/** Tests the binary format of the records that describe share groups in __consumer_offsets. */
import type { Uuid } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { decodeRecord, encodeRecord } from '../../all-kinds/records.ts';
import type { ShareGroupRecord } from './group-records.ts';

const TOPIC = '11111111111111111111111111111111' as Uuid;
const assigned = new Map([[TOPIC, [0, 2]]]);
const named = new Map([[TOPIC, { name: 'orders', partitions: [0, 1] }]]);
const group = { groupId: 'workers' };
const member = { ...group, memberId: 'm' };
const hex = (bytes: Uint8Array | null): string | null =>
  bytes && Buffer.from(bytes).toString('hex');

/**
 * Each record with the expected bytes of its key and value. A one-time check confirmed that Apache Kafka 4.3.1 decodes
 * these bytes to the same records.
 */
const records: readonly (readonly [ShareGroupRecord, key: string, value: string])[] = [
  [
    {
      type: 'shareGroupMember',
      ...member,
      value: { rackId: null, clientId: 'c', clientHost: '/h', topics: ['orders'] },
    },
    '000a0007776f726b65727300016d',
    '0000000263032f6802076f726465727300',
  ],
  [
    { type: 'shareGroupEpoch', ...group, value: { epoch: 4, metadataHash: 9 } },
    '000b0007776f726b657273',
    '000000000004000000000000000900',
  ],
  [
    { type: 'shareGroupTargetEpoch', ...group, value: { epoch: 4, timestampMs: 77 } },
    '000c0007776f726b657273',
    '000000000004010008000000000000004d',
  ],
  [
    { type: 'shareGroupTarget', ...member, value: assigned },
    '000d0007776f726b65727300016d',
    '000002111111111111111111111111111111110300000000000000020000',
  ],
  [
    { type: 'shareGroupAssignment', ...member, value: { epoch: 4, previousEpoch: 3, assigned } },
    '000e0007776f726b65727300016d',
    '000000000004000000030002111111111111111111111111111111110300000000000000020000',
  ],
  [
    {
      type: 'shareGroupPartitions',
      ...group,
      value: { initializing: named, initialized: named, deleting: new Map([[TOPIC, 'orders']]) },
    },
    '000f0007776f726b657273',
    '00000211111111111111111111111111111111076f7264657273030000000000000001000211111111111111111111111111111111076f7264657273030000000000000001000211111111111111111111111111111111076f72646572730000',
  ],
];

it.each(records)(
  'a record has the bytes that Apache Kafka reads: %o',
  (record, keyHex, valueHex) => {
    const encoded = encodeRecord(record);
    expect([hex(encoded.key), hex(encoded.value)]).toEqual([keyHex, valueHex]);
    expect(decodeRecord(encoded.key, encoded.value)).toEqual(record);
    const tombstone = encodeRecord({ ...record, value: null } as ShareGroupRecord);
    expect(decodeRecord(tombstone.key, tombstone.value)).toEqual({ ...record, value: null });
  },
);
