import { batchesIn, utf8Encode } from '@odradek/protocol';
import { describe, expect, it, onTestFinished } from 'vitest';
import { QUORUM_LIMITS } from '../limits.ts';
import { create, recordingLogger, startLoneMember } from '../testing/lone-member.ts';
import { freshVolume, LOG, pathsOf, rejection, runPromises } from '../testing/member-tests.ts';
import type { Proposal } from './quorum-member.types.ts';

describe('a proposal', () => {
  it('is answered only when it is flushed and applied to the tree', async () => {
    const volume = freshVolume();
    const { member } = await startLoneMember(volume);
    const release = volume.disk.hold('sync', LOG);
    let answered = false;
    const proposal = member.propose([create('/a')]);
    void proposal.then(() => (answered = true));
    await runPromises();
    expect(answered).toBe(false);
    expect(member.tree.has('/a')).toBe(false);
    release();
    expect(await proposal).toMatchObject({
      status: 'committed',
      offset: 1,
      results: [{ op: 'create', path: '/a', node: { createdAt: 1 } }],
    });
    expect(member.tree.has('/a')).toBe(true);
  });

  it('is decided on the basis of earlier proposals, without waiting for their commit', async () => {
    const volume = freshVolume();
    const { member } = await startLoneMember(volume);
    const answers = await Promise.all([
      member.propose([create('/a')]),
      member.propose([create('/a')]),
      member.propose([{ op: 'set', path: '/a', value: utf8Encode('1'), expectedVersion: 0 }]),
      member.propose([{ op: 'set', path: '/a', value: utf8Encode('2'), expectedVersion: 0 }]),
      member.propose([{ op: 'delete', path: '/a', expectedVersion: 1 }]),
      member.propose([create('/a')]),
    ]);
    expect(answers.map((it) => (it.status === 'refused' ? it.error.code : it.status))).toEqual([
      'committed',
      'nodeExists',
      'committed',
      'badVersion',
      'committed',
      'committed',
    ]);
    expect(member.tree.get('/a')).toMatchObject({ version: 0, createdAt: 4 });
  });

  it('can share a batch with others, and still succeeds or fails on its own', async () => {
    const { member } = await startLoneMember(freshVolume());
    const batches: number[] = [];
    member.onChange((changes) => batches.push(changes.length));
    const large = { op: 'create', path: '/large', value: new Uint8Array(300_000) } as const;
    const proposals = [
      [create('/a')],
      [create('/b'), create('/a')],
      [create('/a/b')],
      [large],
      [create('/b')],
    ];
    let answers: Promise<Proposal>[] = [];
    member.shareBatches(() => (answers = proposals.map((ops) => member.propose(ops))));
    const outcomes = (await Promise.all(answers)).map((it) =>
      it.status === 'committed' ? it.offset : it.status,
    );
    expect(outcomes).toEqual([1, 'refused', 2, 3, 4]);
    expect(batches).toEqual([3, 1]);
    expect(await member.propose([{ op: 'delete', path: '/a' }])).toMatchObject({
      error: { code: 'notEmpty' },
    });
  });

  it('fails together with the others in its batch if the disk fails', async () => {
    const volume = freshVolume();
    const { member } = await startLoneMember(volume);
    volume.disk.failNext('sync', 'failed', 0, LOG);
    let answers: Promise<Proposal>[] = [];
    member.shareBatches(
      () => (answers = ['/a', '/a', '/b'].map((path) => member.propose([create(path)]))),
    );
    const errors = await Promise.all(answers.map(rejection));
    expect(errors.map((it) => it.kind)).toEqual(['storage', 'storage', 'storage']);
  });

  it('is refused only after the earlier proposal that causes the refusal is committed', async () => {
    const volume = freshVolume();
    const { member } = await startLoneMember(volume);
    volume.disk.failNext('sync', 'failed', 0, LOG);
    const first = member.propose([create('/a')]);
    const second = member.propose([create('/a')]);
    expect((await rejection(first)).kind).toBe('storage');
    expect((await rejection(second)).kind).toBe('storage');
  });

  it('is in the log, even if it contains only checks', async () => {
    const { member } = await startLoneMember(freshVolume());
    expect(await member.propose([{ op: 'check', path: '/', expectedVersion: 0 }])).toMatchObject({
      status: 'committed',
      offset: 1,
    });
    expect(member.snapshot.logEndOffset).toBe(2);
  });

  it('is one batch, which is recovered completely or not at all', async () => {
    const volume = freshVolume();
    const { member } = await startLoneMember(volume);
    await member.propose([create('/a'), create('/b'), create('/c')]);
    const bytes = await volume.disk.files.get(LOG)!.read(0, 10_000);
    expect([...batchesIn(bytes)].map((batch) => batch.recordCount)).toEqual([1, 3]);
    // The last byte of the batch is missing.
    volume.crash();
    volume.disk.files.get(LOG)!.truncate(bytes.length - 1);
    const again = await startLoneMember(volume.disk.mount());
    expect(pathsOf(again.member)).toEqual(['/']);
  });

  it('shares its flush with thousands of others', async () => {
    const volume = freshVolume();
    const { member } = await startLoneMember(volume);
    const flushesBefore = volume.disk.counters.syncs;
    const answers = await Promise.all(
      Array.from({ length: 5000 }, (_, i) => member.propose([create(`/a${i}`)])),
    );
    expect(volume.disk.counters.syncs - flushesBefore).toBeLessThanOrEqual(3);
    expect(answers.every((it) => it.status === 'committed')).toBe(true);
    expect(member.tree.nodeCount).toBe(5_001);
  });

  it.each([
    ['proposals', { pendingProposalsMax: 3 }],
    // Each proposal has a path of 2 bytes and a value of 100 bytes.
    ['bytes', { pendingBytesMax: 3 * 102 }],
  ])('is refused as overloaded when too many %s wait', async (_, limits) => {
    const volume = freshVolume();
    const { member } = await startLoneMember(volume, { limits: { ...QUORUM_LIMITS, ...limits } });
    const release = volume.disk.hold('sync', LOG);
    onTestFinished(() => expect(member.overloadCount).toBe(1));
    const waiting = Array.from({ length: 3 }, (_unused, i) =>
      member.propose([create(`/${i}`, 'x'.repeat(100))]),
    );
    expect(await member.propose([create('/one-more')])).toMatchObject({
      status: 'refused',
      error: { code: 'overloaded' },
    });
    release();
    for (const answer of await Promise.all(waiting)) expect(answer.status).toBe('committed');
    expect(await member.propose([create('/one-more')])).toMatchObject({ status: 'committed' });
  });
});

