/** Tests that deletion marks remove their records from the files of a log, and nothing else. */
import { describe, expect, it } from 'vitest';
import {
  batchesIn,
  buildBatch,
  crc32cJs,
  endTxnMarker,
  leaderEpoch,
  producerEpoch,
  producerId,
} from '@odradek/protocol';
import type { BatchInput } from '@odradek/protocol';
import { silentLogger } from '@odradek/ports';
import type { Volume } from '@odradek/ports';
import { everyNth, seededRandom, seeds } from '@odradek/ports/testing';
import { MemoryDisk, createMemoryVolume } from '@odradek/storage/memory';
import type { TornTail } from '@odradek/storage/memory';
import { ERASURE_DELAY_MS, ERASURE_MERGE_SEGMENTS_MIN, ERASURE_RETRY_MS } from '../limits.ts';
import type { LogConfig } from '../log-config.ts';
import type { PartitionLog } from '../partition-log.ts';
import { checkFiles } from '../testing/check-files.ts';
import {
  EPOCH,
  HandClock,
  START_MS,
  append,
  at,
  batchOf,
  openLog,
  readAll,
  turns,
  xorCodec,
} from '../testing/fixture.ts';
import type { Words } from '../testing/fixture.ts';
import { asciiBytes, asciiText } from '../text.ts';

const random = seededRandom(5);
const SECRET = 'secret';
const CHECKPOINT = 'words-0/erasure-checkpoint';
const FIRST_SEGMENT = 'words-0/00000000000000000000.log';

async function start(config: Partial<LogConfig> = {}) {
  const clock = new HandClock();
  const volume = createMemoryVolume({ random });
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
  const options = { random, clock, logger, config: { erases: true, ...config } };
  const wait = async (ms = ERASURE_DELAY_MS): Promise<void> => {
    clock.advance(ms);
    await turns(20_000);
  };
  return { log: await openLog(volume, options), volume, clock, options, errors, wait };
}

function mark(
  log: PartitionLog,
  key: string,
  { header = 'deleted', ...input }: Partial<BatchInput> & { readonly header?: string } = {},
): void {
  const headers = [{ key: 'odradek.mark', value: asciiBytes(header) }];
  const records = [{ timestampMs: START_MS, key: asciiBytes(key), value: null, headers }];
  append(log, [], { records, ...input });
}

async function commit(log: PartitionLog): Promise<void> {
  await log.flush();
  log.setHighWatermark(log.logEndOffset);
}

const contentOf = async (log: PartitionLog): Promise<string[]> =>
  (await readAll(log)).map(({ offset, key, value }) => `${offset}:${key}=${value}`);

/** The files that contain the secret, plain or compressed. */
async function filesWithSecret(volume: Volume): Promise<string[]> {
  const forms = [SECRET, asciiText(xorCodec.compress('lz4', asciiBytes(SECRET)))];
  const found: string[] = [];
  for (const { name } of await volume.list('words-0/')) {
    const text = asciiText((await volume.readSmall(name))!);
    if (forms.some((form) => text.includes(form))) found.push(name);
  }
  return found;
}

const by = (id: number, baseSequence: number) => ({
  producerId: producerId(id),
  producerEpoch: producerEpoch(0),
  baseSequence,
});

