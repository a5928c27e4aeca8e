/**
 * Tests a share group (KIP-932) whose members crash while they work. A member accepts a record by acknowledging it as
 * processed. The crashes continue to the end. `npm run campaign -- --only queues` repeats this test with new seeds.
 */
import { Admin, Cluster } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { seededRandom } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { ALONE } from '../support/alone.ts';
import { campaign } from '../support/campaign.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { WireClient } from '../support/wire-client.ts';
import { emptyQueue } from './queue-crew.ts';
import { QueueLedger } from './queue-ledger.ts';
import { configureGroup, createQueue, fillQueue } from './queue-setup.ts';

const PARTITIONS = 4;
const MEMBERS = 8;
const RECORDS = 40_000;
/** With short sessions, the partitions of a crashed member are soon free. */
const CONFIG = {
  'group.share.min.session.timeout.ms': '2000',
  'group.share.session.timeout.ms': '2000',
  'group.share.min.heartbeat.interval.ms': '200',
  'group.share.heartbeat.interval.ms': '200',
};
/** The lowest possible limit. Many records are held by more members than this when these crash. */
const DELIVERIES_MAX = 2;

const { seeds, rounds, report } = campaign('queues', 1);

/** Empties a queue in each round. `check` gets what the members have seen, and what the broker has given up. */
async function crash(
  seed: number,
  reportsStarts: boolean,
  check: (summary: ReturnType<QueueLedger['summary']>, givenUp: number) => void,
): Promise<void> {
  const random = seededRandom(seed);
  const broker = await startInProcess({ config: CONFIG });
  const endpoint = broker.addresses.kafka!;
  const client = await WireClient.connect(endpoint);
  const cluster = new Cluster(createClientHost(), { bootstrap: [endpoint] });
  let crashes = 0;
  for (let round = 0; round < rounds; round++) {
    const topic = `jobs-${round}`;
    const groupId = `workers-${round}`;
    const topicId = await createQueue(client, topic, PARTITIONS);
    const shape = { partitions: PARTITIONS, records: RECORDS, recordBytes: 10 };
    const ledger = new QueueLedger(await fillQueue(client, topic, shape));
    await configureGroup(client, groupId, {
      'share.auto.offset.reset': 'earliest',
      'share.delivery.count.limit': String(DELIVERIES_MAX),
    });
    const group = { endpoint, groupId, topic, topicId, members: MEMBERS, reportsStarts };
    const work = { records: RECORDS, requestsPerCrash: 5, random, ledger };
    const result = await emptyQueue({ ...group, ...work });
    const { partitions } = await new Admin(cluster).listGivenUp(groupId);
    const summary = ledger.summary();
    check(
      summary,
      partitions.reduce((sum, it) => sum + it.deliveryLimit, 0),
    );
    expect(summary.redelivered).toBeGreaterThan(0);
    crashes += result.crashes;
  }
  report({ crashes, records: RECORDS * rounds });
  cluster.close();
  client.close();
  await broker.dispose();
}

// These members never report a start: none of them crashes because of a record.
it.each(seeds)('delivers each record until one member has accepted it, seed %i', ALONE, (seed) =>
  crash(seed, true, (summary, givenUp) =>
    expect({ ...summary, givenUp }).toMatchObject({
      missing: 0,
      twice: 0,
      examples: [],
      givenUp: 0,
    }),
  ),
);

// For Kafka's clients each delivery is an attempt, so a record can reach any limit by bad luck.
it.each(seeds)(
  "counts each record that crashes of Kafka's clients use up, seed %i",
  ALONE,
  (seed) =>
    crash(seed, false, ({ missing, twice, doubtful }, givenUp) => {
      expect(twice).toBe(0);
      expect(givenUp).toBeGreaterThanOrEqual(missing);
      expect(givenUp).toBeLessThanOrEqual(missing + doubtful);
    }),
);
