/**
 * Tests `odradek move` with a source cluster of three brokers. The command copies a topic to another cluster, and
 * pauses writes to the original before clients switch to the copy. During the pause, all three brokers must refuse new
 * records, so that the copy misses none.
 */
import { Admin } from '@odradek/client';
import { expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { atEnd, connectTo, readPartition, startMove, startOdradek } from './clusters.ts';
import { NumberWriter } from './numbers.ts';

const TOPIC = 'numbers';
const PARTITIONS = 6;
const SWITCHES = 4;

it('copies every record that a cluster has accepted before the switch', async () => {
  const folder = await temporaryFolder();
  atEnd(() => folder[Symbol.asyncDispose]());
  const brokers = await ClusterProcesses.start({ folder: folder.path });
  atEnd(() => brokers[Symbol.asyncDispose]());
  const source = brokers.connect();
  atEnd(() => source.close());
  const target = connectTo(await startOdradek());
  const admin = new Admin(source);
  await admin.createTopic({ name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 });
  const writer = new NumberWriter(source, TOPIC, PARTITIONS);
  writer.run();
  const { move } = await startMove(source, target, [TOPIC]);
  for (let n = 0; n < SWITCHES; n++) {
    await writer.progress(200);
    await move.switchOver();
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const [there, here] = await Promise.all(
        [source, target].map((it) => readPartition(it, TOPIC, partition)),
      );
      expect(here!.length).toBe(there!.length);
      expect(here!.length).toBeGreaterThanOrEqual(writer.counts[partition]!);
    }
    await admin.alterConfig({ topic: TOPIC }, { 'odradek.paused': null });
  }
  await writer.stop();
});