describe('erasure', () => {
  it("removes one author's records of an owner, up to the mark's limit", async () => {
    const { log, volume, wait } = await start();
    const write = (key: string, value: string | null, notes: Record<string, string>): void => {
      const headers = Object.entries(notes).map(([name, text]) => ({
        key: `odradek.${name}`,
        value: asciiBytes(text),
      }));
      const record = {
        timestampMs: START_MS,
        key: asciiBytes(key),
        value: value === null ? null : asciiBytes(value),
        headers,
      };
      append(log, [], { records: [record] });
    };
    write('a', SECRET, { author: 'ann' });
    write('a', 'of anna', { author: 'anna' });
    write('b', 'elsewhere', { author: 'ann' });
    write('a|', SECRET, { author: 'bob', 'event.author': 'ann' });
    write('a|', 'of bob', { author: 'ann', 'event.author': 'bob' });
    write('a|row', 'later', { author: 'ann' });
    write('a|', null, { mark: 'erased', author: 'ann', before: '5' });
    await commit(log);
    await wait();
    expect(await contentOf(log)).toEqual([
      '1:a=of anna',
      '2:b=elsewhere',
      '4:a|=of bob',
      '5:a|row=later',
      '6:a|=null',
    ]);
    expect(await filesWithSecret(volume)).toEqual([]);
  });

  const policies: LogConfig['cleanupPolicy'][] = [
    ['delete'],
    ['compact'],
    ['compact', 'delete'],
    [],
  ];

  it.for(policies)(
    'removes the earlier values of the owner from the active segment (policy %#)',
    async (cleanupPolicy) => {
      const { log, volume, wait } = await start({ cleanupPolicy, minCompactionLagMs: 1e9 });
      const mixed: Words = [
        ['a', SECRET],
        ['ab', 'other'],
        ['a|x|y', SECRET],
        ['b|a', 'other'],
        ['a|gone', null],
      ];
      append(log, mixed, { compress: xorCodec });
      append(log, [['a|', SECRET]]);
      mark(log, 'a|');
      append(log, [['a', 'new']]);
      await commit(log);
      expect(await filesWithSecret(volume)).toEqual([FIRST_SEGMENT]);
      await wait();
      expect(await filesWithSecret(volume)).toEqual([]);
      expect(await contentOf(log)).toEqual([
        '1:ab=other',
        '3:b|a=other',
        '4:a|gone=null',
        '6:a|=null',
        '7:a=new',
      ]);
      await log.close({ clean: true });
      await checkFiles(volume, 'words-0');
    },
  );

  it('ignores records that only resemble a mark', async () => {
    const { log } = await start();
    append(log, [['a', '1'], ['a|b|c', '2'], 'no key', ['a|', null]]);
    mark(log, 'a');
    mark(log, 'a|b|');
    mark(log, 'a|', { header: 'changed' });
    mark(log, 'a|', { ...by(1, 0), isTransactional: true });
    const headers = [{ key: 'odradek.mark', value: asciiBytes('deleted') }];
    const valued = { timestampMs: START_MS, key: asciiBytes('a|'), value: asciiBytes(''), headers };
    append(log, [], { records: [valued] });
    await commit(log);
    const before = await contentOf(log);
    await log.erase();
    expect(await contentOf(log)).toEqual(before);
    expect(log.segmentCount).toBe(1);
  });

  it('waits for the setting and for the high watermark, in either order, and then rests', async () => {
    const { log, volume, clock, wait } = await start({ erases: false });
    append(log, [['a', SECRET]]);
    mark(log, 'a|');
    await commit(log);
    await wait();
    expect(await filesWithSecret(volume)).toHaveLength(1);
    log.updateConfig({ ...log.config, erases: true });
    await wait();
    expect(await filesWithSecret(volume)).toEqual([]);

    append(log, [['b', SECRET]]);
    await commit(log);
    mark(log, 'b|');
    await wait();
    expect(await filesWithSecret(volume)).toHaveLength(1);
    await commit(log);
    await wait();
    expect(await filesWithSecret(volume)).toEqual([]);
    // The tail of the log has a timer of its own.
    for (let n = 0; n < 2; n++) await wait(60_000);
    expect(clock.timerCount).toBe(0);
  });

  it('rewrites only the segments with erased records, once for many marks', async () => {
    const { log, volume } = await start({ segmentBytes: 400 });
    for (const key of ['keep', 'a', 'keep']) append(log, [[key, 'x'.repeat(300)]]);
    append(log, [['keep', 'x'.repeat(300)]]);
    log.updateConfig({ ...log.config, segmentBytes: 1e6 });
    for (const key of ['a|', 'b|', 'a|']) mark(log, key);
    await commit(log);
    const opened: string[] = [];
    const open = volume.open.bind(volume);
    volume.open = (name) => (opened.push(name), open(name));
    expect(await log.erase()).toMatchObject({ isComplete: true });
    expect(opened.filter((it) => it.endsWith('.cleaned'))).toEqual([
      'words-0/00000000000000000001.log.cleaned',
    ]);
    expect(log.segmentCount).toBe(4);
  });

  it('needs several passes for more marks than fit into its memory', async () => {
    const { log, volume } = await start();
    const owners = Array.from({ length: 20 }, (_, n) => `room${n}`);
    for (const owner of owners) append(log, [[owner, SECRET]]);
    const headers = [{ key: 'odradek.mark', value: asciiBytes('deleted') }];
    const keys = owners.map((it) => asciiBytes(`${it}|`));
    append(log, [], {
      records: keys.map((key) => ({ timestampMs: START_MS, key, value: null, headers })),
    });
    await commit(log);
    let passes = 1;
    while (!(await log.erase({ mapBytesMax: 100 })).isComplete) passes++;
    expect(passes).toBe(7);
    expect(await filesWithSecret(volume)).toEqual([]);
  });

  it.each([1, 2])(
    'deletes the files that wait for their deletion (start offset %i)',
    async (to) => {
      const { log, volume, wait } = await start({ segmentBytes: 150 });
      append(log, [['a', SECRET.repeat(10)]]);
      await commit(log);
      await log.erase();
      mark(log, 'a|');
      append(log, [['b', 'x'.repeat(60)]]);
      await commit(log);
      log.deleteRecordsBefore(at(to));
      await log.enforceRetention();
      expect(log.segmentCount).toBe(3 - to);
      expect(await filesWithSecret(volume)).toEqual([FIRST_SEGMENT]);
      await wait();
      expect(await filesWithSecret(volume)).toEqual([]);
    },
  );

  it('leaves what a new replica needs: sequence numbers, transactions and leader epochs', async () => {
    const { log, volume, options } = await start();
    const secret: Words = [['a', SECRET]];
    const inEpoch = (
      epoch: number,
      bytes: Uint8Array,
      origin: 'client' | 'coordinator' = 'client',
    ) => log.appendAsLeader(bytes, { leaderEpoch: leaderEpoch(epoch), origin });
    for (const epoch of [1, 1, 2, 2]) inEpoch(epoch, batchOf(secret));
    for (let n = 0; n < 8; n++) append(log, secret, by(1, n));
    const aborted = { ...by(2, 0), isTransactional: true };
    append(log, secret, aborted);
    append(log, [['b', 'aborted']], { ...aborted, baseSequence: 1 });
    const records = [endTxnMarker('abort', 1, START_MS)];
    const marker = { records, crc32c: crc32cJs, ...aborted, baseSequence: -1, isControl: true };
    inEpoch(EPOCH, buildBatch(marker), 'coordinator');
    append(log, secret, { ...by(3, 0), isTransactional: true });
    mark(log, 'a|');
    await commit(log);
    const stateOf = async (one: PartitionLog) => ({
      producers: one.producerStates(),
      aborted: await one.abortedTransactions(at(0), one.logEndOffset),
      lastStableOffset: one.lastStableOffset,
      epochs: [1, 2, 3].map((it) => one.endOffsetForEpoch(leaderEpoch(it))),
      retry: append(one, secret, by(1, 3)),
    });
    const before = await stateOf(log);
    expect(before).toMatchObject({ aborted: [{ firstOffset: 12 }], lastStableOffset: 15 });
    expect(before.retry.status).toBe('duplicate');
    await log.erase();
    expect(await filesWithSecret(volume)).toEqual([]);
    expect(await stateOf(log)).toEqual(before);

    const bytes = (await volume.readSmall(FIRST_SEGMENT))!;
    expect([...batchesIn(bytes)].map((it) => it.baseOffset)).toEqual([
      0, 2, 4, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16,
    ]);
    const replica = await openLog(createMemoryVolume({ random }), options);
    replica.appendAsFollower(bytes);
    await commit(replica);
    expect(await stateOf(replica)).toEqual(before);
    await log.close({ clean: true });
    const again = await openLog(volume, { ...options, cleanShutdown: true });
    await commit(again);
    expect(await stateOf(again)).toEqual(before);
  });

  it('keeps marks through compaction, for a replica that returns late', async () => {
    const config = { cleanupPolicy: ['compact'], segmentBytes: 150, deleteRetentionMs: 1 } as const;
    const { log, wait } = await start(config);
    mark(log, 'a|');
    append(log, [['b', null]]);
    for (let round = 0; round < 3; round++) {
      append(log, [['a|', 'x'.repeat(60)]]);
      await commit(log);
      await log.compact();
      await wait();
    }
    expect((await readAll(log)).filter((it) => it.value === null)).toMatchObject([{ key: 'a|' }]);
  });

  it('can be truncated into a gap, and finds the marks that replace truncated records', async () => {
    const { log, volume, options } = await start();
    for (const key of ['b', 'a', 'a', 'a', 'a']) append(log, [[key, SECRET]]);
    mark(log, 'a|');
    await commit(log);
    await log.erase();
    await log.truncateTo(at(3));
    mark(log, 'b|');
    for (let n = 0; n < 6; n++) append(log, ['later']);
    await log.close({ clean: true });
    const again = await openLog(volume, { ...options, cleanShutdown: true });
    await commit(again);
    await again.erase();
    expect(await filesWithSecret(volume)).toEqual([]);
  });

  it.each([
    ['0\n2 2\n', 1],
    ['0\n2 0\n', 0],
    ['', 0],
  ])('continues at the checkpoint %j only if it is valid', async (text, count) => {
    const { log, volume, options } = await start();
    append(log, [['a', SECRET]]);
    mark(log, 'a|');
    await log.close({ clean: true });
    await volume.replace(CHECKPOINT, asciiBytes(text));
    const again = await openLog(volume, { ...options, cleanShutdown: true });
    await commit(again);
    await again.erase();
    expect(await filesWithSecret(volume)).toHaveLength(count);
  });

  it('does not add a segment for each deletion', async () => {
    const { log, volume } = await start();
    for (let n = 0; n < 2 * ERASURE_MERGE_SEGMENTS_MIN; n++) {
      append(log, [
        ['a', SECRET],
        ['b', 'stays'],
      ]);
      mark(log, 'a|');
      await commit(log);
      await log.erase();
    }
    expect(log.segmentCount).toBeLessThanOrEqual(ERASURE_MERGE_SEGMENTS_MIN);
    expect(await readAll(log)).toHaveLength(4 * ERASURE_MERGE_SEGMENTS_MIN);
    await log.close({ clean: true });
    await checkFiles(volume, 'words-0');
  });

  it('reports a failed pass, and tries again', async () => {
    const { log, volume, errors, wait } = await start();
    append(log, [['a', SECRET]]);
    mark(log, 'a|');
    await commit(log);
    const open = volume.open.bind(volume);
    volume.open = (name) =>
      name.endsWith('.cleaned') ? Promise.reject(new Error('full')) : open(name);
    await wait();
    expect(errors).toEqual(['erasure failed and will be tried again']);
    volume.open = open;
    await wait(ERASURE_RETRY_MS);
    expect(await filesWithSecret(volume)).toEqual([]);
  });

  it('leaves no timer and reports nothing when the log is closed during a pass', async () => {
    for (let delay = 0; delay < 600; delay += 23) {
      const { log, clock, errors, wait } = await start();
      append(log, [['a', SECRET]]);
      mark(log, 'a|');
      await commit(log);
      clock.advance(ERASURE_DELAY_MS);
      await turns(delay);
      await log.close({ clean: delay % 2 === 0 });
      await wait(60_000);
      expect([errors, clock.timerCount]).toEqual([[], 0]);
    }
  });
});

