/** Tests `from: { last }` on a compacted log, in which many offsets have no record. */
import { BatchView, crc32cJs, filterBatch } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { Cluster } from '../cluster/cluster.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { Bus } from './bus.ts';

const KEPT = [2, 3, 40, 41, 97];

it.each([1, 2, 4, 5, 9])('`last: %i` counts records and not offsets', async (last) => {
  const broker = new FakeBroker();
  broker.createTopic('rows', 1);
  const bus = new Bus(new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] }));
  const sends = Array.from({ length: 100 }, (_, value) => bus.send('rows', { value }));
  await broker.clock.runUntil(Promise.all(sends));
  const { batches } = broker.topics.get('rows')![0]!;
  const compacted = batches.flatMap(
    (bytes) =>
      filterBatch(new BatchView(bytes), {
        keep: ({ offset }) => KEPT.includes(offset),
        whenEmpty: 'drop',
        crc32c: crc32cJs,
      }).bytes ?? [],
  );
  batches.splice(0, Infinity, ...compacted);
  const seen: unknown[] = [];
  await broker.clock.runUntil(
    bus.consume('rows', { from: { last } }).each(({ value }) => {
      seen.push(value);
      if (value === KEPT.at(-1)) void bus.close();
    }),
  );
  expect(seen).toEqual(KEPT.slice(-last));
});
