/**
 * Tests that a quorum member takes snapshots of the metadata at the right times. Also tests how the member restores the
 * metadata from a snapshot after a restart.
 */
import type { MemoryVolume } from '@odradek/storage/memory';
import { describe, expect, it } from 'vitest';
import { create, recordingLogger, startLoneMember } from '../testing/lone-member.ts';
import { bytesOf, crashed, freshVolume, LOG, pathsOf, rejection } from '../testing/member-tests.ts';
import type { QuorumMember } from './quorum-member.ts';

describe('snapshots', () => {
  const checkpoints = (volume: MemoryVolume) =>
    [...volume.disk.files.keys()].filter((name) => name.endsWith('.checkpoint')).sort();
  /** The segments are so small that snapshots delete some. */
  const OFTEN = {
    snapshotIntervalBytes: 1000,
    logConfig: { segmentBytes: 1500, fileDeleteDelayMs: 0 },
  };
  /** One proposal after another, so that each has a flush of its own. */
  const grow = async (member: QuorumMember, count: number, name = 'n') => {
    for (let i = 0; i < count; i++) await member.propose([create(`/${name}${i}`, 'x'.repeat(100))]);
  };

  it('are taken as the log grows: two of them are kept, and the log from the older one on', async () => {
    const volume = freshVolume();
    const { member, log } = await startLoneMember(volume, OFTEN);
    await grow(member, 40);
    await member.close();
    await log.close({ clean: true });
    const names = checkpoints(volume);
    expect(names).toHaveLength(2);
    const [older] = names;
    const olderOffset = Number(older!.slice('__cluster_metadata-0/'.length).slice(0, 20));
    expect(older).toMatch(/\/\d{20}-0000000001\.checkpoint$/);
    expect(log.logStartOffset).toBe(olderOffset);
    expect(olderOffset).toBeGreaterThan(10);
    // The segments before this offset were deleted as well.
    expect(volume.disk.files.has(LOG)).toBe(false);
  });

  it('give the same tree as the whole log, together with the rest of the log', async () => {
    const [plain, snapshotting] = [freshVolume(), freshVolume()];
    const one = await startLoneMember(plain);
    const two = await startLoneMember(snapshotting, OFTEN);
    for (const { member, log } of [one, two]) {
      const session = await member.openSession({ timeoutMs: 60_000 });
      if (session.status !== 'committed') throw new Error(session.status);
      await member.propose([{ op: 'create', path: '/e', ephemeral: true }], {
        sessionId: session.session.id,
      });
      await grow(member, 30);
      await member.close();
      await log.close({ clean: true });
    }
    const [again, againToo] = [
      await startLoneMember(crashed(plain)),
      await startLoneMember(crashed(snapshotting)),
    ];
    expect(againToo.log.logStartOffset).toBeGreaterThan(0);
    expect(bytesOf(againToo.member)).toEqual(bytesOf(again.member));
  });

  it('may be damaged if an older one and the log replace them', async () => {
    const volume = freshVolume();
    const { member, log } = await startLoneMember(volume, OFTEN);
    await grow(member, 40);
    await member.close();
    await log.close({ clean: true });
    const before = bytesOf(member);
    const [older, newer] = checkpoints(volume);
    volume.crash();
    volume.disk.corrupt(newer!, 30, 1);
    const logger = recordingLogger();
    const again = await startLoneMember(volume.disk.mount(), { logger });
    expect(bytesOf(again.member)).toEqual(before);
    expect(logger.events.find((it) => it.level === 'error')).toMatchObject({
      fields: { file: newer },
    });

    volume.disk.crash();
    volume.disk.corrupt(older!, 30, 1);
    const error = await rejection(startLoneMember(volume.disk.mount()));
    expect(error.kind).toBe('corrupt');
    expect(error.message).toMatch(/a part of the metadata is missing/);
  });
});

describe('a disk failure', () => {
  it.each(['append', 'sync'] as const)(
    'in an %s ends the leadership and leaves no change half applied',
    async (operation) => {
      const volume = freshVolume();
      const logger = recordingLogger();
      const { member } = await startLoneMember(volume, { logger });
      await member.propose([create('/kept')]);
      const roles: string[] = [];
      member.subscribe((it) => roles.push(it.role));
      volume.disk.failNext(operation, 'failed', 0, LOG);
      const proposals = [
        member.propose([create('/a'), create('/b')]),
        member.propose([create('/c')]),
      ];
      for (const proposal of proposals)
        expect(await rejection(proposal)).toMatchObject({
          kind: 'storage',
          cause: { name: 'VolumeError' },
        });
      expect(member.snapshot).toMatchObject({ role: 'failed', failure: { name: 'VolumeError' } });
      expect(roles).toEqual(['failed']);
      expect(pathsOf(member)).toEqual(['/', '/kept']);
      expect(await member.propose([create('/d')])).toEqual({ status: 'notLeader', leaderId: null });
      expect(logger.events.some((it) => it.level === 'error')).toBe(true);
      await member.close();

      const again = await startLoneMember(crashed(volume));
      expect(again.member.tree.has('/kept')).toBe(true);
    },
  );

  it('while a snapshot is saved only causes a warning', async () => {
    const volume = freshVolume();
    const logger = recordingLogger();
    const { member } = await startLoneMember(volume, { logger, snapshotIntervalBytes: 100 });
    volume.disk.failNext('replace', 'full', 0, '__cluster_metadata-0/0');
    await member.propose([create('/a')]);
    await member.propose([create('/b')]);
    await member.close();
    expect(logger.events.find((it) => it.level === 'warn')).toMatchObject({
      fields: { error: { kind: 'full' } },
    });
    const again = await startLoneMember(crashed(volume));
    expect(pathsOf(again.member)).toEqual(['/', '/a', '/b']);
  });
});
