import { MalformedFrame } from '@odradek/protocol';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeRecords, encodeRecord } from './records.ts';

const bytes = fc.option(fc.uint8Array({ maxLength: 200, size: 'max' }));
const records = fc.record({
  offset: fc.maxSafeInteger(),
  timestampMs: fc.integer(),
  key: fc.option(fc.string()),
  author: fc.option(fc.string()),
  value: bytes,
  headers: fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 2 }),
});

it('reads what was written, and refuses a record that is cut off', async () =>
  await fc.assert(
    fc.property(records, fc.nat(), (record, cut) => {
      const body = encodeRecord(record);
      expect(decodeRecords(body)).toEqual([record]);
      const part = body.subarray(0, 1 + (cut % (body.length - 1)));
      expect(() => decodeRecords(part)).toThrow(MalformedFrame);
    }),
  ));

it.each([
  ['a varint has more than 64 bits', Array<number>(11).fill(0x80)],
  ['a varint has more than five bytes', [0, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0]],
  ['expected 4294967294 bytes', [0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0, 0]],
  ['a varint has more than 32 bits', [0, 0, 0x81, 0x80, 0x80, 0x80, 0x10, 0, 0, 0]],
])('refuses a body: %s', (reason, body) => {
  expect(() => decodeRecords(Uint8Array.from(body))).toThrow(reason);
});

it('reads a record that consists of empty headers, as a Kafka program may write it', () => {
  const headers = Array.from({ length: 50_000 }, () => ({ key: '', value: new Uint8Array() }));
  const record = { offset: 0, timestampMs: 0, key: null, author: null, value: null, headers };
  expect(decodeRecords(encodeRecord(record))[0]!.headers.length).toBe(headers.length);
});
