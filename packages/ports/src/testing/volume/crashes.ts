/**
 * Tests which files and bytes of a volume (a broker's file storage) survive a crash of the machine. The required
 * behaviour is described by rules 2 and 3 in the comment on `VolumeTraits` (ports/src/volume.ts).
 */
import { describe, expect, it } from 'vitest';
import { joinedCopy } from '../../joined.ts';
import { seededRandom } from '../seeded-random.ts';
import { expectSameBytes, pattern, text, whole, type VolumeSubject } from './subject.ts';

const CRASH_ROUNDS = 40;

export function testCrashes(subject: VolumeSubject): void {
  describe('a crash', () => {
    /** Runs `history`, crashes the volume, opens it again and runs `check`, CRASH_ROUNDS times. */
    const afterCrashes = async (
      history: (round: number) => Promise<void>,
      check: (round: number) => Promise<void>,
    ): Promise<void> => {
      // The tests check nothing if a crash cannot be simulated for this volume, or if the volume is not durable.
      if (subject.host.crash === undefined || subject.volume.traits.durability === 'none') return;
      for (let round = 0; round < CRASH_ROUNDS; round++) {
        await history(round);
        await subject.host.crash();
        await subject.open();
        await check(round);
      }
    };

    it('keeps synced bytes, whatever was appended behind them', async () => {
      const random = seededRandom(7);
      await afterCrashes(
        async (round) => {
          const file = await subject.volume.open(`log-${round}`);
          await file.append([pattern(1_000 + round, round)]);
          await file.sync();
          const behind = Promise.allSettled([
            file.append([random.bytes(random.uint32() % 5_000)]),
            file.append([random.bytes(700)]),
          ]);
          if (round % 2 === 0) await behind;
        },
        async (round) => {
          const file = await subject.volume.open(`log-${round}`);
          expectSameBytes(await file.read(0, 1_000 + round), pattern(1_000 + round, round));
          expect(file.sizeBytes).toBeLessThanOrEqual(1_000 + round + 5_700);
        },
      );
    });

    it('keeps a synced truncation', async () => {
      await afterCrashes(
        async (round) => {
          const file = await subject.volume.open(`cut-${round}`);
          await Promise.all([
            file.append([pattern(2_000, 1)]),
            file.sync(),
            file.truncate(500),
            file.append([pattern(100, 2)]),
            file.truncate(550),
            file.sync(),
          ]);
        },
        async (round) => {
          const file = await subject.volume.open(`cut-${round}`);
          expectSameBytes(
            await whole(file),
            joinedCopy([pattern(2_000, 1).subarray(0, 500), pattern(100, 2).subarray(0, 50)]),
          );
        },
      );
    });

    it('may undo an unsynced truncation, and then restores all synced bytes', async () => {
      await afterCrashes(
        async (round) => {
          const file = await subject.volume.open(`undo-${round}`);
          await Promise.all([file.append([pattern(2_000, 1)]), file.sync(), file.truncate(700)]);
        },
        async (round) => {
          const file = await subject.volume.open(`undo-${round}`);
          expect([700, 2_000]).toContain(file.sizeBytes);
          expectSameBytes(await whole(file), pattern(2_000, 1).subarray(0, file.sizeBytes));
        },
      );
    });

    it('leaves the old or the new content of a small file', async () => {
      await afterCrashes(
        async (round) => {
          await subject.volume.replace('vote', new Uint8Array(3_000).fill(round));
          const interrupted = subject.volume.replace(
            'vote',
            new Uint8Array(4_000).fill(100 + round),
          );
          interrupted.catch(() => {});
          if (round % 3 === 0) await interrupted;
        },
        async (round) => {
          const read = await subject.volume.readSmall('vote');
          if (read === undefined)
            throw new Error('the file has neither its old nor its new content');
          const isNew = read.length === 4_000;
          if (round % 3 === 0) expect(isNew).toBe(true);
          expectSameBytes(
            read,
            new Uint8Array(isNew ? 4_000 : 3_000).fill(isNew ? 100 + round : round),
          );
        },
      );
    });

    it('does not bring back a file that was removed before a sync or replace of any file', async () => {
      await afterCrashes(
        async (round) => {
          await subject.volume.replace(`old/${round}`, text('x'));
          await subject.volume.remove(`old/${round}`);
          if (round % 2 === 0) return subject.volume.replace('other', text('y'));
          const file = await subject.volume.open('log');
          return file.sync();
        },
        async () => {
          expect(await subject.volume.list('old/')).toEqual([]);
        },
      );
    });

    it('leaves a usable volume', async () => {
      await afterCrashes(
        async (round) => {
          const file = await subject.volume.open('on');
          expect(file.sizeBytes).toBeGreaterThanOrEqual(round * 10);
          await file.truncate(round * 10);
          await Promise.all([file.append([pattern(10, round)]), file.sync()]);
          void file.append([pattern(900, 1)]).catch(() => {});
        },
        async () => {},
      );
    });
  });
}
