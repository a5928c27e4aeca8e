import { describe, expect, it } from 'vitest';
import { DRAIN_TIMEOUT_MS, END_EPOCH_TIMEOUT_MS } from '../limits.ts';
import { create } from '../testing/lone-member.ts';
import { FETCH_TIMEOUT_MS } from '../testing/simulated-member.ts';
import {
  caughtUp,
  newestSnapshot,
  others,
  resolved,
  snapshotsOf,
  startedQuorum,
  WAIT_MS,
} from '../testing/started-quorum.ts';
import type { TreeOp } from '../tree/operation.ts';

describe('a leader', () => {
  it('is replaced soon after a crash, and no acknowledged change is lost', async () => {
    const tookMs: number[] = [];
    for (let seed = 1; seed <= 9; seed++) {
      const quorum = await startedQuorum({ seed });
      const crashed = quorum.leader!;
      const epoch = crashed.member!.snapshot.epoch;
      await resolved(quorum, crashed.member!.propose([create('/kept')]));
      quorum.crash(crashed, { isKilled: true });
      const crashedMs = quorum.time.nowMs;
      const leader = await caughtUp(quorum);
      tookMs.push(quorum.time.nowMs - crashedMs);
      expect(leader.member!.snapshot.epoch).toBeGreaterThan(epoch);
      expect(leader.member!.tree.has('/kept')).toBe(true);
      quorum.start(crashed);
      await caughtUp(quorum);
      expect(crashed.member!.snapshot.role).toBe('follower');
    }
    // A refused connection shows at once that the leader is gone, without the fetch timeout.
    tookMs.sort((a, b) => a - b);
    expect(tookMs[4]).toBeLessThan(FETCH_TIMEOUT_MS / 2);
    expect(tookMs.at(-1)).toBeLessThan(2 * FETCH_TIMEOUT_MS);
  });

  it('sends a change to the followers while it flushes, and commits it after its own flush', async () => {
    const quorum = await startedQuorum();
    const leader = quorum.leader!;
    const release = leader.disk.hold('sync');
    const proposed = leader.member!.propose([create('/early')]);
    const { logEndOffset } = leader.member!.snapshot;
    const haveFlushed = () => others(quorum).every((it) => it.log!.flushedOffset === logEndOffset);
    expect(await quorum.runUntil(haveFlushed, WAIT_MS)).toBe(true);
    await quorum.run(100);
    expect(leader.log!.flushedOffset).toBeLessThan(logEndOffset);
    expect(leader.member!.snapshot.highWatermark).toBeLessThan(logEndOffset);
    release();
    expect(await resolved(quorum, proposed)).toMatchObject({ status: 'committed' });
  });

  it('is never a member with a full disk, because records that are only in memory do not count', async () => {
    for (let seed = 1; seed <= 9; seed++) {
      const quorum = await startedQuorum({ seed });
      const crashed = quorum.leader!;
      const [full, healthy] = others(quorum);
      // The disk has space for a vote, but not for a batch.
      full!.disk.capacityBytes = full!.disk.usedBytes + 500;
      await resolved(quorum, crashed.member!.propose([create('/kept', 'x'.repeat(1000))]));
      const { logEndOffset } = crashed.member!.snapshot;
      const hasAll = () => full!.member!.snapshot.logEndOffset === logEndOffset;
      expect(await quorum.runUntil(hasAll, WAIT_MS)).toBe(true);
      expect(full!.log!.flushedOffset).toBeLessThan(logEndOffset);
      quorum.crash(crashed, { isKilled: true });
      expect(await quorum.runUntil(() => quorum.leader !== undefined, WAIT_MS)).toBe(true);
      expect(quorum.leader).toBe(healthy);
    }
  });

  it('acknowledges nothing and resigns when no other member can reach it', async () => {
    const quorum = await startedQuorum();
    const old = quorum.leader!;
    quorum.network.isolate(old);
    const lost = old.member!.propose([create('/lost')]);
    const outcome = resolved(quorum, lost);
    await expect(outcome).rejects.toMatchObject({ name: 'QuorumError', kind: 'interrupted' });
    expect(old.member!.snapshot.leaderId).toBeNull();
    expect(old.member!.describe()).toBeUndefined();
    const next = quorum.leader!;
    expect(next).not.toBe(old);
    await resolved(quorum, next.member!.propose([create('/found')]));
    quorum.network.heal();
    await caughtUp(quorum);
    expect(old.member!.tree.has('/lost')).toBe(false);
    expect(old.member!.tree.has('/found')).toBe(true);
  });

  it('resigns when it is closed, so that another member leads soon', async () => {
    const quorum = await startedQuorum();
    const old = quorum.leader!;
    const before = quorum.time.nowMs;
    const closing = old.member!.close();
    await resolved(quorum, closing);
    expect(old.member!.snapshot.role).toBe('resigned');
    old.isUp = false;
    await caughtUp(quorum);
    expect(quorum.time.nowMs - before).toBeLessThan(FETCH_TIMEOUT_MS);
  });

  it('waits only for a short time when it is closed without a majority', async () => {
    const quorum = await startedQuorum();
    const { member } = quorum.leader!;
    for (const it of others(quorum)) quorum.crash(it);
    const proposed = member!.propose([create('/late')]).catch((error: unknown) => error);
    const fromMs = quorum.time.nowMs;
    await resolved(quorum, member!.close());
    expect(quorum.time.nowMs - fromMs).toBeLessThanOrEqual(
      DRAIN_TIMEOUT_MS + END_EPOCH_TIMEOUT_MS + 50,
    );
    expect(await proposed).toMatchObject({ kind: 'interrupted' });
  });

  it('resigns on request, and another member leads', async () => {
    const quorum = await startedQuorum();
    const old = quorum.leader!;
    const { epoch } = old.member!.snapshot;
    old.member!.resign();
    expect(
      await quorum.runUntil(
        () => (quorum.leader?.member?.snapshot.epoch ?? epoch) > epoch,
        WAIT_MS,
      ),
    ).toBe(true);
    await caughtUp(quorum);
  });

  it('describes the progress of all replicas', async () => {
    const quorum = await startedQuorum({ observers: 1 });
    await resolved(quorum, quorum.leader!.member!.propose([create('/a')]));
    await quorum.run(1500);
    const description = quorum.leader!.member!.describe()!;
    const { highWatermark, logEndOffset } = quorum.leader!.member!.snapshot;
    expect(description).toMatchObject({ leaderId: quorum.leader!.id, highWatermark });
    expect(description.voters.map((it) => it.id)).toEqual([1, 2, 3]);
    expect(description.observers.map((it) => it.id)).toEqual([4]);
    for (const it of [...description.voters, ...description.observers]) {
      expect(it.logEndOffset).toBe(logEndOffset);
      expect(it.lastCaughtUpTimestampMs).toBeGreaterThan(1_700_000_000_000);
      expect(it.lastFetchTimestampMs).toBeGreaterThanOrEqual(it.lastCaughtUpTimestampMs);
    }
    for (const it of others(quorum)) expect(it.member!.describe()).toBeUndefined();
  });
});

