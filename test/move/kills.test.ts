/**
 * Tests that `odradek move` continues correctly after a crash. The command copies a topic to another cluster. The test
 * kills the command with kill -9 at random moments and starts it again. In the end, the target must have each record
 * once and in order.
 */
import { Admin } from '@odradek/client';
import { seeded } from '@odradek/protocol/testing';
import { utf8Decode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { until } from '../support/until.ts';
import { connectTo, readPartition, startOdradek, targets, useProducerIds } from './clusters.ts';
import { MoveProcess } from './move-process.ts';
import { NumberWriter } from './numbers.ts';

const { seeds, rounds: KILLS, report } = campaign('move-kills', 5);
const TOPIC = 'numbers';
const PARTITIONS = 2;
/** The test kills the command during its start, or after it has copied up to this many records. */
const RECORDS_BETWEEN_MAX = 40_000;

describe.each(targets)('a move to $name', ({ start }) => {
  it.each(seeds)(`continues after ${KILLS} kills (seed %d)`, async (seed) => {
    const random = seeded(seed);
    const [from, to] = [await startOdradek(), await start()];
    const [source, target] = [connectTo(from), connectTo(to)];
    await useProducerIds(source);
    await new Admin(source).createTopic({ name: TOPIC, partitions: PARTITIONS });
    const writer = new NumberWriter(source, TOPIC, PARTITIONS);
    await writer.fill(60_000);
    writer.run();
    const copied = async (): Promise<number> => {
      const ends = await new Admin(target).listOffsets(TOPIC, 'latest').catch(() => []);
      return ends.reduce((sum, { offset }) => sum + offset, 0);
    };
    for (let kill = 0; kill < KILLS; kill++) {
      const enough = (await copied()) + random.below(RECORDS_BETWEEN_MAX);
      const moving = new MoveProcess(from, to, TOPIC);
      await until(async () => (await copied()) >= enough || moving.output.includes('new ones'));
      await moving.kill();
    }
    await writer.stop();
    await new MoveProcess(from, to, TOPIC, '--yes').finished();
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const values = (await readPartition(target, TOPIC, partition)).map(({ value }) =>
        Number(utf8Decode(value!)),
      );
      expect(values).toEqual(Array.from({ length: writer.counts[partition]! }, (_, n) => n));
    }
    report({ kills: KILLS, records: writer.counts.reduce((sum, count) => sum + count) });
  });
});
