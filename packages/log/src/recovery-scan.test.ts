/**
 * Tests the recovery of a log after its process was killed. Recovery must flush any records beyond the recovery point,
 * and must skip the flush if there are none.
 */
import { seededRandom } from '@odradek/ports/testing';
import { createMemoryVolume } from '@odradek/storage/memory';
import { describe, expect, it } from 'vitest';
import { NEVER } from './log-config.ts';
import { append, at, openLog, readAll, turns, valuesOf } from './testing/fixture.ts';

const random = seededRandom(5);
const config = { flushMessages: NEVER };

/** Writes one flushed record, which the recovery point covers, and then the given records without a flush. */
const killedAfter = async (unflushed: readonly string[]) => {
  const volume = createMemoryVolume({ random });
  const log = await openLog(volume, { random, config });
  append(log, ['flushed']);
  await log.flush();
  for (const word of unflushed) append(log, [word]);
  await turns();
  volume.disk.kill();
  return volume.disk;
};

const afterKill = { random, config, recoveryPoint: at(1), powerLoss: false };

describe('the scan after a kill', () => {
  it('flushes records beyond the recovery point, so that they survive a later power loss', async () => {
    const disk = await killedAfter(['cached']);
    expect((await openLog(disk.mount(), afterKill)).flushedOffset).toBe(2);
    disk.crash('lost');
    const log = await openLog(disk.mount(), { ...afterKill, powerLoss: true });
    expect(valuesOf(await readAll(log))).toEqual(['flushed', 'cached']);
  });

  it('does not flush a log that ends at its recovery point', async () => {
    const disk = await killedAfter([]);
    const { syncs } = disk.counters;
    expect((await openLog(disk.mount(), afterKill)).flushedOffset).toBe(1);
    expect(disk.counters.syncs).toBe(syncs);
  });
});
