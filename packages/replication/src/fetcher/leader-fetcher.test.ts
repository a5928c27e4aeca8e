import {
  ErrorCode,
  leaderEpoch,
  nodeId,
  offset,
  type FetchResponse,
  type OffsetForLeaderEpochResponse,
} from '@odradek/protocol';
import { silentLogger } from '@odradek/ports';
import { describe, expect, it, vi } from 'vitest';
import { getShortestPaths } from 'xstate/graph';
import { fromPromise } from 'xstate';
import type { ReplicaKey } from '../partition-replica.machine.ts';
import { PartitionReplica } from '../partition-replica.ts';
import { FakeLog } from '../testing/fake-log.ts';
import { ManualClock } from '@odradek/ports/testing';
import { runMicrotasks } from '../testing/microtasks.ts';
import { FETCHER_DEFAULTS, type LeaderFetcherOptions } from './fetcher-options.ts';
import { LeaderFetcher } from './leader-fetcher.ts';
import { leaderFetcherMachine } from './leader-fetcher.machine.ts';
import type { LeaderLink } from './leader-link.ts';
import { ReplicationQuota } from './replication-quota.ts';

const ME = nodeId(2);
const LEADER = nodeId(1);
const EPOCH = leaderEpoch(4);
const TOPIC_ID = 'a'.repeat(32);

type Answer = Partial<FetchResponse['responses'][number]['partitions'][number]>;
type Request = Parameters<LeaderLink['fetch']>[0];

const fetcher = (over: Partial<LeaderFetcherOptions> = {}) => {
  const clock = new ManualClock();
  const requests: { request: Request; answer: (it: FetchResponse) => void; fail: () => void }[] =
    [];
  const diverged: unknown[] = [];
  const ends: number[] = [];
  const one = new LeaderFetcher({
    nodeId: ME,
    leader: LEADER,
    brokerEpoch: () => 200,
    clock,
    logger: silentLogger,
    config: () => FETCHER_DEFAULTS,
    onDiverged: (key, epoch, truncation) => diverged.push([key.partition, epoch, truncation]),
    link: {
      fetch: (request) =>
        new Promise((answer, reject) =>
          requests.push({ request, answer, fail: () => reject(new Error('gone')) }),
        ),
      offsetsForLeaderEpoch: () =>
        Promise.resolve({
          throttleTimeMs: 0,
          topics: [
            {
              topic: 'words',
              partitions: [
                {
                  errorCode: ErrorCode.NONE,
                  partition: 0,
                  leaderEpoch: 4,
                  endOffset: ends[0] ?? -1,
                },
              ],
            },
          ],
        } satisfies OffsetForLeaderEpochResponse),
    },
    ...over,
  });
  const follow = (partition = 0, records = 0, isr: readonly number[] = [1, 2]) => {
    const log = new FakeLog();
    for (let n = 0; n < records; n++) log.epochs.push(3);
    log.logEndOffset = offset(records);
    log.flushedOffset = offset(records);
    const replica = new PartitionReplica({
      topic: 'words',
      partition,
      nodeId: ME,
      settings: { minInsyncReplicas: 1 },
      onReadFailed: () => {},
    });
    replica.attach(log.asLog);
    const assignment = {
      replicas: [1, 2].map(nodeId),
      isr: isr.map(nodeId),
      leader: LEADER,
      leaderEpoch: EPOCH,
      partitionEpoch: 1,
    };
    replica.follow(assignment);
    const key: ReplicaKey = { topic: 'words', topicId: TOPIC_ID, partition };
    one.add(key, replica, EPOCH);
    return { log, replica, key, assignment };
  };
  return {
    clock,
    requests,
    diverged,
    ends,
    fetcher: one,
    follow,
    /** Answers the latest request. */
    answer: async (
      partitions: readonly (readonly [partition: number, answer: Answer])[],
      over: Partial<FetchResponse> = {},
    ) => {
      requests.at(-1)!.answer({
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        sessionId: 7,
        nodeEndpoints: [],
        isPart: false,
        clusterContact: 0,
        responses: [
          {
            topic: 'words',
            topicId: TOPIC_ID as never,
            partitions: partitions.map(([partitionIndex, it]) => ({
              partitionIndex,
              errorCode: ErrorCode.NONE,
              highWatermark: 0,
              lastStableOffset: 0,
              logStartOffset: 0,
              divergingEpoch: { epoch: -1, endOffset: -1 },
              currentLeader: { leaderId: -1, leaderEpoch: -1 },
              snapshotId: { endOffset: -1, epoch: -1 },
              abortedTransactions: null,
              preferredReadReplica: -1,
              records: null,
              ...it,
            })),
          },
        ],
        ...over,
      });
      await runMicrotasks();
    },
    offsets: () =>
      requests
        .at(-1)!
        .request.topics.flatMap((it) => it.partitions.map((p) => [p.partition, p.fetchOffset])),
  };
};

