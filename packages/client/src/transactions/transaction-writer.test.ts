import { describe, expect, it } from 'vitest';
import { utf8Encode } from '@odradek/protocol';
import { produceApi } from '../cluster/api.ts';
import { Cluster } from '../cluster/cluster.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { PartitionCounts } from './partition-counts.ts';
import { TransactionWriter } from './transaction-writer.ts';
import type { TransactionalId } from './transactional-id.ts';

describe('the writer of a transaction', () => {
  it('writes each record, however soon it follows the previous one', async () => {
    const broker = new FakeBroker();
    broker.createTopic('t', 1);
    const cluster = new Cluster(broker.host, { bootstrap: [{ host: 'fake', port: 9092 }] });
    const id = { id: 'x', apis: { bumpsEpoch: true, produce: produceApi } };
    const writer = new TransactionWriter(
      cluster,
      id as unknown as TransactionalId,
      { producerId: 1, producerEpoch: 0 },
      new Map(),
      { timeoutMs: 60_000, partitionCounts: new PartitionCounts(cluster, false) },
    );
    const value = utf8Encode('a');
    const sent: Promise<unknown>[] = [];
    for (let turns = 0; turns < 40; turns += 1) {
      await broker.clock.runUntil(writer.send('t', { value }));
      const first = writer.send('t', { value });
      const second = first.then(async () => {
        for (let turn = 0; turn < turns; turn += 1) await undefined;
        sent.push(writer.send('t', { value }));
      });
      await broker.clock.runUntil(second);
      await broker.clock.runUntil(writer.flush());
      expect([turns, broker.topics.get('t')![0]!.endOffset]).toEqual([turns, 3 * (turns + 1)]);
    }
    await Promise.all(sent);
  });
});
