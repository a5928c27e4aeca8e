/**
 * Tests the ownership of a volume, the storage that holds a broker's files. Only one owner at a time can have a volume
 * open, and a closed volume must refuse all operations.
 */
import { describe, expect, it } from 'vitest';
import { joinedCopy } from '../../joined.ts';
import type { AppendFile } from '../../volume.ts';
import { expectSameBytes, pattern, refused, text, whole, type VolumeSubject } from './subject.ts';

export function testOwners(subject: VolumeSubject): void {
  describe('an owner', () => {
    it('finds the files of the previous owner', async () => {
      const file = await subject.volume.open('log/0');
      await file.append([pattern(100_000, 1)]);
      await file.truncate(90_000);
      await subject.volume.replace('log/checkpoint', text('90000'));
      await subject.reopen();
      const again = await subject.volume.open('log/0');
      expect(again.sizeBytes).toBe(90_000);
      expectSameBytes(await whole(again), pattern(100_000, 1).subarray(0, 90_000));
      await again.append([text('more')]);
      expect(await again.read(89_999, 10)).toEqual(
        joinedCopy([pattern(100_000, 1).subarray(89_999, 90_000), text('more')]),
      );
      expect(await subject.volume.readSmall('log/checkpoint')).toEqual(text('90000'));
    });

    it('excludes a second owner', async () => {
      await expect(subject.host.open()).rejects.toEqual(refused('locked'));
      await subject.volume.replace('mine', text('still'));
      await subject.reopen();
      expect(await subject.volume.readSmall('mine')).toEqual(text('still'));
    });

    it('cannot use a closed file or volume', async () => {
      const closed = await subject.volume.open('closed');
      const left = await subject.volume.open('left');
      await closed.append([text('abc')]);
      await closed.close();
      await closed.close();
      const refusedOn = async (file: AppendFile): Promise<void> => {
        await expect(file.append([text('x')])).rejects.toEqual(refused('closed'));
        await expect(file.read(0, 1)).rejects.toEqual(refused('closed'));
        await expect(file.truncate(0)).rejects.toEqual(refused('closed'));
        await expect(file.sync()).rejects.toEqual(refused('closed'));
      };
      await refusedOn(closed);
      await subject.volume.close();
      await subject.volume.close();
      await refusedOn(left);
      await expect(subject.volume.open('a')).rejects.toEqual(refused('closed'));
      await expect(subject.volume.list('')).rejects.toEqual(refused('closed'));
      await expect(subject.volume.remove('a')).rejects.toEqual(refused('closed'));
      await expect(subject.volume.replace('a', text('x'))).rejects.toEqual(refused('closed'));
      await expect(subject.volume.readSmall('a')).rejects.toEqual(refused('closed'));
      await left.close();
    });

    it('closes the volume after all earlier calls', async () => {
      const file = await subject.volume.open('last/words');
      const calls = [
        file.append([pattern(200_000, 1)]),
        file.append([text('end')]),
        file.sync(),
        subject.volume.replace('last/vote', text('7')),
      ];
      const reading = file.read(0, 10);
      await subject.volume.close();
      await Promise.all(calls);
      await reading;
      await subject.open();
      const again = await subject.volume.open('last/words');
      expectSameBytes(await whole(again), joinedCopy([pattern(200_000, 1), text('end')]));
      expect(await subject.volume.readSmall('last/vote')).toEqual(text('7'));
    });

    it('can open many files at once', async () => {
      const count = Math.min(400, subject.volume.traits.openFilesMax);
      const files = await Promise.all(
        Array.from({ length: count }, (_, i) =>
          subject.volume.open(`topic-${i % 80}/${String(i).padStart(20, '0')}.log`),
        ),
      );
      await Promise.all(files.map((file, i) => file.append([pattern(i, i)])));
      await Promise.all(files.map((file) => file.sync()));
      const listed = await subject.volume.list('topic-');
      expect(listed.length).toBe(count);
      expect(listed.map((entry) => entry.name)).toEqual(
        listed.map((entry) => entry.name).toSorted(),
      );
      for (const [i, file] of files.entries()) expectSameBytes(await whole(file), pattern(i, i));
    });
  });
}
