/** Tests how a volume (a broker's file storage) appends to files and truncates them. */
import { describe, expect, it } from 'vitest';
import { joinedCopy } from '../../joined.ts';
import {
  bytes,
  expectSameBytes,
  pattern,
  refused,
  text,
  whole,
  type VolumeSubject,
} from './subject.ts';

export function testAppends(subject: VolumeSubject): void {
  describe('append', () => {
    it('concatenates the chunks of a call, and the calls', async () => {
      const file = await subject.volume.open('words');
      expect(file.name).toBe('words');
      expect(file.sizeBytes).toBe(0);
      await file.append([text('one '), text('two '), text(''), text('three')]);
      await file.append([text(' four')]);
      expect(await whole(file)).toEqual(text('one two three four'));
      expect(file.sizeBytes).toBe(18);
    });

    it('keeps the order of concurrent calls', async () => {
      const file = await subject.volume.open('many');
      const chunks = Array.from({ length: 500 }, (_, i) => pattern(1 + ((i * 37) % 300), i));
      const settled: number[] = [];
      const calls = chunks.map((chunk, i) =>
        file
          .append(i % 3 === 0 ? [chunk.subarray(0, 1), chunk.subarray(1)] : [chunk])
          .then(() => settled.push(i)),
      );
      expect(file.sizeBytes).toBe(joinedCopy(chunks).length);
      await Promise.all(calls);
      expect(settled).toEqual(chunks.map((_, i) => i));
      expectSameBytes(await whole(file), joinedCopy(chunks));
    });

    it('accepts more bytes and chunks in one call than a system call accepts', async () => {
      const file = await subject.volume.open('large');
      const chunks = Array.from({ length: 3_000 }, (_, i) => pattern(1_500, i));
      await Promise.all([
        file.append(chunks),
        file.append([pattern(2_500_000, 7)]),
        file.append([bytes(1)]),
      ]);
      expectSameBytes(await whole(file), joinedCopy([...chunks, pattern(2_500_000, 7), bytes(1)]));
    });

    it('accepts empty calls and empty chunks', async () => {
      const file = await subject.volume.open('nothing');
      await file.append([]);
      await file.append([new Uint8Array(0)]);
      await file.sync();
      expect(file.sizeBytes).toBe(0);
      expect(await subject.volume.list('nothing')).toEqual([{ name: 'nothing', sizeBytes: 0 }]);
    });

    it('accepts chunks that are views of a larger buffer', async () => {
      const file = await subject.volume.open('views');
      const large = pattern(100, 1);
      await file.append([large.subarray(10, 20), large.subarray(50, 51)]);
      expect(await whole(file)).toEqual(joinedCopy([large.slice(10, 20), large.slice(50, 51)]));
    });
  });

  describe('truncate', () => {
    it('cuts the file, and later appends continue at the cut', async () => {
      const file = await subject.volume.open('cut');
      await file.append([text('0123456789')]);
      await file.truncate(4);
      expect(file.sizeBytes).toBe(4);
      expect(await file.read(0, 10)).toEqual(text('0123'));
      await file.append([text('abc')]);
      expect(await whole(file)).toEqual(text('0123abc'));
      await file.truncate(7);
      await file.truncate(0);
      expect(await file.read(0, 10)).toEqual(bytes());
    });

    it('takes effect in the order of concurrent calls', async () => {
      const file = await subject.volume.open('turns');
      const calls = [
        file.append([text('aaaa')]),
        file.append([text('bbbb')]),
        file.truncate(6),
        file.append([text('cc')]),
        file.sync(),
        file.truncate(7),
        file.append([text('d')]),
      ];
      expect(file.sizeBytes).toBe(8);
      await Promise.all(calls);
      expect(await whole(file)).toEqual(text('aaaabbcd'));
    });

    it('rejects a size that would grow the file', async () => {
      const file = await subject.volume.open('grow');
      await file.append([text('abc')]);
      await expect(file.truncate(4)).rejects.toEqual(refused('invalid'));
      await expect(file.truncate(-1)).rejects.toEqual(refused('invalid'));
      await expect(file.truncate(1.5)).rejects.toEqual(refused('invalid'));
      expect(file.sizeBytes).toBe(3);
      await file.append([text('d')]);
      expect(await whole(file)).toEqual(text('abcd'));
    });
  });
}
