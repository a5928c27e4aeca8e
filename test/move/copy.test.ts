/** Tests what `odradek move` copies to another cluster, and in which cases it refuses to copy. */
import { Admin, Producer } from '@odradek/client';
import type { Cluster, ConsumerRecord } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { until } from '../support/until.ts';
import {
  connectTo,
  readPartition,
  startMove,
  startOdradek,
  targets,
  useProducerIds,
} from './clusters.ts';

const TOPIC = 'orders';

const plain = ({ key, value, headers, timestampMs }: ConsumerRecord) => ({
  key: key && utf8Decode(key),
  value: value && utf8Decode(value),
  headers: headers.map((it) => [it.key, it.value && utf8Decode(it.value)]),
  timestampMs,
});

describe.each(targets)('a move to $name', ({ name, start }) => {
  const startBoth = async (options = {}): Promise<{ source: Cluster; target: Cluster }> => {
    const source = connectTo(await startOdradek(options));
    const target = connectTo(await start());
    await useProducerIds(source);
    return { source, target };
  };

  it('keeps keys, values, headers, times and settings, and leaves out aborted transactions', async () => {
    const { source, target } = await startBoth();
    const configs = { 'retention.ms': '-1', 'max.message.bytes': '500000' };
    await new Admin(source).createTopic({ name: TOPIC, partitions: 2, configs });
    const transactions = new Transactions(source, { id: 'orders-writer' });
    for (let n = 0; n < 30; n++) {
      const transaction = await transactions.begin();
      void transaction.sendRecord(
        TOPIC,
        {
          partition: n % 2,
          key: utf8Encode(`key ${n}`),
          value: n % 7 === 0 ? null : utf8Encode(`value ${n}`),
          headers: [{ key: 'n', value: utf8Encode(String(n)) }],
          timestampMs: 1_000_000_000_000 + n,
        },
        n % 3 === 0 ? 'gzip' : undefined,
      );
      await (n % 5 === 0 ? transaction.abort() : transaction.commit());
    }
    const { move } = await startMove(source, target, [TOPIC]);
    await move.switchOver();
    for (const partition of [0, 1]) {
      const copied = (await readPartition(target, TOPIC, partition)).map(plain);
      expect(copied).toEqual((await readPartition(source, TOPIC, partition)).map(plain));
      expect(copied).toHaveLength(12);
    }
    const own = (await new Admin(target).topicConfig(TOPIC)).filter((it) => it.isOverride);
    expect(Object.fromEntries(own.map(({ name, value }) => [name, value]))).toEqual(configs);
  });

  it('moves groups to the same record, at every offset of a compacted topic', async () => {
    const { source, target } = await startBoth({ config: { 'log.cleaner.backoff.ms': '50' } });
    const admin = new Admin(source);
    await admin.createTopic({
      name: TOPIC,
      partitions: 1,
      configs: {
        'cleanup.policy': 'compact',
        'min.cleanable.dirty.ratio': '0.01',
        'segment.bytes': '1048576',
      },
    });
    const producer = new Producer(source, { batchBytes: 1 });
    const large = 'x'.repeat(100_000);
    for (let n = 0; n < 40; n++)
      await producer.send(TOPIC, {
        key: utf8Encode(n % 3 === 0 ? `once ${n}` : `often ${n % 4}`),
        value: utf8Encode(`${n} ${large}`),
      });
    await producer.close();
    await until(async () => (await readPartition(source, TOPIC)).length < 35);

    const groups = Array.from({ length: 41 }, (_, offset) => ({ id: `at-${offset}`, offset }));
    for (const { id, offset } of groups)
      await admin.setGroupOffsets(id, [{ topic: TOPIC, partition: 0, offset, metadata: id }]);
    const { move } = await startMove(source, target, [TOPIC]);
    await move.switchOver();
    expect(move.groupCount).toBe(groups.length);
    const [there, here] = [await readPartition(source, TOPIC), await readPartition(target, TOPIC)];
    expect(here.map(plain)).toEqual(there.map(plain));
    for (const { id, offset } of groups) {
      const [committed] = await new Admin(target).listGroupOffsets(id);
      const left = here.filter((it) => it.offset >= committed!.offset).length;
      const expected = there.filter((it) => it.offset >= offset).length;
      expect({ id: committed!.metadata, left }).toEqual({ id, left: expected });
    }
  });

  it('refuses a topic with records of others, and another number of partitions', async () => {
    const { source, target } = await startBoth();
    for (const cluster of [source, target])
      await new Admin(cluster).createTopic({ name: TOPIC, partitions: 1 });
    const producer = new Producer(target);
    await producer.send(TOPIC, { value: utf8Encode('of somebody else') });
    await producer.close();
    await expect(startMove(source, target, [TOPIC])).rejects.toThrow(
      'orders-0 at the target has records that this move has not written, from offset 0 on',
    );
    await new Admin(source).createTopic({ name: 'wide', partitions: 3 });
    await new Admin(target).createTopic({ name: 'wide', partitions: 2 });
    await expect(startMove(source, target, ['wide'])).rejects.toThrow(
      'wide has 3 partition(s) at the source, but 2 at the target',
    );
    await expect(startMove(source, source, [TOPIC])).rejects.toThrow('the same cluster');
  });

  if (name !== 'Odradek')
    it('refuses a source that cannot pause topics', async () => {
      const { source, target } = await startBoth();
      await new Admin(target).createTopic({ name: TOPIC, partitions: 1 });
      await expect(startMove(target, source, [TOPIC])).rejects.toThrow('cannot pause topics');
    });

  it('notices records that somebody writes to the copy', async () => {
    const { source, target } = await startBoth();
    await new Admin(source).createTopic({ name: TOPIC, partitions: 1 });
    const producers = [new Producer(source), new Producer(target)];
    await producers[0]!.send(TOPIC, { value: utf8Encode('first') });
    const { move } = await startMove(source, target, [TOPIC]);
    await move.follow(() => move.lag === 0);
    await producers[1]!.send(TOPIC, { value: utf8Encode('of somebody else') });
    await producers[0]!.send(TOPIC, { value: utf8Encode('second') });
    await expect(move.follow(() => false)).rejects.toThrow('orders-0 at the target has records');
    for (const producer of producers) await producer.close();
  });
});
