/**
 * Tests that a broker under load stops cleanly on SIGTERM: it answers the in-flight requests and closes its logs, so
 * that the next start needs no recovery.
 */
import { access, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { campaign } from '../support/campaign.ts';
import { freePort } from '../support/free-port.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';
import { FREQUENT_MAINTENANCE, Load } from './loaded-broker.ts';

const CLEAN_STOP = '.kafka_cleanshutdown';
const SCANNED = 'scanned the log after an unclean stop';

const { seeds, rounds: STOPS } = campaign('restarts', 3);

describe.each(seeds)('a broker that gets SIGTERM (seed %d)', (seed) => {
  it('under load stops cleanly, needs no recovery and loses no acknowledged record', async () => {
    await using folder = await temporaryFolder();
    const options = {
      dataDirectory: folder.path,
      port: await freePort(),
      config: FREQUENT_MAINTENANCE,
    };
    const load = new Load(seed);
    let broker = await BrokerProcess.start(options);
    await load.createTopics(broker);
    for (let stop = 1; stop <= STOPS; stop++) {
      await load.begin(broker);
      await progress(load);
      const epochs = await leaderEpochs(broker);
      expect(await exists(join(folder.path, CLEAN_STOP))).toBe(false);
      expect(await broker.kill('SIGTERM')).toEqual({ code: 0, signal: null });
      await load.stop();
      expect(await exists(join(folder.path, CLEAN_STOP))).toBe(true);
      broker = await BrokerProcess.start(options);
      expect(broker.log.map((it) => it.msg)).not.toContain(SCANNED);
      const epochsAfter = await leaderEpochs(broker);
      for (const [partition, epoch] of epochs) {
        // The load continued to delete topics after the epochs were read.
        if (load.admin.wasDeletionRequested(partition.slice(0, partition.lastIndexOf('-'))))
          continue;
        expect([partition, epochsAfter.get(partition)]).toEqual([partition, epoch]);
      }
      await broker.withLog(() => load.check(broker));
    }
    await load.finish(broker);
    await load.check(broker);
    expect(await broker.kill('SIGTERM')).toEqual({ code: 0, signal: null });
    // The lock file and temporary files are removed, too.
    expect(
      (await readdir(folder.path)).filter((name) => /^(~(?!derived)|odradek.pid)/.test(name)),
    ).toEqual([]);
  });

  it('during its start loses no acknowledged record', async () => {
    await using folder = await temporaryFolder();
    const options = {
      dataDirectory: folder.path,
      port: await freePort(),
      config: FREQUENT_MAINTENANCE,
    };
    const load = new Load(seed);
    let broker = await BrokerProcess.start(options);
    await load.createTopics(broker);
    await load.begin(broker);
    await progress(load);
    await broker.kill('SIGKILL');
    await load.stop();
    for (let delayMs = 60; delayMs <= 400; delayMs += 85) {
      await using early = BrokerProcess.spawn(options);
      await new Promise((resolve) => setTimeout(resolve, delayMs));
      await early.kill('SIGTERM');
    }
    broker = await BrokerProcess.start(options);
    await broker.withLog(() => load.check(broker));
    await load.finish(broker);
    await load.check(broker);
    await broker.kill('SIGTERM');
  });

  it('again while it stops loses no acknowledged record', async () => {
    await using folder = await temporaryFolder();
    const options = {
      dataDirectory: folder.path,
      port: await freePort(),
      config: FREQUENT_MAINTENANCE,
    };
    const load = new Load(seed);
    let broker = await BrokerProcess.start(options);
    await load.createTopics(broker);
    await load.begin(broker);
    await progress(load);
    process.kill(broker.pid, 'SIGTERM');
    await broker.kill('SIGTERM');
    await load.stop();
    broker = await BrokerProcess.start(options);
    await broker.withLog(() => load.check(broker));
    await load.finish(broker);
    await load.check(broker);
    await broker.kill('SIGTERM');
  });
});

/** Waits until the broker has acknowledged more batches. */
const progress = async (load: Load): Promise<void> => {
  const enough = load.acknowledgedBatches + 50 + load.randomness.below(100);
  await until(() => load.acknowledgedBatches >= enough);
};

const exists = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false,
  );

const leaderEpochs = async (broker: BrokerProcess): Promise<ReadonlyMap<string, number>> => {
  const client = await WireClient.connect(broker.kafka);
  const { topics } = await client.request(api.metadata, 12, {
    topics: null,
    allowAutoTopicCreation: false,
  });
  client.close();
  return new Map(
    topics.flatMap((topic) =>
      topic.partitions.map((it) => [`${topic.name}-${it.partitionIndex}`, it.leaderEpoch] as const),
    ),
  );
};
