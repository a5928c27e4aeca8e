/**
 * Tests a leader that is cut off from the other brokers while clients can still reach it. The rest of the cluster
 * elects a new leader. Meanwhile the old leader must not acknowledge records that were produced with acks=all, because
 * it will truncate these records when the network is back. In the end, all replicas must have the same bytes.
 */
import { Admin } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { batchOf } from '../support/batches.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { expectSameBytes } from '../support/replica-files.ts';
import { VerifiableProducer } from '../support/verifiable-producer.ts';
import { BrokerLinks } from '../support/broker-links.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';

const CUTS = 3;

describe('a leader that is cut off from the other brokers', () => {
  it(
    'acknowledges no record that it will lose, and has the same log as the others after the network is back',
    { timeout: 300_000 },
    async () => {
      await using folder = await temporaryFolder();
      await using links = new BrokerLinks();
      await using brokers = await ClusterProcesses.start({
        folder: folder.path,
        links,
        config: { 'min.insync.replicas': '2', 'broker.session.timeout.ms': '6000' },
      });
      const cluster = brokers.connect({
        retry: { timeoutMs: 120_000 },
        requestTimeoutMs: 5_000,
      });
      const admin = new Admin(cluster);
      await admin.createTopic({ name: 'numbers', partitions: 3, replicationFactor: 3 });
      await brokers.whenInSync(admin, 'numbers');
      await using producer = new VerifiableProducer(cluster, 'numbers', 3, { pauseMs: 5 });
      await producer.progress(20);
      for (let cut = 0; cut < CUTS; cut++) {
        const partition = cut % 3;
        const leader = (await admin.describeTopic('numbers')).partitions[partition]!.leaderId;
        const own = brokers.broker(leader).kafka;
        links.cutOff(leader);
        // This client reaches only the broker that is cut off.
        const direct = await WireClient.connect(own);
        const produce = direct.request(api.produce, 9, {
          acks: -1,
          timeoutMs: 2_000,
          topicData: [
            {
              name: 'numbers',
              partitionData: [{ index: partition, records: batchOf('lost') }],
            },
          ],
        });
        // The partitions acknowledge more records than can be in flight. So some of them were sent to the newly elected
        // leaders.
        await producer.progress(40);
        const answer = await produce;
        expect(answer.responses[0]!.partitionResponses[0]!.errorCode).not.toBe(0);
        direct.close();
        const rest = brokers.nodeIds.filter((it) => it !== leader);
        const others = brokers.connect({
          bootstrap: rest.map((it) => brokers.broker(it).kafka),
        });
        const seen = await new Admin(others).describeTopic('numbers');
        expect(seen.partitions.map((it) => it.leaderId)).not.toContain(leader);
        others.close();
        links.healAll();
        await brokers.whenInSync(admin, 'numbers');
        await producer.progress(20);
      }
      await producer.stop();
      await brokers.whenInSync(admin, 'numbers');
      const reader = brokers.connect();
      await producer.check(reader);
      reader.close();
      await expectSameBytes(
        brokers.nodeIds.map((it) => brokers.folderOf(it)),
        'numbers',
        3,
      );
      await until(async () => {
        const { partitions } = await admin.describeTopic('numbers');
        return partitions.every((it) => it.isrNodes.length === 3);
      });
      cluster.close();
    },
  );
});
