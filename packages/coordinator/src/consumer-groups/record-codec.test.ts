/**
 * The coordinator stores the state of consumer groups as records in __consumer_offsets. This file tests that these
 * records have Kafka's binary format.
 */
import type { Uuid } from '@odradek/protocol';
import { runs } from '@odradek/ports/testing';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeRecord, encodeRecord } from '../all-kinds/records.ts';
import type { ConsumerGroupRecord, MemberSubscription } from './group-records.ts';

const TIMESTAMP_MS = 1_700_000_000_000;
const ID = '000102030405060708090a0b0c0d0e0f';
const topicId = ID as Uuid;
const groupId = 'g';
const memberId = 'm';
const subscription: MemberSubscription = {
  instanceId: 'i',
  rackId: null,
  clientId: 'c',
  clientHost: 'h',
  rebalanceTimeoutMs: 60_000,
  topics: ['t'],
  pattern: '',
  assignor: null,
  classic: null,
};
const classic = {
  sessionTimeoutMs: 10_000,
  protocols: [{ name: 'range', metadata: Uint8Array.of(1, 2) }],
};

/** Records with their expected bytes. The bytes were written by hand from Kafka's schemas. */
const golden: readonly {
  readonly name: string;
  readonly record: ConsumerGroupRecord;
  readonly key: string;
  readonly value: string;
}[] = [
  {
    name: 'the epoch of a group',
    record: { type: 'consumerGroupEpoch', groupId, value: { epoch: 7, metadataHash: 5 } },
    key: '0003000167',
    value: '00000000000701' + '0008' + '0000000000000005',
  },
  {
    name: 'a member',
    record: { type: 'consumerGroupMember', groupId, memberId, value: subscription },
    key: '0005000167' + '00016d',
    value: '0000' + '0269000263026802027401' + '0000ea6000' + '01000100',
  },
  {
    name: 'a member with the classic protocol',
    record: {
      type: 'consumerGroupMember',
      groupId,
      memberId,
      value: { ...subscription, classic },
    },
    key: '0005000167' + '00016d',
    value:
      '0000' +
      '0269000263026802027401' +
      '0000ea6000' +
      '010011' +
      '01000027100206' +
      '72616e6765' +
      '0301020000',
  },
  {
    name: 'the epoch of a target',
    record: {
      type: 'consumerGroupTargetEpoch',
      groupId,
      value: { epoch: 7, timestampMs: TIMESTAMP_MS },
    },
    key: '0006000167',
    value: '00000000000701' + '0008' + '0000018bcfe56800',
  },
  {
    name: 'the target of a member',
    record: {
      type: 'consumerGroupTarget',
      groupId,
      memberId,
      value: new Map([[topicId, [0, 1]]]),
    },
    key: '0007000167' + '00016d',
    value: '000002' + ID + '030000000000000001' + '0000',
  },
  {
    name: 'the partitions of a member',
    record: {
      type: 'consumerGroupAssignment',
      groupId,
      memberId,
      value: {
        epoch: 7,
        previousEpoch: 6,
        state: 'unreleased',
        assigned: new Map([[topicId, new Map([[1, 5]])]]),
        revoking: new Map(),
      },
    },
    key: '0008000167' + '00016d',
    value: '0000' + '000000070000000602' + '02' + ID + '0200000001' + '0100050200000005' + '0100',
  },
  {
    name: 'the topics of a pattern',
    record: {
      type: 'consumerGroupPattern',
      groupId,
      pattern: 'w.*',
      value: { topics: ['t'], version: 0, timestampMs: TIMESTAMP_MS },
    },
    key: '0010000167' + '0003772e2a',
    value: '0000' + '020274' + '0000000000000000' + '0000018bcfe56800' + '00',
  },
];

describe('records of consumer groups', () => {
  it.each(golden)('encode and decode $name like Kafka', ({ record, key, value }) => {
    const encoded = encodeRecord(record);
    expect([hex(encoded.key), hex(encoded.value!)]).toEqual([key, value]);
    expect(decodeRecord(encoded.key, encoded.value)).toEqual(record);
    const tombstone = { ...record, value: null };
    expect(encodeRecord(tombstone)).toEqual({ key: encoded.key, value: null });
    expect(decodeRecord(encoded.key, null)).toEqual(tombstone);
  });

  it('of Kafka 4.0 have no epoch for each partition', () => {
    const { key } = encodeRecord(golden[5]!.record);
    const old = '0000' + '000000070000000600' + '02' + ID + '0200000001' + '00' + '0100';
    expect(decodeRecord(key, bytes(old))).toMatchObject({
      value: { state: 'stable', assigned: new Map([[topicId, new Map([[1, 7]])]]) },
    });
  });

  it('are unknown in a later version', () => {
    const { key } = encodeRecord(golden[0]!.record);
    expect(decodeRecord(key, bytes('0001ff'))).toEqual({
      type: 'unknown',
      reason: 'value of kind 3 and version 1',
    });
  });

  it('decode whatever was encoded', async () => {
    const text = fc.string({ unit: 'binary', maxLength: 5 });
    const nullable = fc.option(text);
    const member = fc.record({
      instanceId: nullable,
      rackId: nullable,
      clientId: text,
      clientHost: text,
      rebalanceTimeoutMs: fc.integer(),
      topics: fc.array(text),
      pattern: text,
      assignor: nullable,
      classic: fc.option(
        fc.record({
          sessionTimeoutMs: fc.integer(),
          protocols: fc.array(fc.record({ name: text, metadata: fc.uint8Array() })),
        }),
      ),
    });
    await fc.assert(
      fc.property(member, (value) => {
        const record = { type: 'consumerGroupMember', groupId, memberId, value } as const;
        const encoded = encodeRecord(record);
        expect(decodeRecord(encoded.key, encoded.value)).toEqual(record);
      }),
      { numRuns: runs(100) },
    );
  });
});

function hex(encoded: Uint8Array): string {
  return [...encoded].map((it) => it.toString(16).padStart(2, '0')).join('');
}

function bytes(text: string): Uint8Array {
  return Uint8Array.from(text.match(/../g)!, (it) => Number.parseInt(it, 16));
}
