/**
 * Tests that a member of the metadata quorum loses no acknowledged change in a power failure. The test runs one
 * scenario many times, each time cutting the power before a different disk operation and then restarting the member. By
 * default, only every sixth disk operation is chosen for a power cut. Set TEST_ROUNDS to test all of them.
 */
import { MemoryDisk, type MemoryOperation } from '@odradek/storage/memory';
import { everyNth, seededRandom } from '@odradek/ports/testing';
import { batchesIn, utf8Decode, utf8Encode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { startLoneMember, type LoneMember } from '../testing/lone-member.ts';
import type { QuorumMember } from './quorum-member.ts';

const SNAPSHOT_INTERVAL_BYTES = 720;
/** A run fills several segments, so that snapshots delete some. */
const SEGMENT_BYTES = 600;
/** Number of runs before the final run. If the power fails in the final run, it is repeated. */
const RUNS = 1;
const PROPOSALS_IN_A_RUN = 12;
const GROUP = 4;

/** Proposes a multi-operation that creates a new tree node and changes a tree node that all proposals share. */
const propose = (member: QuorumMember, index: number) =>
  member.propose([
    { op: 'create', path: `/log/${index}`, value: utf8Encode('x'.repeat(40)) },
    { op: 'set', path: '/last', value: utf8Encode(String(index)) },
  ]);

class History {
  readonly disk: MemoryDisk;
  readonly epochs: number[] = [];
  /** Number of proposals that are certainly in the log. */
  certain = 0;
  proposed = 0;
  operations = 0;
  /** Whether the power has failed in the current run. */
  hasPowerFailed = false;
  readonly #crashAt: number;

  constructor(seed: number, crashAt: number) {
    this.#crashAt = crashAt;
    this.disk = new MemoryDisk({
      random: seededRandom(seed),
      pace: (operation) => this.#step(operation),
    });
  }

  /**
   * The power fails before the chosen operation: either immediately, or only after everything that does not depend on
   * this operation has finished.
   */
  #step(_: MemoryOperation): Promise<void> | undefined {
    this.operations += 1;
    if (this.operations !== this.#crashAt) return undefined;
    if (this.#crashAt % 2 === 0) return void this.#failPower();
    return new Promise((resolve) => {
      setImmediate(() => {
        this.#failPower();
        resolve();
      });
    });
  }

  #failPower(): void {
    this.hasPowerFailed = true;
    this.disk.crash();
  }

  /** Runs a member until it has made its proposals or the power fails. */
  async run(): Promise<void> {
    this.hasPowerFailed = false;
    const volume = this.disk.mount();
    let started: LoneMember;
    try {
      started = await startLoneMember(volume, {
        snapshotIntervalBytes: SNAPSHOT_INTERVAL_BYTES,
        logConfig: { segmentBytes: SEGMENT_BYTES, fileDeleteDelayMs: 0 },
      });
    } catch (error) {
      if (this.hasPowerFailed) return;
      throw error;
    }
    const { member, log } = started;
    expectRecovered(this, member);
    if (!member.tree.has('/log')) {
      const made = await member
        .propose([
          { op: 'create', path: '/log' },
          { op: 'create', path: '/last' },
        ])
        .catch(() => undefined);
      if (made === undefined) return;
    }
    for (let left = PROPOSALS_IN_A_RUN; left > 0; left -= GROUP) {
      const group = Array.from({ length: GROUP }, () => propose(member, this.proposed++));
      const answers = await Promise.allSettled(group);
      const committed = answers.filter(
        (it) => it.status === 'fulfilled' && it.value.status === 'committed',
      ).length;
      this.certain += committed;
      if (committed < GROUP) break;
    }
    try {
      await member.close();
      await log.close({ clean: true });
      await volume.close();
    } catch (error) {
      if (!this.hasPowerFailed) throw error;
    }
  }
}

/**
 * Checks what a member has recovered after a restart. All acknowledged changes must be there. Other changes may be
 * lost, but only the last ones that were proposed. A change that consists of several operations must be there
 * completely or not at all. No epoch may be used twice.
 *
 * From then on, everything that was recovered is certainly in the log.
 */
function expectRecovered(history: History, member: QuorumMember): void {
  const { epoch } = member.snapshot;
  expect(epoch).toBeGreaterThan(Math.max(0, ...history.epochs));
  history.epochs.push(epoch);
  const present = (member.tree.children('/log') ?? []).map(Number).sort((a, b) => a - b);
  expect(present).toEqual(present.map((_, index) => index));
  expect(present.length).toBeGreaterThanOrEqual(history.certain);
  expect(present.length).toBeLessThanOrEqual(history.proposed);
  expect(utf8Decode(member.tree.get('/last')?.value ?? new Uint8Array(0))).toBe(
    present.length === 0 ? '' : String(present.length - 1),
  );
  history.certain = present.length;
  history.proposed = present.length;
}

/** Checks that each epoch begins only once in the remaining log, and that epochs increase. */
function expectDistinctEpochs(disk: MemoryDisk): void {
  const epochs: number[] = [];
  for (const name of [...disk.files.keys()].filter((it) => it.endsWith('.log')).sort()) {
    const file = disk.files.get(name)!;
    const batches = [...batchesIn(file.read(0, file.sizeBytes))];
    epochs.push(...batches.filter((it) => it.isControl).map((it) => it.leaderEpoch));
  }
  expect(epochs).toEqual([...new Set(epochs)].sort((a, b) => a - b));
}

async function run(seed: number, crashAt: number): Promise<History> {
  const history = new History(seed, crashAt);
  for (let run = 0; run < RUNS; run++) await history.run();
  // The last run ends without a power failure, so that the whole log can be read.
  do await history.run();
  while (history.hasPowerFailed);
  expectDistinctEpochs(history.disk);
  return history;
}

describe('a power failure', () => {
  it('before any operation of the disk loses no acknowledged change', async () => {
    const { operations } = await run(0, Infinity);
    expect(operations).toBeGreaterThan(50);
    const { first, step } = everyNth(6);
    for (let crashAt = 1 + first; crashAt <= operations; crashAt += step) {
      try {
        await run(crashAt, crashAt);
      } catch (error) {
        throw new Error(`the power failed before operation ${crashAt}`, { cause: error });
      }
    }
  });
});
