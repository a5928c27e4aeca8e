/**
 * Tests a share group (KIP-932) whose members crash while they work. A member accepts a record by acknowledging it as
 * processed. Each record must be accepted exactly once in the whole group. `npm run campaign -- --only queues` repeats
 * this test with new seeds.
 */
import { seededRandom } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { WireClient } from '../support/wire-client.ts';
import { emptyQueue } from './queue-crew.ts';
import { QueueLedger } from './queue-ledger.ts';
import { configureGroup, createQueue, fillQueue } from './queue-setup.ts';

const PARTITIONS = 4;
const MEMBERS = 8;
const RECORDS = 40_000;
/**
 * With short sessions, the partitions of a crashed member are soon free. The delivery limit is higher than the default,
 * because each crash uses up one delivery of a record.
 */
const CONFIG = {
  'group.share.min.session.timeout.ms': '2000',
  'group.share.session.timeout.ms': '2000',
  'group.share.min.heartbeat.interval.ms': '200',
  'group.share.heartbeat.interval.ms': '200',
  'group.share.delivery.count.limit': '10',
};

const { seeds, rounds, report } = campaign('queues', 1);
it.each(seeds)('delivers each record until one member has accepted it, seed %i', async (seed) => {
  const random = seededRandom(seed);
  const broker = await startInProcess({ config: CONFIG });
  const endpoint = broker.addresses.kafka!;
  const client = await WireClient.connect(endpoint);
  let crashes = 0;
  for (let round = 0; round < rounds; round++) {
    const topic = `jobs-${round}`;
    const groupId = `workers-${round}`;
    const topicId = await createQueue(client, topic, PARTITIONS);
    const shape = { partitions: PARTITIONS, records: RECORDS, recordBytes: 10 };
    const ledger = new QueueLedger(await fillQueue(client, topic, shape));
    await configureGroup(client, groupId, { 'share.auto.offset.reset': 'earliest' });
    const group = { endpoint, groupId, topic, topicId, members: MEMBERS };
    const work = { records: RECORDS, requestsPerCrash: 5, random, ledger };
    const result = await emptyQueue({ ...group, ...work });
    const summary = ledger.summary();
    expect(summary).toMatchObject({ missing: 0, twice: 0, examples: [] });
    expect(summary.redelivered).toBeGreaterThan(0);
    crashes += result.crashes;
  }
  report({ crashes, records: RECORDS * rounds });
  client.close();
  await broker.dispose();
});
