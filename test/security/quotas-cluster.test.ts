/**
 * Tests client quotas in a cluster. A client can change a quota through any broker. The change must take effect on all
 * brokers. The quotas must not slow down the replication between the brokers.
 */
import { Cluster } from '@odradek/client';
import { alterQuotas, listQuotas } from '@odradek/client/quotas';
import { createClientHost } from '@odradek/node';
import { Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { until } from '../support/until.ts';

let brokers: readonly InProcessBroker[] = [];
let clusters: readonly Cluster[] = [];

beforeAll(async () => {
  const ports = await Promise.all([freePort(), freePort(), freePort()]);
  const peers = await Promise.all([freePort(), freePort(), freePort()]);
  const voters = peers.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join(',');
  brokers = await Promise.all(
    ports.map((port, at) =>
      startInProcess({
        config: {
          'node.id': String(at + 1),
          'controller.quorum.voters': voters,
          listeners: `PLAINTEXT://127.0.0.1:${port},WS://127.0.0.1:${peers[at]}`,
        },
      }),
    ),
  );
  clusters = ports.map(
    (port) => new Cluster(createClientHost(), { bootstrap: [{ host: '127.0.0.1', port }] }),
  );
});
afterAll(async () => {
  for (const cluster of clusters) cluster.close();
  await Promise.all(brokers.map((it) => it.dispose()));
});

it('every broker changes quotas, and all brokers follow them', async () => {
  for (const [at, cluster] of clusters.entries()) {
    const user = `user-${at}`;
    await alterQuotas(cluster, { user }, { producer_byte_rate: 1000 + at });
    await until(async () => {
      const seen = await Promise.all(clusters.map((it) => listQuotas(it, { user })));
      return seen.every(([quotas]) => quotas?.values['producer_byte_rate'] === 1000 + at);
    });
  }
});

it('followers fetch without a quota', async () => {
  await alterQuotas(clusters[0]!, { user: null }, { consumer_byte_rate: 1 });
  await alterQuotas(clusters[0]!, { 'client-id': null }, { consumer_byte_rate: 1 });
  const kafka = new Kafka({
    brokers: brokers.map((it) => it.bootstrap),
    logLevel: logLevel.NOTHING,
  });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'words', replicationFactor: 3 }] });
  await admin.disconnect();
  const producer = kafka.producer();
  await producer.connect();
  // With acks=all the response comes after all followers have fetched the records.
  for (let sent = 0; sent < 5; sent++)
    await producer.send({ topic: 'words', acks: -1, messages: [{ value: 'x'.repeat(50_000) }] });
  await producer.disconnect();
  for (const { addresses } of brokers) {
    const page = await fetch(`http://${new URL(addresses.websocket!).host}/metrics`);
    expect(await page.text()).not.toMatch(/^kafka_client_throttled_seconds_total\{/m);
  }
});