/** The fake log appends one record for each byte. The byte is the leader epoch of the record. */
const recordsOf = (count: number): Uint8Array => new Uint8Array(count).fill(4);

describe('a leader fetcher', () => {
  it('sends one request for all partitions, with this broker’s epoch', async () => {
    const { follow, requests, offsets } = fetcher();
    follow(0, 5);
    follow(1, 2);
    await runMicrotasks();
    expect(requests).toHaveLength(1);
    expect(requests[0]!.request).toMatchObject({
      replicaState: { replicaId: 2, replicaEpoch: 200 },
      sessionId: 0,
      sessionEpoch: 0,
    });
    expect(offsets()).toEqual([
      [0, 5],
      [1, 2],
    ]);
  });

  it('fetches again after the flush, and takes over the high watermark and the log start offset', async () => {
    const { follow, requests, answer, offsets } = fetcher();
    const { log } = follow();
    await runMicrotasks();
    await answer([[0, { records: recordsOf(3), highWatermark: 2, logStartOffset: 1 }]]);
    expect(requests).toHaveLength(1);
    expect([log.logEndOffset, log.highWatermark, log.logStartOffset]).toEqual([3, 2, 1]);
    log.flushTo(3);
    await runMicrotasks();
    expect(requests).toHaveLength(2);
    expect(requests[1]!.request).toMatchObject({ sessionId: 7, sessionEpoch: 1 });
    expect(offsets()).toEqual([[0, 3]]);
  });

  it('does not examine idle partitions for each request', async () => {
    const { follow, answer, offsets } = fetcher();
    const { log } = follow(0);
    const idle = [1, 2, 3].map((it) => follow(it).replica);
    await runMicrotasks();
    const examined = idle.map((it) => vi.spyOn(it, 'followerPosition'));
    for (let end = 1; end <= 10; end++) {
      await answer([[0, { records: recordsOf(1) }]]);
      log.flushTo(end);
      await runMicrotasks();
      expect(offsets()).toEqual([[0, end]]);
    }
    expect(examined.flatMap((it) => it.mock.calls)).toEqual([]);
  });

  it('reports that retention has advanced the start of an idle log', async () => {
    const { follow, answer, requests } = fetcher();
    const { log } = follow(0, 5);
    await runMicrotasks();
    await answer([[0, { highWatermark: 5 }]]);
    log.deleteRecordsBefore(offset(3));
    await answer([]);
    expect(requests.at(-1)!.request.topics).toMatchObject([
      { partitions: [{ logStartOffset: 3 }] },
    ]);
  });

  it('stops fetching all throttled partitions when one of them has used up the quota', async () => {
    const clock = new ManualClock();
    const throttle = { quota: new ReplicationQuota(clock, 10), isThrottled: () => true };
    const { follow, answer, requests } = fetcher({ clock, throttle });
    const { log } = follow(0, 0, [1]);
    follow(1, 0, [1]);
    follow(2);
    await runMicrotasks();
    await answer([[0, { records: recordsOf(40) }]]);
    log.flushTo(40);
    await runMicrotasks();
    expect(requests.at(-1)!.request.forgottenTopicsData).toMatchObject([{ partitions: [0, 1] }]);
  });

  it('reports where the log diverges, and does not fetch a partition that was removed', async () => {
    const { follow, answer, diverged, fetcher: one, requests } = fetcher();
    const { key } = follow(0, 5);
    await runMicrotasks();
    await answer([[0, { divergingEpoch: { epoch: 3, endOffset: 2 } }]]);
    expect(diverged).toEqual([[0, 4, { kind: 'cut', endOffset: 2 }]]);
    one.remove(key);
    await answer([]);
    const before = requests.length;
    await runMicrotasks();
    expect(requests).toHaveLength(before);
  });

  it('restarts the log at the leader’s log start offset if that is after the log’s end', async () => {
    const { follow, answer, diverged } = fetcher();
    follow(0, 5);
    await runMicrotasks();
    await answer([[0, { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, logStartOffset: 9 }]]);
    expect(diverged).toEqual([[0, 4, { kind: 'reset', startOffset: 9 }]]);
  });

  it('empties a log that ends where the leader’s starts, within a batch of the leader', async () => {
    const { follow, answer, diverged } = fetcher();
    follow(0, 5);
    await runMicrotasks();
    // The base offset of this batch is 0.
    await answer([[0, { logStartOffset: 5, records: new Uint8Array(100) }]]);
    expect(diverged).toEqual([[0, 4, { kind: 'reset', startOffset: 5 }]]);
  });

  it('reports a replica that starts again and again, once', async () => {
    const warn = vi.fn<() => void>();
    const { follow, answer, clock } = fetcher({ logger: { ...silentLogger, warn } });
    const { replica } = follow(0, 5);
    await runMicrotasks();
    const reasons: unknown[] = [];
    for (let round = 0; round < 4; round++) {
      await answer([[0, { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, logStartOffset: 9 }]]);
      reasons.push(replica.stall.reason !== undefined);
      clock.advance(10_000);
    }
    expect(reasons).toEqual([false, false, true, true]);
    expect(warn.mock.calls).toMatchObject([['a replica makes no progress', { topic: 'words' }]]);
    await answer([[0, {}]]);
    expect(replica.stall.reason).toBeUndefined();
  });

  it('truncates a log only if it is longer than the leader’s', async () => {
    const { follow, answer, diverged, ends, clock } = fetcher();
    follow(0, 5);
    await runMicrotasks();
    ends[0] = 5;
    await answer([[0, { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, logStartOffset: 0 }]]);
    expect(diverged).toEqual([]);
    ends[0] = 3;
    clock.advance(25);
    await runMicrotasks();
    await answer([[0, { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, logStartOffset: 0 }]]);
    expect(diverged).toEqual([[0, 4, { kind: 'cut', endOffset: 3 }]]);
  });

  it('backs off for a partition whose leader is not ready, and fetches the others', async () => {
    const { follow, answer, offsets, clock, requests } = fetcher();
    follow(0);
    await runMicrotasks();
    follow(1);
    await answer([[0, { errorCode: ErrorCode.UNKNOWN_LEADER_EPOCH }]]);
    expect(offsets()).toEqual([[1, 0]]);
    expect(requests.at(-1)!.request.forgottenTopicsData).toMatchObject([{ partitions: [0] }]);
    // The poll ends when the back-off ends.
    expect(requests.at(-1)!.request.maxWaitMs).toBe(10);
    clock.advance(10);
    await answer([]);
    expect(offsets()).toEqual([[0, 0]]);
  });

  it('doubles the back-off while the error remains', async () => {
    const { follow, answer, clock, requests } = fetcher();
    follow(0);
    await runMicrotasks();
    const pauses: number[] = [];
    for (let n = 0; n < 8; n++) {
      const before = requests.length;
      await answer([[0, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }]]);
      const since = clock.monotonicMs();
      while (requests.length === before) {
        clock.advance(1);
        await runMicrotasks();
      }
      pauses.push(clock.monotonicMs() - since);
    }
    expect(pauses).toEqual([10, 20, 40, 80, 160, 320, 640, 1000]);
  });

  it('begins a new session at once if the leader does not know it, and backs off if there is no answer', async () => {
    const { follow, requests, answer, clock } = fetcher();
    follow(0);
    await runMicrotasks();
    await answer([], { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND, sessionId: 0 });
    expect(requests).toHaveLength(2);
    requests[1]!.fail();
    await runMicrotasks();
    expect(requests).toHaveLength(2);
    clock.advance(1_000);
    await runMicrotasks();
    expect(requests).toHaveLength(3);
    expect(requests[2]!.request.sessionEpoch).toBe(0);
  });

  it('ignores records that were fetched in another epoch or for another offset', async () => {
    const { follow, answer, fetcher: one } = fetcher();
    const { log, replica, key, assignment } = follow(0, 2);
    await runMicrotasks();
    const next = { ...assignment, leaderEpoch: leaderEpoch(5), partitionEpoch: 2 };
    replica.follow(next);
    one.add(key, replica, next.leaderEpoch);
    await answer([[0, { records: recordsOf(3) }]]);
    expect(log.logEndOffset).toBe(2);
    log.logEndOffset = offset(3);
    expect(
      replica.appendFetched(next.leaderEpoch, offset(2), {
        records: [recordsOf(1)],
        highWatermark: 0,
        logStartOffset: 0,
      }),
    ).toEqual({ status: 'stale' });
  });

  it('waits for a flush in progress before it sends a fetch offset', async () => {
    const { follow, answer, requests, offsets, fetcher: one } = fetcher();
    const { log, replica, key } = follow(0);
    await runMicrotasks();
    one.remove(key);
    log.appendAsFollower(recordsOf(2));
    one.add(key, replica, EPOCH);
    await answer([]);
    expect(requests).toHaveLength(1);
    log.flushTo(2);
    await runMicrotasks();
    expect(offsets()).toEqual([[0, 2]]);
  });

  it('throttles a reassignment, but not in-sync replicas', async () => {
    const clock = new ManualClock();
    const quota = new ReplicationQuota(clock, 10);
    const { follow, answer, offsets, requests } = fetcher({
      clock,
      throttle: { quota, isThrottled: () => true },
    });
    const moved = follow(0, 0, [1]);
    await runMicrotasks();
    follow(1);
    await answer([[0, { records: recordsOf(40) }]]);
    moved.log.flushTo(40);
    await runMicrotasks();
    expect(offsets()).toEqual([[1, 0]]);
    clock.advance(3_001);
    await answer([]);
    expect(requests.at(-1)!.request.topics[0]!.partitions.map((it) => it.partition)).toEqual([0]);
  });

  it('uses a higher rate within a second, even if the old rate required a long wait', async () => {
    for (const rate of [1, 0]) {
      const clock = new ManualClock();
      const quota = new ReplicationQuota(clock, 1);
      const { follow, answer, requests } = fetcher({
        clock,
        throttle: { quota, isThrottled: () => true },
      });
      const { log } = follow(0, 0, [1]);
      await runMicrotasks();
      await answer([[0, { records: recordsOf(10_000) }]]);
      quota.bytesPerSecond = rate;
      log.flushTo(10_000);
      await runMicrotasks();
      clock.advance(60_000);
      await runMicrotasks();
      expect(requests).toHaveLength(1);
      quota.bytesPerSecond = Infinity;
      clock.advance(1_000);
      await runMicrotasks();
      expect(requests).toHaveLength(2);
    }
  });

  it('abandons a poll when a partition is added', async () => {
    const { follow, requests, clock, answer } = fetcher();
    follow(0);
    await runMicrotasks();
    // The first request of a session is not abandoned: the leader would keep a session that the follower does not know.
    follow(3);
    clock.advance(10);
    await runMicrotasks();
    expect(requests.map((it) => it.request.maxWaitMs)).toEqual([0]);
    await answer([]);
    expect(requests.map((it) => it.request.maxWaitMs)).toEqual([0, 500]);
    follow(1);
    follow(2);
    await runMicrotasks();
    expect(requests).toHaveLength(2);
    clock.advance(10);
    await runMicrotasks();
    expect(requests).toHaveLength(3);
    // A new session replaces the one with the abandoned poll.
    const { sessionId, sessionEpoch, topics } = requests[2]!.request;
    expect([sessionId, sessionEpoch]).toEqual([7, 0]);
    expect(topics[0]!.partitions.map((it) => it.partition)).toEqual([0, 3, 1, 2]);
    // The end of the abandoned poll has no effect.
    requests[1]!.fail();
    await answer([], { sessionId: 8 });
    expect(requests).toHaveLength(4);
    expect(requests[3]!.request).toMatchObject({ sessionId: 8, sessionEpoch: 1 });
  });

  it('does not abandon a poll that already contains the added partition', async () => {
    const { follow, requests, clock, answer } = fetcher();
    follow(0);
    await runMicrotasks();
    follow(1);
    await answer([]);
    expect(requests).toHaveLength(2);
    clock.advance(10);
    await runMicrotasks();
    expect(requests).toHaveLength(2);
  });

  it('ignores an answer that arrives after the fetcher was stopped', async () => {
    const { follow, answer, fetcher: one, clock } = fetcher();
    const { log } = follow(0);
    await runMicrotasks();
    one.stop();
    await answer([[0, { records: recordsOf(3) }]]);
    expect([log.logEndOffset, one.size, clock.pendingTimers]).toEqual([0, 0, 0]);
  });
});

describe('the state machine', () => {
  it('reaches every state', () => {
    const machine = leaderFetcherMachine.provide({
      guards: { hasWork: () => true },
      actors: { fetchRounds: fromPromise(async () => {}) },
    });
    const idle = machine.provide({ guards: { hasWork: () => false } });
    const reached = new Set<string>();
    for (const one of [machine, idle]) {
      const paths = getShortestPaths(one, {
        input: { leader: LEADER },
        events: (state) =>
          [
            { type: 'work.found' },
            { type: 'stop.requested' },
            { type: 'xstate.after.fetchBackoff.leaderFetcher.backingOff' },
            ...Object.values(state.children).flatMap((child) => [
              { type: `xstate.done.actor.${child!.id}`, output: {}, actorId: child!.id },
              {
                type: `xstate.error.actor.${child!.id}`,
                error: new Error('gone'),
                actorId: child!.id,
              },
            ]),
          ] as never[],
        serializeState: (state) => String(state.value),
      });
      for (const { state } of paths) reached.add(String(state.value));
    }
    expect([...reached].toSorted()).toEqual(['backingOff', 'fetching', 'idle', 'stopped']);
  });
});