describe('a listener of the tree', () => {
  it('gets each batch completely and in order, after the tree has changed and before the answer', async () => {
    const { member } = await startLoneMember(freshVolume());
    const seen: string[] = [];
    member.onChange((changes, at) => {
      expect(member.snapshot.appliedOffset).toBe(at + 1);
      seen.push(
        `${at}: ${changes.map((it) => `${it.kind} ${(it as { path?: string }).path}`).join(', ')}`,
      );
    });
    const answers = [
      member.propose([create('/a'), create('/b')]).then(() => seen.push('answered')),
      member.propose([{ op: 'check', path: '/a' }]),
      member.propose([{ op: 'set', path: '/a', value: utf8Encode('1') }]),
      member.propose([{ op: 'delete', path: '/b' }]),
    ];
    await Promise.all(answers);
    expect(seen.filter((it) => it !== 'answered')).toEqual([
      '2: nodeCreated /a, nodeCreated /b',
      '4: nodeChanged /a',
      '5: nodeDeleted /b',
    ]);
    expect(seen.indexOf('answered')).toBeGreaterThan(0);
  });

  it('can make proposals and unsubscribe while it is called', async () => {
    const { member } = await startLoneMember(freshVolume());
    const seen: string[] = [];
    const third = new Promise<void>((resolve) => {
      const stop = member.onChange((changes) => {
        seen.push(...changes.map((it) => (it as { path: string }).path));
        const { nodeCount } = member.tree;
        if (nodeCount < 4) return void member.propose([create(`/n${nodeCount}`)]);
        stop();
        resolve();
      });
    });
    await member.propose([create('/first')]);
    await third;
    await member.propose([create('/unseen')]);
    expect(seen).toEqual(['/first', '/n2', '/n3']);
  });

  it('does not affect the others if it throws', async () => {
    const logger = recordingLogger();
    const { member } = await startLoneMember(freshVolume(), { logger });
    const seen: number[] = [];
    member.onChange(() => {
      throw new Error('a bug in the listener');
    });
    member.onChange((_, at) => seen.push(at));
    expect(await member.propose([create('/a')])).toMatchObject({ status: 'committed' });
    expect(seen).toEqual([1]);
    expect(logger.events.find((it) => it.level === 'error')?.message).toMatch(/listener/);
  });
});
