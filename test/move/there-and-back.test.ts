/**
 * Tests that a topic can move to another cluster and back while a producer and three consumer groups use it. Each group
 * must get each record once and in order. The clients use the same address throughout the test, but the server behind
 * that address changes:
 *
 * 1. the broker that originally has the topic
 * 2. a gateway (a proxy), which forwards requests to the other cluster
 * 3. a new broker, to which the topic moves back
 */
import { Admin } from '@odradek/client';
import { utf8Decode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { freePort } from '../support/free-port.ts';
import { until } from '../support/until.ts';
import { connectTo, readPartition, targets, useProducerIds } from './clusters.ts';
import { folderForTest, moveBack, startBroker, startGateway } from './move-back.ts';
import { MoveProcess } from './move-process.ts';
import { NumberReader, NumberWriter } from './numbers.ts';

const { rounds: RECORDS, report } = campaign('moves', 30_000);
const TOPIC = 'numbers';
const PARTITIONS = 3;

const selected = process.env['TEST_ROUNDS'] === undefined ? targets : targets.slice(-1);

describe.each(selected)('a move to $name and back', ({ start }) => {
  it(
    `loses and repeats no record of ${RECORDS} and more, and no group`,
    { timeout: 1_800_000 },
    async () => {
      const port = await freePort();
      const source = await startBroker(port, await folderForTest());
      const to = await start();
      const address = `127.0.0.1:${port}`;
      const cluster = connectTo(address);
      await useProducerIds(cluster);
      await new Admin(cluster).createTopic({ name: TOPIC, partitions: PARTITIONS });

      const writer = new NumberWriter(cluster, TOPIC, PARTITIONS);
      await writer.fill(Math.ceil(RECORDS / PARTITIONS));
      writer.run();
      const readers = [
        new NumberReader(cluster, PARTITIONS, { group: 'new', protocol: 'consumer' }),
        new NumberReader(cluster, PARTITIONS, { group: 'classic', protocol: 'classic' }),
        new NumberReader(cluster, PARTITIONS, { group: 'eager', assignors: ['range'] }),
      ];
      readers[2]!.isSlow = true;
      for (const reader of readers) reader.run(TOPIC);
      await until(() => readers.every(({ next }) => next.some((it) => it > 0)));
      const slowGroupIsAt = () => readers[2]!.next.reduce((sum, it) => sum + it);

      const startedMs = performance.now();
      const moving = new MoveProcess(address, to, TOPIC, '--yes');
      await until(() => moving.output.includes('switching'));
      const pausedMs = performance.now();
      await moving.finished();
      const movedMs = performance.now();
      await source.kill('SIGTERM');
      const gateway = await startGateway(port, to);
      const slowGroupWasAt = slowGroupIsAt();
      await writer.progress(1);
      const resumedMs = performance.now();
      await writer.progress(1000);

      const linkedMs = performance.now();
      const { broker, pausedMs: pausedAgainMs } = await moveBack({
        topic: TOPIC,
        from: to,
        gateway,
        isCommitted: () => readers.every(({ partitions }) => partitions === 0),
      });
      const slowGroupWasBackAt = slowGroupIsAt();
      await writer.progress(1);
      const backMs = performance.now();
      await writer.progress(1000);

      readers[2]!.isSlow = false;
      await writer.stop();
      await until(
        () =>
          readers.some(({ problems }) => problems.length > 0) ||
          readers.every(({ next }) => next.every((it, at) => it === writer.counts[at])),
        600_000,
      );
      expect(readers.map(({ name, problems }) => ({ name, problems }))).toEqual(
        readers.map(({ name }) => ({ name, problems: [] })),
      );
      for (const reader of readers) await reader.stop();
      const end = connectTo(broker.bootstrap);
      for (const [partition, count] of writer.counts.entries()) {
        const records = await readPartition(end, TOPIC, partition);
        expect(records.length).toBe(count);
        expect(records.every(({ value }, n) => Number(utf8Decode(value!)) === n)).toBe(true);
      }
      report({
        records: writer.counts.reduce((sum, it) => sum + it),
        copiedMs: Math.round(pausedMs - startedMs),
        switchMs: Math.round(movedMs - pausedMs),
        producerWaitedMs: Math.round(resumedMs - pausedMs),
        slowGroupWasAt,
        linkedMs: Math.round(pausedAgainMs - linkedMs),
        producerWaitedForReturnMs: Math.round(backMs - pausedAgainMs),
        slowGroupWasBackAt,
      });
    },
  );
});
