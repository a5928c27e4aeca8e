import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { envelopeOf, recordOf } from './envelope.ts';

const bytes = () => fc.uint8Array({ maxLength: 20 });
const nullable = () => fc.option(bytes(), { nil: null });

describe('an envelope', () => {
  it('keeps key, value, headers and timestamp of a record, for any bytes', async () => {
    await fc.assert(
      fc.property(
        nullable(),
        nullable(),
        fc.array(fc.record({ key: fc.string(), value: nullable() }), { maxLength: 3 }),
        fc.nat(),
        (key, value, headers, timestampMs) => {
          const record = {
            partition: 1,
            offset: 2,
            timestampMs,
            key,
            value,
            headers,
            leaderEpoch: 0,
          };
          const again = recordOf(JSON.stringify(envelopeOf('t', record)));
          const plain = (it: Uint8Array | null | undefined) => (it ? [...it] : null);
          expect(plain(again.key)).toEqual(plain(key));
          expect(plain(again.value)).toEqual(plain(value));
          expect(again.timestampMs).toBe(timestampMs);
          expect((again.headers ?? []).map((it) => [it.key, plain(it.value)])).toEqual(
            headers.map((it) => [it.key, plain(it.value)]),
          );
        },
      ),
    );
  });

  it('accepts any JSON as the value, and an object as the headers', () => {
    const { key, value, headers } = recordOf('{"key":7,"value":{"a":[1]},"headers":{"h":"x"}}');
    expect(Buffer.from(key!).toString()).toBe('7');
    expect(Buffer.from(value!).toString()).toBe('{"a":[1]}');
    expect(headers).toEqual([{ key: 'h', value: new TextEncoder().encode('x') }]);
  });

  it('keeps all digits of numbers', () => {
    const { key, value, timestampMs } = recordOf(
      '{"key":1234567890123456789,"value":{"id":1234567890123456789,"price":1.50},"timestamp":1.7e12}',
    );
    expect(Buffer.from(key!).toString()).toBe('1234567890123456789');
    expect(Buffer.from(value!).toString()).toBe('{"id":1234567890123456789,"price":1.50}');
    expect(timestampMs).toBe(1_700_000_000_000);
  });

  it.each([
    ['{', 'invalid JSON'],
    ['[1]', 'expected a JSON object'],
    ['{"key":"a"}', 'value and valueBase64 are missing'],
    ['{"value":"a","timestamp":"now"}', 'timestamp is not a number'],
    ['{"value":"a","headers":[1]}', 'a header needs a name'],
    ['{"value":"a","headers":1}', 'headers must be a list'],
  ])('rejects %s: %s', (json, reason) => {
    expect(() => recordOf(json)).toThrow(reason);
  });
});
