import { utf8Decode, utf8Encode } from '@odradek/protocol';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readMessage } from '../v1/read-message.ts';
import { writeMessage } from '../v1/write-message.ts';
import { ByteReader } from '../values/bytes.ts';
import { atOnce } from '../values/pace.ts';
import { readValue } from '../values/read-value.ts';
import { NO_VALUES, described, list, mapOf, type Value } from '../values/value.ts';
import { encodeValue } from '../values/write-value.ts';
import { fromRecord } from './from-record.ts';
import type { Message } from './message.ts';
import { toRecord } from './to-record.ts';

const AMQP_VALUE = 0x77;
const typed = <T>(type: string, values: fc.Arbitrary<T>): fc.Arbitrary<Value> =>
  values.map((value) => ({ type, value }) as Value);
const text = fc.string({ unit: 'grapheme' });
/** A JSON object does not keep the order of names that are whole numbers. */
const names = fc.oneof(
  text.filter((it) => !/^\d+$/.test(it)),
  fc.constantFrom('amqp.body', 'amqp.types', 'amqp.subject', '__proto__'),
);

const { value } = fc.letrec<{ value: Value }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.oneof(fc.constant(null), fc.boolean(), text, fc.uint8Array()),
    typed('ubyte', fc.nat(255)),
    typed('int', fc.integer()),
    typed('uint', fc.nat(2 ** 32 - 1)),
    typed('long', fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
    typed('ulong', fc.bigInt(0n, 2n ** 64n - 1n)),
    typed('timestamp', fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)),
    typed('float', fc.float()),
    typed('double', fc.double()),
    typed('symbol', fc.string()),
    typed('uuid', fc.uuid()),
    fc.array(tie('value'), { maxLength: 3 }).map(list),
    fc
      .uniqueArray(fc.tuple(names, tie('value')), { maxLength: 3, selector: ([key]) => key })
      .map((it) => mapOf(it)),
    fc.tuple(tie('value'), tie('value')).map((entry): Value => ({ type: 'map', entries: [entry] })),
    tie('value').map((it) => described(7, it)),
  ),
}));
const table = fc.array(fc.tuple(names, value), { maxLength: 4 }).map((entries) => new Map(entries));

const stored = (message: Message): Message =>
  fromRecord(toRecord(message) as Parameters<typeof fromRecord>[0]);

const encoded = (message: Message): Uint8Array => atOnce(writeMessage(message));
const decoded = (bytes: Uint8Array): Message => atOnce(readMessage(bytes)).message;

describe('a value', () => {
  it('is decoded as it was encoded', async () => {
    await fc.assert(
      fc.property(
        value,
        (given) => void expect(readValue(new ByteReader(encodeValue(given)))).toEqual(given),
      ),
    );
  });

  it('is refused if it is cut off', async () => {
    await fc.assert(
      fc.property(value, fc.nat(), (given, cut) => {
        const bytes = encodeValue(given);
        expect(() => readValue(new ByteReader(bytes.subarray(0, cut % bytes.length)))).toThrow(/./);
      }),
    );
  });
});

describe('a message in a record', () => {
  it('keeps the values and types of its properties, annotations and footer', async () => {
    await fc.assert(
      fc.property(table, table, table, (properties, annotations, footer) => {
        const body = { kind: 'data', bytes: Uint8Array.of(255) } as const;
        const message = { fields: new Map(), properties, annotations, footer, body };
        expect(stored(message)).toEqual(message);
      }),
    );
  });

  it('keeps the encoding of a typed body', async () => {
    await fc.assert(
      fc.property(value, (body) => {
        const message = decoded(encodeValue(described(AMQP_VALUE, body)));
        expect(encoded(stored(message))).toEqual(encoded(message));
      }),
    );
  });

  it('has a map as plain JSON', () => {
    const body = mapOf([['items', list([{ type: 'int', value: 2 }, 'tea'])]]);
    const record = toRecord(decoded(encodeValue(described(AMQP_VALUE, body))));
    expect(utf8Decode(record.value!)).toBe('{"items":[2,"tea"]}');
  });
});

describe('a record of a Kafka client', () => {
  it('becomes a message with text where its bytes are UTF-8', () => {
    const headers = [
      { key: 'region', value: utf8Encode('eu') },
      { key: 'trace', value: Uint8Array.of(255) },
    ];
    expect(fromRecord({ key: utf8Encode('42'), value: utf8Encode('tea'), headers })).toEqual({
      fields: new Map([['group-id', '42']]),
      properties: new Map<string, Value>([
        ['region', 'eu'],
        ['trace', Uint8Array.of(255)],
      ]),
      annotations: NO_VALUES,
      footer: NO_VALUES,
      body: { kind: 'text', bytes: utf8Encode('tea') },
    });
  });

  it('can be sent whatever its headers contain', async () => {
    const bytes = fc.oneof(
      fc.constant(null),
      fc.uint8Array(),
      fc
        .oneof(
          fc.json(),
          fc.constantFrom('value', 'sequence', 'sections', '{"amqp.body":"int","a":"uuid"}'),
        )
        .map(utf8Encode),
    );
    const key = fc.constantFrom(
      'a',
      'amqp.body',
      'amqp.types',
      'amqp.priority',
      'amqp.durable',
      'amqp.creation-time',
    );
    const record = fc.record({
      key: bytes,
      value: bytes,
      headers: fc.array(fc.record({ key, value: bytes })),
    });
    await fc.assert(
      fc.property(
        record,
        (given) => void expect(decoded(encoded(fromRecord(given)))).toHaveProperty('body'),
      ),
    );
  });
});
