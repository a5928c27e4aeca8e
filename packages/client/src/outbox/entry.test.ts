import { utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import type { ReadRecord } from '../reader/read-options.ts';
import { toEntry, toLocalRecord } from './entry.ts';

const stored = (record: Partial<ReadRecord>): ReadRecord =>
  ({ offset: 7, timestampMs: 1, key: null, value: null, headers: [], ...record }) as ReadRecord;

it('an entry of an outbox says how its topic is created', () => {
  const record = { value: utf8Encode('v'), partition: 2 };
  const { headers } = toLocalRecord('notes', record, { keep: { ms: 5 }, partitions: 3 });
  expect(toEntry(stored({ headers } as Partial<ReadRecord>))).toMatchObject({
    topic: 'notes',
    partition: 2,
    settings: { keep: { ms: 5 }, partitions: 3 },
  });
  expect(() => toLocalRecord('notes', record, { partitions: -1 })).toThrow(RangeError);
});

it('an entry that an earlier version has stored can be read', () => {
  const route = {
    key: 'odradek.outbox.route',
    value: utf8Encode('{"topic":"notes","partition":2}'),
  };
  const { topic, partition, settings } = toEntry(stored({ headers: [route] }));
  expect({ topic, partition, settings }).toEqual({ topic: 'notes', partition: 2 });
});
