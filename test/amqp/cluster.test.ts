/**
 * Tests AMQP in a cluster of three brokers. The clients use the library amqp-connection-manager, which reconnects
 * automatically. Brokers are killed while a producer and two consumers work.
 */
import { seededRandom } from '@odradek/ports/testing';
import { connect, type ChannelWrapper } from 'amqp-connection-manager';
import type { ConfirmChannel } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { AMQP_CONFIG, kafkaAt } from './setup.ts';

const { seeds, rounds: KILLS, report } = campaign('amqp', 1);

it.each(seeds)(
  `loses no confirmed message in ${KILLS} kills of brokers (seed %i)`,
  async (seed) => {
    await using folder = await temporaryFolder();
    const config = {
      ...AMQP_CONFIG,
      'default.replication.factor': '3',
      'min.insync.replicas': '2',
    };
    await using brokers = await ClusterProcesses.start({ folder: folder.path, config });
    const channelFrom = (first: number): ChannelWrapper => {
      const findServers = () =>
        [0, 1, 2].map((n) => `amqp://${brokers.broker(1 + ((first + n) % 3)).amqp}`);
      const manager = connect([], {
        findServers: async () => findServers(),
        reconnectTimeInSeconds: 0.2,
      });
      onTestFinished(() => manager.close().catch(() => {}));
      const setup = async (channel: ConfirmChannel): Promise<void> => {
        await channel.assertExchange('jobs', 'direct');
        await channel.assertQueue('work');
        await channel.bindQueue('work', 'jobs', 'job');
      };
      return manager.createChannel({ setup }).on('error', () => {});
    };
    const received = [new Set<number>(), new Set<number>()];
    for (const [at, numbers] of received.entries()) {
      const channel = channelFrom(at + 1);
      await channel.waitForConnect();
      await channel.consume('work', (it) => (numbers.add(Number(it.content)), channel.ack(it)), {
        prefetch: 10,
      });
    }
    const producer = channelFrom(0);
    const confirmed: number[] = [];
    let isOver = false;
    const produce = async (first: number): Promise<void> => {
      for (let n = first; !isOver; n += 10)
        await producer.publish('jobs', 'job', Buffer.from(String(n))).then(
          () => confirmed.push(n),
          () => {},
        );
    };
    const producing = Promise.all(Array.from({ length: 10 }, (_, first) => produce(first)));
    const progress = async (): Promise<void> => {
      const goal = confirmed.length + 200;
      await until(() => confirmed.length >= goal);
    };
    // Both consumers get messages, although they use different brokers.
    await until(() => received.every((it) => it.size > 0));
    const { admin } = kafkaAt(brokers.nodeIds.map((id) => brokers.broker(id).bootstrap).join());
    // The first broker that is up creates this topic.
    expect(
      (await admin.describeTopic('__amqp_definitions')).partitions[0]!.replicaNodes,
    ).toHaveLength(3);
    const random = seededRandom(seed);
    for (let kill = 0; kill < KILLS; kill++) {
      const victim = 1 + (random.uint32() % 3);
      await brokers.kill(victim);
      await progress();
      await brokers.start(victim);
      for (const { name } of await admin.listTopics()) await brokers.whenInSync(admin, name!);
      await progress();
    }
    isOver = true;
    await producing;
    const missing = (): number[] => confirmed.filter((n) => !received.some((it) => it.has(n)));
    await expect.poll(missing, { timeout: 120_000 }).toEqual([]);
    report({ kills: KILLS, confirmed: confirmed.length });
  },
  900_000,
);
