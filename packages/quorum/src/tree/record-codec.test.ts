import * as fc from 'fast-check';
import { runs } from '@odradek/ports/testing';
import { utf8Encode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { QuorumError } from '../errors.ts';
import { sessionId } from './node.ts';
import { decodeRecord, encodeRecord } from './record-codec.ts';
import type { TreeRecord } from './record.ts';

const text = fc.string({ minLength: 1, maxLength: 20 }).map((it) => `/${it}`);
const value = fc.uint8Array({ maxLength: 3000 });
const session = fc.nat({ max: Number.MAX_SAFE_INTEGER }).map(sessionId);
const attributes = fc.record({
  acl: fc.array(fc.record({ permissions: fc.integer(), scheme: text, id: text })),
  aclVersion: fc.integer({ min: 1 }),
  isContainer: fc.boolean(),
  ttlMs: fc.nat(),
});
const imported = fc.record({
  version: fc.nat(),
  childrenVersion: fc.nat(),
  createdMs: fc.nat(),
  modifiedMs: fc.nat(),
});
const isValueNull = fc.constant(true);
const record: fc.Arbitrary<TreeRecord> = fc.oneof(
  fc.record({
    type: fc.constant('nodeCreated' as const),
    path: text,
    value,
    ephemeralOwner: fc.option(session),
  }),
  fc.record({ type: fc.constant('nodeChanged' as const), path: text, value }),
  fc.record({ type: fc.constant('nodeDeleted' as const), path: text }),
  fc.record({ type: fc.constant('sessionOpened' as const), timeoutMs: fc.nat() }),
  fc.record({
    type: fc.constant('sessionClosed' as const),
    sessionId: session,
    end: fc.constantFrom('closed' as const, 'expired' as const),
  }),
  fc.constant({ type: 'noOp' as const }),
  fc.record({
    type: fc.constant('nodeCreated' as const),
    path: text,
    value,
    ephemeralOwner: fc.constant(null),
    isValueNull,
    attributes,
    imported,
  }),
  fc.record({ type: fc.constant('nodeChanged' as const), path: text, value, isValueNull }),
  fc.record({ type: fc.constant('aclChanged' as const), path: text, attributes }),
  fc.record({
    type: fc.constant('sessionOpened' as const),
    timeoutMs: fc.nat(),
    password: fc.uint8Array({ minLength: 1 }),
  }),
);

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
const kindOf = (bytes: Uint8Array): string | undefined => {
  try {
    decodeRecord(bytes, 'the record');
    return undefined;
  } catch (error) {
    expect(error).toBeInstanceOf(QuorumError);
    return (error as QuorumError).kind;
  }
};

describe('an encoded record', () => {
  it('is decoded to the same record', async () => {
    await fc.assert(
      fc.property(
        record,
        (it) => void expect(decodeRecord(encodeRecord(it), 'a record')).toEqual(it),
      ),
    );
  });

  it('has a fixed layout', () => {
    const value = utf8Encode('v');
    const owner = sessionId(7);
    expect(
      hex(encodeRecord({ type: 'nodeCreated', path: '/a', value, ephemeralOwner: null })),
    ).toBe('6f0100032f61027600');
    expect(
      hex(encodeRecord({ type: 'nodeCreated', path: '/a', value, ephemeralOwner: owner })),
    ).toBe('6f0100032f610276010008' + '0000000000000007');
    expect(hex(encodeRecord({ type: 'nodeChanged', path: '/a', value }))).toBe(
      '6f0200032f61027600',
    );
    expect(hex(encodeRecord({ type: 'nodeDeleted', path: '/a' }))).toBe('6f0300032f6100');
    expect(hex(encodeRecord({ type: 'sessionOpened', timeoutMs: 6000 }))).toBe('6f04000000177000');
    expect(hex(encodeRecord({ type: 'sessionClosed', sessionId: owner, end: 'expired' }))).toBe(
      '6f050000000000000000070100',
    );
    expect(hex(encodeRecord({ type: 'noOp' }))).toBe('6f060000');
  });

  it('is rejected if its type, version or frame version is unknown', () => {
    expect(kindOf(Uint8Array.of(0x6f, 8, 0, 0))).toBe('unknownRecord');
    expect(kindOf(Uint8Array.of(0x6f, 6, 1, 0))).toBe('unknownRecord');
    // Kafka's own frame.
    expect(kindOf(Uint8Array.of(1, 6, 0, 0))).toBe('unknownRecord');
    expect(() => decodeRecord(Uint8Array.of(0x6f, 8, 0, 0), 'the record at offset 12')).toThrow(
      /offset 12 is of type 8, version 0/,
    );
  });

  it('is corrupt if bytes are missing or left over', () => {
    expect(kindOf(new Uint8Array(0))).toBe('corrupt');
    const bytes = encodeRecord({ type: 'nodeDeleted', path: '/a' });
    expect(kindOf(bytes.subarray(0, -1))).toBe('corrupt');
    expect(kindOf(Uint8Array.of(...bytes, 0))).toBe('corrupt');
    expect(kindOf(Uint8Array.of(0x6f, 5, 0, ...new Uint8Array(8), 2, 0))).toBe('corrupt');
  });

  it('never causes another error, whatever its bytes are', async () => {
    await fc.assert(
      fc.property(record, fc.nat(), fc.nat(255), (it, at, byte) => {
        const bytes = encodeRecord(it).slice();
        bytes[at % bytes.length] = byte;
        kindOf(bytes);
      }),
      { numRuns: runs(300) },
    );
  });

  it('shares no memory with the decoded record', () => {
    const bytes = encodeRecord({ type: 'nodeChanged', path: '/a', value: utf8Encode('value') });
    const read = decodeRecord(bytes, 'a record');
    bytes.fill(0);
    expect(read).toEqual({ type: 'nodeChanged', path: '/a', value: utf8Encode('value') });
  });
});
