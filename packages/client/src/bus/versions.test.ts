import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { describe, expect, it } from 'vitest';
import type { ProducerRecord } from '../producer/producer-options.ts';
import { decodeMessage } from './message.ts';
import { toRecord } from './outgoing.ts';
import { topic } from './topic.ts';
import { VERSION_HEADER, lifted, versionOf, withVersion, type Migration } from './versions.ts';

const stored = (value: unknown, version: number) => ({
  value: utf8Encode(JSON.stringify(value)),
  headers: withVersion([], version),
});
const withSteps = (...steps: Migration[]) =>
  topic('t', {
    version: steps.length + 1,
    migrate: Object.fromEntries(steps.map((step, at) => [at + 2, step])),
  });
const place = { topic: 't', partition: 0, offset: 7, timestampMs: 1, leaderEpoch: 0, key: null };

describe('a migration', () => {
  it.each<[string, Migration, unknown, unknown]>([
    ['adds a missing field', { add: { a: 1, b: 1 } }, { a: null }, { a: null, b: 1 }],
    ['computes an added field', { add: { b: ({ a }) => a + 1 } }, { a: 1 }, { a: 1, b: 2 }],
    ['swaps two names', { rename: { a: 'b', b: 'a' } }, { a: 1, b: 2 }, { a: 2, b: 1 }],
    ['lets a renamed field win', { rename: { a: 'b' } }, { a: 1, b: 2 }, { b: 1 }],
    [
      'converts by the new name',
      { rename: { a: 'b' }, convert: { b: String } },
      { a: 1 },
      { b: '1' },
    ],
    ['converts no missing field', { convert: { a: String } }, {}, {}],
    ['removes last', { add: { b: ({ a }) => a }, remove: ['a'] }, { a: 1 }, { b: 1 }],
    ['is a function', (text) => ({ text }), 'hi', { text: 'hi' }],
    ['keeps a field with an inherited name', { rename: {} }, { toString: 1 }, { toString: 1 }],
  ])('%s', (_, migration, before, after) => {
    const { value } = lifted(withSteps(migration), stored(before, 1));
    expect(JSON.parse(utf8Decode(value))).toEqual(after);
  });

  it('runs from the version of the record on', async () => {
    const numbers = withSteps(
      (number) => number + 1,
      (number) => number * 10,
    );
    const read = async (version: number) =>
      (await decodeMessage(numbers, { ...place, ...stored(1, version) } as never)).value;
    expect([await read(1), await read(2), await read(3)]).toEqual([20, 10, 1]);
    await expect(read(4)).rejects.toThrow(/offset 7: t: version 4 .* newer version/);
  });

  it('fails with its cause', () => {
    const failing = withSteps(({ name }) => name.trim());
    expect(() => lifted(failing, stored({}, 1))).toThrow(/version 1 cannot be read as 2: .*trim/);
    const incomplete = topic('t', { version: 2 });
    expect(() => lifted(incomplete, stored({}, 1))).toThrow(/nothing for version 2/);
    for (const text of ['x', '1.5', '-1', '0']) {
      const headers = [{ key: VERSION_HEADER, value: utf8Encode(text) }];
      expect(() => lifted(withSteps({}), { value: utf8Encode('{}'), headers })).toThrow(/cannot/);
    }
  });
});

describe('a record', () => {
  it('has the version of its topic once, unless that is the first', () => {
    const headers = withVersion([{ key: 'own', value: null }], 2);
    const record = toRecord(withSteps({}, {}), { value: 1, headers }) as ProducerRecord;
    expect(record.headers!.map(({ key }) => key)).toEqual(['own', VERSION_HEADER]);
    expect(versionOf({ headers: record.headers! })).toBe(3);
    expect(toRecord(topic('t', { version: 1 }), { value: 1 })).not.toHaveProperty('headers');
  });

  it('is read as it is by a program that names no version', async () => {
    const message = await decodeMessage(topic('t'), { ...place, ...stored(5, 3) } as never);
    expect(message).toMatchObject({ value: 5, headers: [{ key: VERSION_HEADER }] });
  });
});
