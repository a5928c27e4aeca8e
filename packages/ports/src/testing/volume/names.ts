/**
 * Tests the file names of a volume (a broker's file storage): which names are valid, how names are listed, and when a
 * file can be opened.
 */
import { describe, expect, it } from 'vitest';
import { FILE_NAME_LENGTH_MAX, FILE_NAME_SEGMENT_LENGTH_MAX } from '../../volume.ts';
import { pattern, refused, text, whole, type VolumeSubject } from './subject.ts';

export function testNames(subject: VolumeSubject): void {
  describe('a name', () => {
    it('is listed by prefix, in sorted order, with its size', async () => {
      for (const [name, size] of [
        ['b/2.log', 2],
        ['b/1.log', 1],
        ['b-1/1.log', 3],
        ['a', 4],
        ['b.txt', 0],
        ['c/d/e/f.g', 5],
      ] as const) {
        const file = await subject.volume.open(name);
        await file.append([pattern(size, 1)]);
        await file.close();
      }
      await subject.volume.replace('b/small', text('six...'));
      const listed = async (prefix: string) =>
        (await subject.volume.list(prefix)).map((entry) => `${entry.name}:${entry.sizeBytes}`);
      expect(await listed('')).toEqual([
        'a:4',
        'b-1/1.log:3',
        'b.txt:0',
        'b/1.log:1',
        'b/2.log:2',
        'b/small:6',
        'c/d/e/f.g:5',
      ]);
      expect(await listed('b')).toEqual([
        'b-1/1.log:3',
        'b.txt:0',
        'b/1.log:1',
        'b/2.log:2',
        'b/small:6',
      ]);
      expect(await listed('b/')).toEqual(['b/1.log:1', 'b/2.log:2', 'b/small:6']);
      expect(await listed('b/1')).toEqual(['b/1.log:1']);
      expect(await listed('c/d')).toEqual(['c/d/e/f.g:5']);
      expect(await listed('c/d/e/f.g')).toEqual(['c/d/e/f.g:5']);
      expect(await listed('absent/')).toEqual([]);
      expect(await listed('a/')).toEqual([]);
      expect(await listed('../')).toEqual([]);
      expect(await listed('/')).toEqual([]);
    });

    it('is absent from a new volume', async () => {
      expect(await subject.volume.list('')).toEqual([]);
    });

    it('is listed while its file is open, with the settled bytes', async () => {
      const file = await subject.volume.open('open/now');
      await file.append([text('abc')]);
      expect(await subject.volume.list('open')).toEqual([{ name: 'open/now', sizeBytes: 3 }]);
    });

    const segment = 'a'.repeat(FILE_NAME_SEGMENT_LENGTH_MAX);
    const legal = [
      'a',
      'A.b-c_9',
      '..a',
      'a..',
      '...',
      '-',
      'deep/er/and/deep/er/still',
      segment,
      `${segment}/${segment}`,
    ];
    const illegal = [
      '',
      '.',
      '..',
      '../a',
      'a/../b',
      'a/..',
      './a',
      'a/./b',
      '/a',
      'a/',
      'a//b',
      'a\\b',
      '..\\a',
      'C:',
      'a\0',
      'a b',
      'ä',
      'a\n',
      '~a',
      `${segment}a`,
      `${segment}/`.repeat(Math.ceil(FILE_NAME_LENGTH_MAX / segment.length)) + 'a',
    ];

    it.each(legal)('can be %j', async (name) => {
      await subject.volume.replace(name, text('x'));
      expect(await subject.volume.readSmall(name)).toEqual(text('x'));
      const file = await subject.volume.open(name);
      await file.append([text('y')]);
      expect(await whole(file)).toEqual(text('xy'));
      expect(await subject.volume.list('')).toEqual([{ name, sizeBytes: 2 }]);
    });

    it.each(illegal)('cannot be %j', async (name) => {
      await expect(subject.volume.open(name)).rejects.toEqual(refused('invalid'));
      await expect(subject.volume.remove(name)).rejects.toEqual(refused('invalid'));
      await expect(subject.volume.replace(name, text('x'))).rejects.toEqual(refused('invalid'));
      await expect(subject.volume.readSmall(name)).rejects.toEqual(refused('invalid'));
      expect(await subject.volume.list('')).toEqual([]);
    });

    it('cannot be opened, removed or replaced while its file is open', async () => {
      const file = await subject.volume.open('held');
      await expect(subject.volume.open('held')).rejects.toEqual(refused('locked'));
      await expect(subject.volume.remove('held')).rejects.toEqual(refused('locked', 'invalid'));
      await expect(subject.volume.replace('held', text('x'))).rejects.toEqual(
        refused('locked', 'invalid'),
      );
      await file.append([text('still good')]);
      await file.close();
      const again = await subject.volume.open('held');
      expect(await whole(again)).toEqual(text('still good'));
    });

    it('is opened by one of two concurrent calls', async () => {
      const outcomes = await Promise.allSettled([
        subject.volume.open('race'),
        subject.volume.open('race'),
      ]);
      expect(outcomes.map((outcome) => outcome.status)).toEqual(['fulfilled', 'rejected']);
    });
  });
}
