/** Tests how a volume (a broker's file storage) reads files, including reads that run concurrently with appends. */
import { describe, expect, it } from 'vitest';
import {
  bytes,
  expectSameBytes,
  pattern,
  refused,
  text,
  whole,
  type VolumeSubject,
} from './subject.ts';

export function testReads(subject: VolumeSubject): void {
  describe('read', () => {
    it('returns fewer bytes, or none, at the end of the file', async () => {
      const file = await subject.volume.open('digits');
      await file.append([text('0123456789')]);
      expect(await file.read(0, 10)).toEqual(text('0123456789'));
      expect(await file.read(3, 4)).toEqual(text('3456'));
      expect(await file.read(8, 100)).toEqual(text('89'));
      expect(await file.read(9, 1)).toEqual(text('9'));
      expect(await file.read(10, 1)).toEqual(bytes());
      expect(await file.read(1_000_000, 5)).toEqual(bytes());
      expect(await file.read(4, 0)).toEqual(bytes());
      expect(await file.read(2, Number.MAX_SAFE_INTEGER - 2)).toEqual(text('23456789'));
    });

    it('returns bytes that the caller may change', async () => {
      const file = await subject.volume.open('own');
      await file.append([text('abc')]);
      const first = await whole(file);
      first.fill(0);
      expect(await whole(file)).toEqual(text('abc'));
    });

    it('returns plain arrays, whose slice() copies', async () => {
      const file = await subject.volume.open('plain');
      await file.append([text('abc')]);
      await subject.volume.replace('small', text('abc'));
      for (const read of [await whole(file), await subject.volume.readSmall('small')]) {
        if (read === undefined) throw new Error('absent');
        read.slice(0, 1).fill(0);
        expect(read).toEqual(text('abc'));
      }
    });

    it('runs concurrently with appends and sees the settled ones', async () => {
      const file = await subject.volume.open('beside');
      const chunk = pattern(10_000, 3);
      await file.append([chunk]);
      const reads = [];
      for (let i = 1; i < 20; i++) {
        const appended = file.append([chunk]);
        reads.push(file.read(0, 10_000), file.read(5_000, 2_500));
        await appended;
        expectSameBytes(await file.read(i * 10_000, 10_000), chunk);
      }
      for (const read of await Promise.all(reads))
        expectSameBytes(read, read.length === 2_500 ? chunk.subarray(5_000, 7_500) : chunk);
    });

    it('rejects invalid positions and lengths', async () => {
      const file = await subject.volume.open('places');
      await file.append([text('abc')]);
      for (const [position, length] of [
        [-1, 1],
        [0, -1],
        [0.5, 1],
        [0, Number.NaN],
        [Number.POSITIVE_INFINITY, 1],
      ] as const) {
        await expect(file.read(position, length)).rejects.toEqual(refused('invalid'));
      }
    });
  });
}
