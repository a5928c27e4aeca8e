/**
 * Tests how a volume (a broker's file storage) behaves when the disk is full or an operation on it fails. The required
 * behaviour is in rules 4 to 6 of the comment on `VolumeTraits` (ports/src/volume.ts). For a volume that cannot
 * simulate these failures, the tests pass without checking anything.
 */
import { describe, expect, it } from 'vitest';
import { refused, text, whole, type VolumeSubject } from './subject.ts';

export function testDeviceFailures(subject: VolumeSubject): void {
  describe('a device that refuses', () => {
    const inject = (operation: 'append' | 'sync' | 'replace', kind: 'full' | 'failed'): boolean => {
      if (subject.host.failNext === undefined) return false;
      return subject.host.failNext(operation, kind) !== false;
    };

    it.each(['full', 'failed'] as const)(
      'an append (%s) blocks the file until the file is truncated',
      async (kind) => {
        const file = await subject.volume.open('stops');
        await file.append([text('good')]);
        if (!inject('append', kind)) return;
        // Everything behind a failed append fails too, whether or not the adapter combines the appends in one write.
        const outcomes = await Promise.allSettled([
          file.append([text('aaaa')]),
          file.append([text('bbbb')]),
          file.sync(),
          file.append([text('cccc')]),
        ]);
        for (const outcome of outcomes)
          expect(outcome).toEqual({ status: 'rejected', reason: refused(kind) });
        await expect(file.append([text('dddd')])).rejects.toEqual(refused(kind));
        await expect(file.sync()).rejects.toEqual(refused(kind));
        expect(await file.read(0, 4)).toEqual(text('good'));
        await file.truncate(4);
        await Promise.all([file.append([text(' again')]), file.sync()]);
        expect(await whole(file)).toEqual(text('good again'));
        await file.truncate(9);
        await file.close();
        expect(await subject.volume.list('stops')).toEqual([{ name: 'stops', sizeBytes: 9 }]);
      },
    );

    it('an append does not block a truncate that is queued already', async () => {
      const file = await subject.volume.open('queued');
      await file.append([text('good')]);
      if (!inject('append', 'failed')) return;
      const outcomes = await Promise.allSettled([
        file.append([text('aaaa')]),
        file.truncate(4),
        file.append([text(' more')]),
        file.sync(),
      ]);
      expect(outcomes.map((outcome) => outcome.status)).toEqual([
        'rejected',
        'fulfilled',
        'fulfilled',
        'fulfilled',
      ]);
      expect(file.sizeBytes).toBe(9);
      expect(await whole(file)).toEqual(text('good more'));
    });

    it('an append blocks a truncate that would keep bytes of the failed append', async () => {
      const file = await subject.volume.open('kept');
      await file.append([text('good')]);
      if (!inject('append', 'failed')) return;
      const outcomes = await Promise.allSettled([
        file.append([text('aaaa')]),
        file.truncate(6),
        file.append([text('x')]),
      ]);
      expect(outcomes.map((outcome) => outcome.status)).toEqual([
        'rejected',
        'rejected',
        'rejected',
      ]);
      await file.truncate(4);
      await file.append([text('!')]);
      expect(await whole(file)).toEqual(text('good!'));
    });

    it('a sync blocks the file until the file is removed', async () => {
      const file = await subject.volume.open('poison');
      await Promise.all([file.append([text('abc')]), file.sync()]);
      await file.append([text('def')]);
      if (!inject('sync', 'failed')) return;
      await expect(file.sync()).rejects.toEqual(refused('failed'));
      await expect(file.sync()).rejects.toEqual(refused('failed'));
      await expect(file.append([text('x')])).rejects.toEqual(refused('failed'));
      await expect(file.truncate(3)).rejects.toEqual(refused('failed'));
      expect(await file.read(0, 3)).toEqual(text('abc'));
      await file.close();
      await expect(subject.volume.open('poison')).rejects.toEqual(refused('failed'));
      await subject.volume.remove('poison');
      const fresh = await subject.volume.open('poison');
      await Promise.all([fresh.append([text('ok')]), fresh.sync()]);
    });

    it.each(['full', 'failed'] as const)('a replace (%s) leaves the old bytes', async (kind) => {
      await subject.volume.replace('vote', text('old'));
      if (!inject('replace', kind)) return;
      await expect(subject.volume.replace('vote', text('newer'))).rejects.toEqual(refused(kind));
      expect(await subject.volume.readSmall('vote')).toEqual(text('old'));
      expect(await subject.volume.list('')).toEqual([{ name: 'vote', sizeBytes: 3 }]);
      await subject.volume.replace('vote', text('newest'));
      expect(await subject.volume.readSmall('vote')).toEqual(text('newest'));
    });
  });
}
