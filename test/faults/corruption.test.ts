/**
 * Tests that damaged files never lead to wrong data. The test flips one bit in a file of a data folder, starts a broker
 * with this folder, and reads all data. It does this for every kind of file. There are two valid outcomes:
 *
 * - All data is unchanged, because the broker has rebuilt the damaged file from other files.
 * - The broker refuses to start, or a partition is offline. A message names the damaged file.
 *
 * In the second case, the broker must not delete anything: when the test flips the bit back, all data must be there
 * again.
 */
import { cp, mkdir, open, readFile, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { ErrorCode } from '@odradek/protocol';
import { seeded } from '@odradek/protocol/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { logRecorder, type LogRecorder } from '../support/log-recorder.ts';
import { createTopic } from '../support/steps.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';
import { KINDS, type FileKind, type Image } from './corruption/file-kinds.ts';
import { committed, observe, repeat, type Observation } from './corruption/observe.ts';
import { ROLLED_RECORDS, produceMore } from './corruption/records.ts';

const CONFIG = {
  listeners: 'PLAINTEXT://127.0.0.1:0',
  'offsets.topic.num.partitions': '1',
  // Neither retention nor compaction runs during the test.
  'log.retention.check.interval.ms': '100000000',
  'log.cleaner.enable': 'false',
  // Its replay would repair the damage.
  'odradek.log.journal.enable': 'false',
} as const;
const SMALL_SEGMENTS = { 'segment.index.bytes': '64', 'index.interval.bytes': '256' };

let root: TemporaryFolder;
/** The result of all reads before the damage. After a repair, it must be the same. */
let expected: Observation;

const start = async (
  dataDirectory: string,
  logger: LogRecorder = logRecorder(),
  config: Readonly<Record<string, string>> = {},
) => {
  const broker = await startInProcess({ dataDirectory, logger, config: { ...CONFIG, ...config } });
  const client = await WireClient.connect(broker.addresses.kafka!);
  return {
    broker,
    client,
    async stop(): Promise<void> {
      client.close();
      await broker.stop();
    },
  };
};

/** Copies a data folder without its lock file. A copy of a running broker's folder is like the folder after a kill. */
const copyOf = async (from: string, to: string): Promise<string> => {
  await rm(to, { recursive: true, force: true });
  await cp(from, to, { recursive: true });
  await rm(join(to, 'odradek.pid'), { force: true });
  return to;
};

const folder = (name: string): string => join(root.path, name);

beforeAll(async () => {
  root = await temporaryFolder({ isInMemory: true });
  const building = folder('building');
  await mkdir(building);
  // The broker runs three times. The second and the third run start with a copy of the folder of a running broker, as
  // after a kill. Each of these starts increases the leader epochs, so there are three epochs.
  let run = await start(building);
  await createTopic(run.client, 'rolled', 1, SMALL_SEGMENTS);
  await createTopic(run.client, 'small');
  await createTopic(run.client, 'trimmed', 1, SMALL_SEGMENTS);
  await produceMore(run.client, 'rolled', 0, 80, true);
  await produceMore(run.client, 'trimmed', 0, 80, false);
  await produceMore(run.client, 'small', 0, 10, false);
  await copyOf(building, folder('second'));
  await run.stop();
  run = await start(folder('second'));
  await produceMore(run.client, 'rolled', 80, 160, true);
  await produceMore(run.client, 'small', 10, 20, false);
  await copyOf(folder('second'), folder('third'));
  await run.stop();
  run = await start(folder('third'), logRecorder(), {
    'log.flush.offset.checkpoint.interval.ms': '30',
    'replica.high.watermark.checkpoint.interval.ms': '30',
  });
  await produceMore(run.client, 'rolled', 160, ROLLED_RECORDS, true);
  await produceMore(run.client, 'small', 20, 30, false);
  await run.client.request(api.deleteRecords, 2, {
    topics: [{ name: 'trimmed', partitions: [{ partitionIndex: 0, offset: 33 }] }],
    timeoutMs: 5_000,
  });
  await committed(run.client);
  const { topics } = await run.client.request(api.offsetCommit, 8, {
    groupId: 'readers',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    topics: [
      {
        name: 'rolled',
        partitions: [{ partitionIndex: 0, committedOffset: 77, committedMetadata: '' }],
      },
    ],
  });
  expect(topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE);
  expected = await observe(run.client);
  // The broker writes all checkpoints in this time.
  await new Promise((resolve) => setTimeout(resolve, 200));
  await copyOf(folder('third'), folder('killed'));
  await run.stop();
  await copyOf(folder('third'), folder('stopped'));
});
afterAll(() => root[Symbol.asyncDispose]());

/**
 * `deleted records back` and `other epochs` are valid only for some files, for example because a value has no checksum.
 * The fields of `FileKind` describe these cases.
 */
type Outcome =
  | 'whole'
  | 'partition offline'
  | 'start refused'
  | 'deleted records back'
  | 'other epochs';

interface Trial {
  readonly image: Image;
  readonly file: string;
  readonly position: number;
  readonly mask: number;
}

/** Flips the bit and starts a broker. If this makes data unavailable, flips the bit back and expects all data again. */
const attempt = async (trial: Trial, kind: FileKind): Promise<Outcome> => {
  const damaged = await copyOf(folder(trial.image), folder('damaged'));
  await flipBit(join(damaged, trial.file), trial);
  const logger = logRecorder();
  const outcome = await outcomeOf(damaged, kind, logger);
  if (outcome !== 'partition offline' && outcome !== 'start refused') return outcome;
  await flipBit(join(damaged, trial.file), trial);
  const run = await start(damaged);
  try {
    const repaired = await observe(run.client);
    for (const what of Object.keys(expected))
      expect([what, repaired[what]]).toEqual([what, expected[what]]);
  } finally {
    await run.stop();
  }
  return outcome;
};

const outcomeOf = async (
  damaged: string,
  kind: FileKind,
  logger: LogRecorder,
): Promise<Outcome> => {
  let run: Awaited<ReturnType<typeof start>>;
  try {
    run = await start(damaged, logger);
  } catch (error) {
    const message = `${String(error)}\n${logger.problems}`;
    if (!kind.reason.test(message))
      throw new Error(`the refusal does not mention ${String(kind.reason)}: ${message}`, {
        cause: error,
      });
    return 'start refused';
  }
  try {
    const seen = await observe(run.client);
    const differences = Object.keys(expected).filter(
      (what) => !areEqual(seen[what], expected[what]),
    );
    if (differences.length === 0) {
      if (!areEqual(await repeat(run.client), [ErrorCode.NONE, ROLLED_RECORDS - 2]))
        throw new Error(`the producer's last batch was not recognised as a duplicate`);
      return 'whole';
    }
    if (kind.hasEpochsUnchecked === true && differences.every((what) => what.endsWith('by epoch')))
      return 'other epochs';
    if (!kind.reason.test(logger.problems))
      throw new Error(`${differences.join()} differ without a logged reason: ${logger.problems}`);
    if (
      kind.mayBringBackDeleted === true &&
      differences.every((what) => what.startsWith('trimmed'))
    )
      return 'deleted records back';
    for (const what of differences) {
      const isError = typeof seen[what] === 'string' || seen[what] === undefined;
      if (!isError)
        throw new Error(
          `wrong data: ${what} is\n${JSON.stringify(seen[what])}\ninstead of\n${JSON.stringify(expected[what])}\n${logger.problems}`,
        );
    }
    return 'partition offline';
  } finally {
    await run.stop();
  }
};

const areEqual = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

const flipBit = async (path: string, { position, mask }: Trial): Promise<void> => {
  const file = await open(path, 'r+');
  const byte = Buffer.alloc(1);
  await file.read(byte, 0, 1, position);
  byte[0]! ^= mask;
  await file.write(byte, 0, 1, position);
  await file.close();
};

const { seeds, rounds, report } = campaign('corruption', 1);
/** A run with this many rounds tries `positionsTried` positions in each file. */
const ROUNDS_OF_ALL = 8;

describe.each(seeds)('a flipped bit (seed %d)', (seed) => {
  describe.each(['killed', 'stopped'] as const)('in the files of a %s broker', (image) => {
    it.each(KINDS.filter((kind) => kind.images?.includes(image) ?? true))(
      'causes no wrong data: $name',
      async (kind) => {
        const randomness = seeded(seed);
        const files = (await readdir(folder(image), { recursive: true }))
          .filter((name) => kind.files.test(name))
          .sort();
        expect(files.length).toBeGreaterThan(0);
        const outcomes: Record<string, number> = {};
        const failures: string[] = [];
        while (files.length > Math.min(kind.filesTried, rounds))
          files.splice(randomness.below(files.length), 1);
        for (const file of files) {
          const { size } = await stat(join(folder(image), file));
          let positions = [
            ...positionsIn(
              size,
              Math.ceil((kind.positionsTried * rounds) / ROUNDS_OF_ALL),
              randomness.below,
            ),
          ];
          if (kind.lastOffsetIsKnown !== undefined) {
            const lastBatch = lastBatchIn(await readFile(join(folder(image), file)));
            if (kind.lastOffsetIsKnown === 'always' || image === 'stopped')
              positions.push(lastBatch + OFFSET_BYTE);
            else positions = positions.filter((it) => it < lastBatch || it >= lastBatch + 8);
          }
          for (const position of positions) {
            const trial: Trial = { image, file, position, mask: 1 << randomness.below(8) };
            try {
              const outcome = await attempt(trial, kind);
              outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
            } catch (error) {
              failures.push(
                `${JSON.stringify(trial)}: ${error instanceof Error ? error.message : String(error)}`,
              );
            }
          }
        }
        report(outcomes);
        if (failures.length > 0)
          throw new Error(
            `${failures.length} positions failed: ${failures.slice(0, 4).join('\n')}`,
          );
      },
    );
  });
});

/** The position of the byte in a base offset where an increase by 1 adds 256 offsets. */
const OFFSET_BYTE = 6;
const BATCH_LENGTH_AT = 8;
const BEFORE_LENGTH_ENDS = 12;

/** The position of the last batch. */
const lastBatchIn = (log: Buffer): number => {
  for (let at = 0, next = 0; ; at = next) {
    next = at + BEFORE_LENGTH_ENDS + log.readInt32BE(at + BATCH_LENGTH_AT);
    if (next + BEFORE_LENGTH_ENDS > log.length) return at;
  }
};

/** Random positions, always including the first and the last byte. */
const positionsIn = (
  sizeBytes: number,
  count: number,
  below: (limit: number) => number,
): readonly number[] => {
  if (sizeBytes <= count) return Array.from({ length: sizeBytes }, (_, at) => at);
  const chosen = new Set(count > 2 ? [0, sizeBytes - 1] : []);
  while (chosen.size < count) chosen.add(below(sizeBytes));
  return [...chosen].sort((a, b) => a - b);
};
