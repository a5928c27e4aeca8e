/**
 * Tests that a share group (KIP-932) loses no state when a broker is killed. Brokers store the progress of share groups
 * in the topic __share_group_state. The test gives this topic a single partition and kills its leader. After the
 * failover, the group must have the same offsets as before, and records that a consumer has accepted must not be
 * delivered again.
 */
import { Bus, type Admin } from '@odradek/client';
import { expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const STATE_TOPIC = '__share_group_state';
const PARTITIONS = 3;
const KILLS = 2;
const MESSAGES_BETWEEN = 150;
/** The topic has only one partition, so all states have the same leader. */
const CONFIG = {
  'min.insync.replicas': '2',
  'share.coordinator.state.topic.num.partitions': '1',
};

/** Kills the leader of __share_group_state, runs `meanwhile`, and starts the killed broker again. */
const killStateLeader = async (
  brokers: ClusterProcesses,
  admin: Admin,
  meanwhile: () => Promise<void>,
): Promise<void> => {
  const leader = async (): Promise<number> =>
    (await admin.describeTopic(STATE_TOPIC)).partitions[0]!.leaderId;
  await brokers.whenInSync(admin, STATE_TOPIC);
  await brokers.whenInSync(admin, '__consumer_offsets');
  await brokers.whenInSync(admin, 'work');
  const killed = await leader();
  await brokers.kill(killed);
  await meanwhile();
  expect(await leader()).not.toBe(killed);
  await brokers.start(killed);
};

it('offsets that were set stay when the leader of their states is killed', async () => {
  await using folder = await temporaryFolder();
  await using brokers = await ClusterProcesses.start({ folder: folder.path, config: CONFIG });
  const bus = new Bus(brokers.connect({ retry: { timeoutMs: 60_000 } }));
  const { admin } = bus;
  await admin.createTopic({ name: 'work', partitions: PARTITIONS, replicationFactor: 3 });
  for (let kill = 1; kill <= KILLS; kill++) {
    const offsets = Array.from({ length: PARTITIONS }, (_, partition) => ({
      topic: 'work',
      partition,
      offset: 10 * kill + partition,
    }));
    await admin.setShareGroupOffsets('stopped', offsets);
    await killStateLeader(brokers, admin, async () => {
      const found = await admin.listShareGroupOffsets('stopped');
      expect(found.map((it) => it.startOffset)).toEqual(offsets.map((it) => it.offset));
    });
  }
  await bus.close();
}, 300_000);

it('a queue continues, and delivers no accepted message again', async () => {
  await using folder = await temporaryFolder();
  await using brokers = await ClusterProcesses.start({ folder: folder.path, config: CONFIG });
  const bus = new Bus(brokers.connect({ retry: { timeoutMs: 60_000 } }));
  const { admin } = bus;
  await admin.createTopic({ name: 'work', partitions: PARTITIONS, replicationFactor: 3 });
  const deliveries = new Map<number, number>();
  const stop = new AbortController();
  const working = bus
    .queue<string, number>('work', {
      group: 'workers',
      from: 'earliest',
      concurrency: 8,
      signal: stop.signal,
    })
    .each(({ value }) => void deliveries.set(value, (deliveries.get(value) ?? 0) + 1));
  let sent = 0;
  const send = async (): Promise<void> => {
    const messages = Array.from({ length: MESSAGES_BETWEEN }, () => sent++);
    await Promise.all(messages.map((value) => bus.send('work', { value })));
  };
  const everythingAccepted = async (): Promise<boolean> => {
    const offsets = await admin.listShareGroupOffsets('workers');
    const isDone = offsets.length === PARTITIONS && offsets.every((it) => it.lag === 0);
    return isDone && deliveries.size === sent;
  };

  for (let kill = 0; kill < KILLS; kill++) {
    await send();
    await until(everythingAccepted);
    const accepted = new Map(deliveries);
    await killStateLeader(brokers, admin, async () => {
      await send();
      await until(everythingAccepted);
    });
    for (const [value, count] of accepted) expect(deliveries.get(value)).toBe(count);
  }
  stop.abort();
  await working;
  await bus.close();
}, 300_000);