/** Appends random records and marks, and knows which of them must remain. */
class ErasureModel {
  readonly #random;
  #records: { readonly owner: string; readonly text: string; readonly isMark: boolean }[] = [];

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  write(log: PartitionLog): void {
    const pick = (count: number): number => this.#random.uint32() % count;
    const first = log.logEndOffset;
    if (pick(5) === 0) {
      const owner = `r${pick(4)}`;
      mark(log, `${owner}|`);
      this.#records = this.#records.filter((it) => it.isMark || it.owner !== owner);
      this.#records.push({ owner, text: `${first}:${owner}|=null`, isMark: true });
      return;
    }
    const words = Array.from({ length: 1 + pick(3) }, (_, n) => {
      const owner = `r${pick(4)}`;
      const [key, value] = [`${owner}|${n}`, `<${first + n}>`];
      this.#records.push({ owner, text: `${first + n}:${key}=${value}`, isMark: false });
      return [key, value] as const;
    });
    append(log, words);
  }

  async check(log: PartitionLog, volume: Volume): Promise<void> {
    const texts = this.#records.map((it) => it.text);
    expect(await contentOf(log)).toEqual(texts);
    const stored: string[] = [];
    for (const { name } of await volume.list('words-0/'))
      stored.push(...(asciiText((await volume.readSmall(name))!).match(/<\d+>/g) ?? []));
    expect(stored.toSorted()).toEqual((texts.join().match(/<\d+>/g) ?? []).toSorted());
  }
}

