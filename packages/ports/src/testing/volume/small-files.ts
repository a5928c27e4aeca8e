/**
 * Tests two operations of a volume (a broker's file storage): replacing the whole content of a small file, and removing
 * a file.
 */
import { describe, expect, it } from 'vitest';
import { expectSameBytes, pattern, text, type VolumeSubject } from './subject.ts';

export function testSmallFiles(subject: VolumeSubject): void {
  describe('replace', () => {
    it('changes the whole content of a small file', async () => {
      expect(await subject.volume.readSmall('checkpoint')).toBeUndefined();
      expect(await subject.volume.readSmall('folder/checkpoint')).toBeUndefined();
      for (const content of ['first', 'the second is longer', '3', '']) {
        await subject.volume.replace('checkpoint', text(content));
        expect(await subject.volume.readSmall('checkpoint')).toEqual(text(content));
      }
      expect(await subject.volume.list('')).toEqual([{ name: 'checkpoint', sizeBytes: 0 }]);
    });

    it('leaves the content of the last concurrent call', async () => {
      await Promise.all(
        Array.from({ length: 20 }, (_, i) => subject.volume.replace('vote', text(`vote ${i}`))),
      );
      expect(await subject.volume.readSmall('vote')).toEqual(text('vote 19'));
    });

    it('shows a reader the old bytes or the new bytes, never a mixture', async () => {
      await subject.volume.replace('both', pattern(50_000, 0));
      const reads: Promise<Uint8Array | undefined>[] = [];
      const writes = Array.from({ length: 10 }, (_, i) => {
        const written = subject.volume.replace('both', new Uint8Array(50_000 + i).fill(i));
        reads.push(subject.volume.readSmall('both'), subject.volume.readSmall('both'));
        return written;
      });
      await Promise.all(writes);
      for (const read of await Promise.all(reads)) {
        if (read === undefined) throw new Error('the file was absent during a replace');
        expectSameBytes(
          read,
          read.length === 50_000 && read[1] !== 0
            ? pattern(50_000, 0)
            : new Uint8Array(read.length).fill(read.length - 50_000),
        );
      }
    });

    it('lets the caller change the array afterwards', async () => {
      const content = text('before');
      const replaced = subject.volume.replace('copy', content);
      await replaced;
      content.fill(0);
      expect(await subject.volume.readSmall('copy')).toEqual(text('before'));
    });
  });

  describe('remove', () => {
    it('removes the file, and a new file may have its name', async () => {
      const file = await subject.volume.open('gone/soon.log');
      await file.append([text('abc')]);
      await file.close();
      await subject.volume.remove('gone/soon.log');
      expect(await subject.volume.list('')).toEqual([]);
      expect(await subject.volume.readSmall('gone/soon.log')).toBeUndefined();
      const again = await subject.volume.open('gone/soon.log');
      expect(again.sizeBytes).toBe(0);
    });

    it('does nothing if the file is absent', async () => {
      await subject.volume.remove('never/was');
      await subject.volume.remove('never');
    });

    it('makes the name of an emptied folder available for a file', async () => {
      await subject.volume.replace('x/y/z', text('1'));
      await subject.volume.remove('x/y/z');
      await subject.volume.replace('x', text('2'));
      expect(await subject.volume.list('')).toEqual([{ name: 'x', sizeBytes: 1 }]);
    });

    it('takes effect in the order of concurrent calls', async () => {
      await Promise.all([
        subject.volume.replace('turn/a', text('1')),
        subject.volume.remove('turn/a'),
        subject.volume.replace('turn/a', text('22')),
        subject.volume.replace('turn/b', text('1')),
        subject.volume.remove('turn/b'),
      ]);
      expect(await subject.volume.list('turn/')).toEqual([{ name: 'turn/a', sizeBytes: 2 }]);
    });
  });
}