describe('a former leader', () => {
  it('truncates its log to the end of a snapshot if its successor has no older records', async () => {
    const quorum = await startedQuorum({ snapshotIntervalBytes: 600 });
    const old = quorum.leader!;
    const [successor, other] = others(quorum);
    const propose = (op: TreeOp) => resolved(quorum, old.member!.propose([op]));
    quorum.network.isolate(successor!);
    const endsInSnapshot = () => newestSnapshot(old).includes(`0${old.log!.logEndOffset}-`);
    for (let n = 0; snapshotsOf(old).length < 2 || !endsInSnapshot(); n++) {
      await propose(create(`/n${n}`, 'x'.repeat(50)));
      await quorum.run(50);
    }
    const { highWatermark } = old.member!.snapshot;
    quorum.network.heal();
    await caughtUp(quorum);
    expect(successor!.log!.logStartOffset).toBe(highWatermark);

    quorum.network.isolate(old);
    const lost = old.member!.propose([create('/lost')]).catch(() => {});
    // The other member may be elected first. It resigns until the successor leads.
    const leads = () =>
      successor!.member!.describe() !== undefined && successor!.member!.acceptsProposals;
    while (!leads()) {
      other!.member!.resign();
      await quorum.run(100);
    }
    await resolved(quorum, lost);
    quorum.network.heal();
    await caughtUp(quorum);
    expect(old.member!.tree.has('/lost')).toBe(false);
  });

  it('follows after a crash between saving a snapshot and replacing its longer log', async () => {
    const quorum = await startedQuorum({ snapshotIntervalBytes: 600 });
    const old = quorum.leader!;
    quorum.network.isolate(old);
    for (let n = 0; n < 100; n++) old.member!.propose([create(`/lost${n}`)]).catch(() => {});
    await quorum.run(2 * FETCH_TIMEOUT_MS);
    const leader = quorum.leader!;
    expect(leader.member!.acceptsProposals).toBe(true);
    for (let n = 0; n < 30; n++)
      await resolved(quorum, leader.member!.propose([create(`/n${n}`, 'x'.repeat(50))]));
    await quorum.run(100);
    expect(old.log!.flushedOffset).toBeGreaterThan(leader.log!.logEndOffset);
    quorum.crash(old);
    const newest = newestSnapshot(leader);
    const volume = old.disk.mount();
    await resolved(quorum, volume.replace(newest, (await leader.volume!.readSmall(newest))!));
    await resolved(quorum, volume.close());
    quorum.network.heal();
    quorum.start(old);
    await caughtUp(quorum);
    expect(old.member!.tree.has('/n29')).toBe(true);
    expect(old.member!.tree.has('/lost0')).toBe(false);
  });
});

describe('a session', () => {
  it('survives a change of the leader with its full timeout, and ends after that', async () => {
    const quorum = await startedQuorum();
    const opened = await resolved(quorum, quorum.leader!.member!.openSession({ timeoutMs: 3000 }));
    if (opened.status !== 'committed') throw new Error(opened.status);
    const sessionId = opened.session.id;
    await resolved(
      quorum,
      quorum.leader!.member!.propose([{ op: 'create', path: '/e', ephemeral: true }], {
        sessionId,
      }),
    );
    await quorum.run(2500);
    quorum.crash(quorum.leader!);
    const leader = await caughtUp(quorum);
    await quorum.run(2500);
    expect(leader.member!.tree.has('/e')).toBe(true);
    expect(leader.member!.touchSession(sessionId)).toBe(true);
    for (const it of others(quorum))
      expect(it.member?.touchSession(sessionId) ?? false).toBe(false);
    expect(await quorum.runUntil(() => !leader.member!.tree.has('/e'), 3500)).toBe(true);
  });
});