describe('erasure under load and crashes', () => {
  const config = { erases: true, segmentBytes: 600, indexIntervalBytes: 100 };

  it.each(seeds(6))('is exact while records are appended and read (seed %i)', async (seed) => {
    const model = new ErasureModel(seed);
    const { log, volume, clock, errors, wait } = await start(config);
    for (let n = 0; n < 150; n++) {
      model.write(log);
      log.setHighWatermark(log.flushedOffset);
      clock.advance(200);
      await (n % 10 === 0 ? readAll(log) : turns((seed + n * 37) % 100));
    }
    await commit(log);
    while (!(await log.erase()).isComplete);
    await wait();
    await model.check(log, volume);
    expect(errors).toEqual([]);
    await log.close({ clean: true });
    await checkFiles(volume, 'words-0');
  });

  async function crashAt(operation: number, torn: TornTail): Promise<boolean> {
    const model = new ErasureModel(11);
    let count = Number.NEGATIVE_INFINITY;
    const disk: MemoryDisk = new MemoryDisk({
      random: seededRandom(operation),
      pace: () => void (++count === operation && disk.crash(torn)),
    });
    const log = await openLog(disk.mount(), { random, config });
    for (let n = 0; n < 16; n++) model.write(log);
    for (const end = log.logEndOffset; (await readAll(log, end)).at(-1)?.value !== null;)
      model.write(log);
    await commit(log);
    const { recoveryPoint, logEndOffset } = log;
    count = 0;
    await Promise.race([log.erase().catch(() => {}), turns(20_000)]);
    const hasCrashed = count >= operation;
    count = Number.NEGATIVE_INFINITY;
    if (!hasCrashed) disk.crash(torn);
    await turns();
    const volume = disk.mount();
    const again = await openLog(volume, { random, config, recoveryPoint, powerLoss: true });
    expect(again.logEndOffset).toBe(logEndOffset);
    await commit(again);
    await again.erase();
    await model.check(again, volume);
    await again.close({ clean: true });
    return hasCrashed;
  }

  it.each(['lost', 'holes'] as const)(
    'is completed after a crash at any disk operation (unsynced bytes: %s)',
    async (torn) => {
      const { first, step } = everyNth(2);
      let operation = 1 + first;
      try {
        while (await crashAt(operation, torn)) operation += step;
      } catch (error) {
        throw new Error(`crash at operation ${operation}`, { cause: error });
      }
      expect(operation).toBeGreaterThan(40);
    },
  );
});
