import { seededRandom } from '@odradek/ports/testing';
import { createMemoryVolume } from '@odradek/storage/memory';
import { describe, expect, it } from 'vitest';
import { START_MS, append, openLog } from './testing/fixture.ts';

const random = seededRandom(1);
const config = { segmentBytes: 16_000, indexIntervalBytes: 1 };
const RECORDS = 2_000;

/** A closed log of about ten segments, each with more index entries than a lookup reads. */
async function closedLog(timestampOf: (n: number) => number) {
  const volume = createMemoryVolume({ random });
  const log = await openLog(volume, { random, config });
  for (let n = 0; n < RECORDS; n++) append(log, [`word ${n}`], { timestampMs: timestampOf(n) });
  await log.close({ clean: true });
  return volume;
}

describe('the first lookup by time', () => {
  it('loads only the indexes of the segment that has the record', async () => {
    const volume = await closedLog((n) => START_MS + n);
    const log = await openLog(volume, { random, config, cleanShutdown: true });
    const whole: string[] = [];
    const readSmall = volume.readSmall.bind(volume);
    Object.assign(volume, {
      readSmall: (name: string) => (whole.push(name), readSmall(name)),
      readEnd: async (name: string, length: number) => (await readSmall(name))?.slice(-length),
    });
    const found = await log.offsetForTimestamp(START_MS + 1_700, log.logEndOffset);
    expect(found).toMatchObject({ offset: 1_700 });
    expect(whole).toHaveLength(2);
  });

  it('finds a record with a late timestamp at the start of a segment', async () => {
    const volume = await closedLog((n) => START_MS + (n === 3 ? 9_000 : n));
    const log = await openLog(volume, { random, config, cleanShutdown: true });
    const found = await log.offsetForTimestamp(START_MS + 5_000, log.logEndOffset);
    expect(found).toMatchObject({ offset: 3 });
  });

  it.each([1, 12, 120, 1_200])('notices that a time index lacks its last %i bytes', async (cut) => {
    const volume = await closedLog((n) => START_MS + n);
    const name = 'words-0/00000000000000000000.timeindex';
    await volume.replace(name, (await volume.readSmall(name))!.slice(0, -cut));
    const second = (await volume.list('words-0/')).filter((it) => it.name.endsWith('.log'))[1]!;
    const last = Number(/(\d+)\.log/.exec(second.name)![1]) - 1;
    const log = await openLog(volume, { random, config, cleanShutdown: true });
    const found = await log.offsetForTimestamp(START_MS + last, log.logEndOffset);
    expect(found).toMatchObject({ offset: last });
  });
});
