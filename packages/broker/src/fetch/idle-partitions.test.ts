/**
 * Tests that a leader skips idle partitions when it serves a follower's fetches, and that the follower still receives
 * every change.
 */
import { ErrorCode, leaderEpoch, nodeId, offset } from '@odradek/protocol';
import { describe, expect, it, vi } from 'vitest';
import { ASSIGNMENT, LAG_MS, WAIT_MS, fetchedLeader } from '../testing/fetched-leader.ts';

describe('the fetch of a follower', () => {
  it('neither reads nor watches idle partitions again', async () => {
    const { replicas, poll, send, append } = await fetchedLeader(20);
    await poll();
    const calls = replicas
      .slice(1)
      .flatMap((it) => [
        vi.spyOn(it, 'read'),
        vi.spyOn(it, 'watch'),
        vi.spyOn(it, 'isFollowerIdle'),
      ]);
    for (let n = 0; n < 5; n++) expect(await poll()).toEqual([]);
    for (let n = 0; n < 10; n++) {
      const sent = await send({ 0: n });
      await append(0);
      expect(sent.answer).toMatchObject([{ partitionIndex: 0, highWatermark: n }]);
    }
    for (const call of calls) expect(call).not.toHaveBeenCalled();
  });

  it('waits although all partitions are idle, and returns the first new record at once', async () => {
    const { send, append, poll, replicas } = await fetchedLeader(3);
    const sent = await send();
    expect(sent.answer).toBeUndefined();
    await append(1);
    expect(sent.answer).toMatchObject([{ partitionIndex: 1, records: [expect.anything()] }]);
    expect(replicas[1]!.log!.highWatermark).toBe(0);
    expect(await poll({ 1: 1 })).toMatchObject([{ partitionIndex: 1, highWatermark: 1 }]);
  });

  it('returns records that arrived between two requests, and gives each partition its turn', async () => {
    const { send, append, poll, follower } = await fetchedLeader(3);
    await poll();
    for (const partition of [2, 2, 0, 0]) await append(partition);
    follower.maxBytes = 1;
    expect((await send()).answer).toMatchObject([{ partitionIndex: 2 }]);
    const withRecords = (await send({ 2: 1 })).answer!.filter((it) => it.records!.length > 0);
    expect(withRecords).toMatchObject([{ partitionIndex: 0 }]);
  });

  it('returns a new log start offset when the wait ends', async () => {
    const { send, append, poll, pass, replicas } = await fetchedLeader(2);
    await append(0);
    await poll({ 0: 1 });
    await poll();
    const sent = await send();
    replicas[0]!.log!.deleteRecordsBefore(offset(1));
    await pass(WAIT_MS);
    expect(sent.answer).toMatchObject([{ partitionIndex: 0, logStartOffset: 1 }]);
  });

  it('returns an error at once when a new leader epoch begins in an idle partition', async () => {
    const { send, pass, replicas } = await fetchedLeader(2);
    const sent = await send();
    replicas[1]!.lead({ ...ASSIGNMENT, leaderEpoch: leaderEpoch(2), partitionEpoch: 2 });
    await pass(0);
    expect(sent.answer).toMatchObject([
      { partitionIndex: 1, errorCode: ErrorCode.FENCED_LEADER_EPOCH },
    ]);
  });

  it('reads an idle partition when the request changes its offset', async () => {
    const { send, poll } = await fetchedLeader(2);
    await poll();
    expect((await send({ 1: 5 })).answer).toMatchObject([
      { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE },
    ]);
  });

  it('stops watching partitions that leave the session, and all partitions when the session ends', async () => {
    const { poll, append, follower, replicas } = await fetchedLeader(2);
    await poll();
    const unwatched = replicas.map((it) => vi.spyOn(it, 'unwatch'));
    await poll({}, [0]);
    await append(0);
    expect(await poll()).toEqual([]);
    expect(unwatched.map((it) => it.mock.calls.length)).toEqual([1, 0]);
    follower.sessionEpoch = -1;
    await poll();
    expect(unwatched.map((it) => it.mock.calls.length)).toEqual([1, 1]);
  });
});

describe('the follower of an idle partition', () => {
  it('stays in sync after a record for exactly the lag time since its last fetch', async () => {
    const { poll, send, pass, append, replicas, proposedIsrs } = await fetchedLeader(2);
    for (let ms = 0; ms < 3 * LAG_MS; ms += WAIT_MS) await poll();
    await send();
    await append(0);
    await pass(LAG_MS);
    replicas[0]!.shrinkIsr();
    expect(proposedIsrs).toEqual([]);
    await pass(1);
    replicas[0]!.shrinkIsr();
    expect(proposedIsrs).toEqual([[1]]);
  });

  it('leaves the ISR if it fetches but does not append', async () => {
    const { poll, append, replicas, proposedIsrs } = await fetchedLeader(2);
    await poll();
    await append(0);
    for (let ms = 0; ms <= LAG_MS; ms += WAIT_MS) await poll();
    for (const replica of replicas) replica.shrinkIsr();
    expect(proposedIsrs).toEqual([[1]]);
  });

  it('joins the ISR again after the controller has removed it', async () => {
    const { poll, replicas, proposedIsrs } = await fetchedLeader(2);
    await poll();
    replicas[0]!.lead({ ...ASSIGNMENT, isr: [nodeId(1)], partitionEpoch: 2 });
    await poll();
    expect(proposedIsrs).toEqual([[1, 2]]);
  });

  it('is recorded again after a late request of another session', async () => {
    const { poll, append, replicas, follower } = await fetchedLeader(1);
    await append(0);
    await poll({ 0: 1 });
    await poll();
    const current = { ...follower };
    Object.assign(follower, { sessionId: 0, sessionEpoch: 0 });
    await poll({ 0: 0 });
    Object.assign(follower, current);
    await poll();
    expect(replicas[0]!.leadership!.follower(nodeId(2))!.endOffset).toBe(1);
  });

  it('is recorded with its new broker epoch', async () => {
    const { poll, send, replicas, follower } = await fetchedLeader(2);
    await poll();
    follower.brokerEpoch = 8;
    await send();
    expect(replicas.map((it) => it.leadership!.follower(nodeId(2))!.brokerEpoch)).toEqual([8, 8]);
  });
});
