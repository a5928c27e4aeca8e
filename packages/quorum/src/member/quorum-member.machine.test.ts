/**
 * Tests the state machine of a quorum member. The tests use neither a log nor a network. They check how the member's
 * role changes after an event, and which actions follow.
 */
import { createActor, fromPromise } from 'xstate';
import { leaderEpoch, nodeId, type NodeId } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { DIRECTORY_ID } from '../testing/lone-member.ts';
import { ManualClock } from '@odradek/ports/testing';
import type { ElectionState } from './election.ts';
import type { MemberEvent } from './quorum-member.events.ts';
import { quorumMemberMachine, roleOf } from './quorum-member.machine.ts';
import type { Voter } from './voters.ts';

const [ONE, TWO, THREE] = [nodeId(1), nodeId(2), nodeId(3)];
const epoch = leaderEpoch;
const FRESH: ElectionState = {
  epoch: epoch(4),
  leaderId: null,
  votedId: null,
  votedDirectoryId: null,
};
const TIMEOUT_MS = 1000;
const BACKOFF_MS = 100;

const voterOf = (id: NodeId): Voter => ({ id, directoryId: DIRECTORY_ID });

/** The state machine of node 1. It records its effects. With `isDiskHeld`, the test decides when disk writes end. */
function machineOfNodeOne(
  voters: readonly NodeId[],
  election: ElectionState = FRESH,
  { isDiskHeld = false, hasAnswered = (): boolean => false } = {},
) {
  const clock = new ManualClock();
  const effects: string[] = [];
  const persisted: ElectionState[] = [];
  const held: { done: () => void; failed: (error: Error) => void }[] = [];
  let isSearching = false;
  const record = (name: string) => (_: unknown, params: object) => {
    const {
      peers,
      epoch: at,
      leaderId,
    } = params as { peers?: readonly Voter[]; epoch: number; leaderId?: NodeId | null };
    effects.push(
      [name, at, peers?.map((it) => it.id).join(), leaderId]
        .filter((it) => it !== undefined)
        .join(' '),
    );
  };
  const machine = quorumMemberMachine.provide({
    delays: {
      electionTimeout: TIMEOUT_MS,
      fetchTimeout: 2 * TIMEOUT_MS,
      electionBackoff: BACKOFF_MS,
    },
    guards: { hasAnsweredMeanwhile: hasAnswered },
    actions: {
      sendPreVoteRequests: record('preVote?'),
      sendVoteRequests: record('vote?'),
      appendLeaderChange: record('leaderChange'),
      startLeading: record('startLeading'),
      stopLeading: record('stopLeading'),
      startFetching: (_, params) => {
        isSearching = params.leaderId === null;
        if (!isSearching) record('startFetching')(_, params);
      },
      stopFetching: (_, params) => {
        if (!isSearching) record('stopFetching')(_, params);
      },
      sendEndQuorumEpoch: record('endEpoch'),
    },
    actors: {
      persistElection: fromPromise(({ input }) => {
        persisted.push(input);
        if (!isDiskHeld) return Promise.resolve();
        return new Promise<void>((done, failed) => held.push({ done, failed }));
      }),
      replayCommitted: fromPromise(() => Promise.resolve()),
      truncateLog: fromPromise(({ input }) => {
        effects.push(`truncate ${input.epoch} ${input.end}`);
        return Promise.resolve();
      }),
      installSnapshot: fromPromise(({ input }) => {
        effects.push(`installSnapshot ${input.epoch} ${input.leaderId} ${input.id.nextOffset}`);
        return Promise.resolve();
      }),
    },
  });
  const actor = createActor(machine, {
    clock,
    input: { nodeId: ONE, directoryId: DIRECTORY_ID, voters: voters.map(voterOf), election },
  });
  actor.start();
  return {
    actor,
    clock,
    effects,
    persisted,
    held,
    role: () => roleOf(actor.getSnapshot()),
    epoch: () => actor.getSnapshot().context.election.epoch,
    send: (event: MemberEvent) => actor.send(event),
    /** Lets the promises of finished writes resolve. */
    settle: async () => {
      for (let turn = 0; turn < 5; turn++) await Promise.resolve();
    },
  };
}

describe('a lone voter', () => {
  it('leads as soon as its vote is on the disk, through all states and without a timer', async () => {
    const one = machineOfNodeOne([ONE], FRESH, { isDiskHeld: true });
    expect(one.role()).toBe('candidate');
    expect(one.persisted).toEqual([
      { epoch: 5, leaderId: null, votedId: ONE, votedDirectoryId: DIRECTORY_ID },
    ]);
    expect(one.effects).toEqual(['preVote? 4 ']);
    expect(one.clock.pendingTimers).toBe(0);
    one.held[0]!.done();
    await one.settle();
    expect(one.role()).toBe('leader');
    expect(one.effects.slice(1)).toEqual(['vote? 5 ', 'leaderChange 5']);
    expect(one.actor.getSnapshot().hasTag('acceptsProposals')).toBe(false);
    one.send({ type: 'epochStart.committed', epoch: epoch(5) });
    await one.settle();
    expect(one.actor.getSnapshot().hasTag('acceptsProposals')).toBe(true);
    expect(one.clock.pendingTimers).toBe(0);
  });

  it('fails when its vote cannot be written, and does not vote again', async () => {
    const one = machineOfNodeOne([ONE], FRESH, { isDiskHeld: true });
    one.held[0]!.failed(new Error('disk is gone'));
    await one.settle();
    expect(one.role()).toBe('failed');
    expect(one.actor.getSnapshot().context.failure).toBe('disk is gone');
    one.clock.advance(60_000);
    expect(one.persisted).toHaveLength(1);
  });

  it('fails when its log fails, and stops leading', async () => {
    const one = machineOfNodeOne([ONE]);
    await one.settle();
    one.send({ type: 'log.failed', reason: 'fdatasync' });
    expect(one.role()).toBe('failed');
    expect(one.effects.at(-1)).toBe('stopLeading 5');
  });

  it('resigns when it is shut down', async () => {
    const one = machineOfNodeOne([ONE]);
    await one.settle();
    one.send({ type: 'shutdown.requested' });
    expect(one.role()).toBe('resigned');
    expect(one.effects.slice(-2)).toEqual(['stopLeading 5', 'endEpoch 5 ']);
  });
});

describe('one voter of three', () => {
  const elected = async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE]);
    one.clock.advance(TIMEOUT_MS);
    one.send({ type: 'preVote.granted', epoch: epoch(4), from: TWO });
    await one.settle();
    one.send({ type: 'vote.granted', epoch: epoch(5), from: THREE });
    return one;
  };

  it('asks for pre-votes, is elected by a majority, and opens its epoch', async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE]);
    expect(one.role()).toBe('unattached');
    one.clock.advance(TIMEOUT_MS);
    expect(one.role()).toBe('prospective');
    expect([one.epoch(), one.persisted.length]).toEqual([4, 0]);
    one.send({ type: 'preVote.granted', epoch: epoch(4), from: TWO });
    expect([one.role(), one.epoch()]).toEqual(['candidate', 5]);
    await one.settle();
    one.send({ type: 'vote.granted', epoch: epoch(5), from: TWO });
    expect(one.role()).toBe('leader');
    expect(one.effects).toEqual(['preVote? 4 2,3', 'vote? 5 2,3', 'leaderChange 5']);
  });

  it('asks for pre-votes at once if there is no leader when it starts, and later waits for its timeout', () => {
    const one = machineOfNodeOne([ONE, TWO, THREE]);
    one.send({ type: 'leader.missing' });
    expect(one.role()).toBe('prospective');
    for (const from of [TWO, THREE]) one.send({ type: 'preVote.refused', epoch: epoch(4), from });
    one.send({ type: 'leader.missing' });
    expect(one.role()).toBe('unattached');
    one.clock.advance(TIMEOUT_MS);
    expect(one.role()).toBe('prospective');
  });

  it('neither counts nor requests votes before its own vote is on the disk', async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE], FRESH, { isDiskHeld: true });
    one.clock.advance(TIMEOUT_MS);
    one.send({ type: 'preVote.granted', epoch: epoch(4), from: TWO });
    one.send({ type: 'vote.granted', epoch: epoch(5), from: TWO });
    one.clock.advance(60_000);
    expect(one.role()).toBe('candidate');
    expect(one.effects).toEqual(['preVote? 4 2,3']);
  });

  it('does not count repeated answers, answers of other nodes, or answers of another epoch', async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE, nodeId(4), nodeId(5)]);
    one.clock.advance(TIMEOUT_MS);
    for (const from of [TWO, TWO, nodeId(9)])
      one.send({ type: 'preVote.granted', epoch: epoch(4), from });
    one.send({ type: 'preVote.granted', epoch: epoch(3), from: THREE });
    expect(one.role()).toBe('prospective');
    one.send({ type: 'preVote.granted', epoch: epoch(4), from: THREE });
    await one.settle();
    for (const from of [TWO, TWO, nodeId(9)])
      one.send({ type: 'vote.granted', epoch: epoch(5), from });
    one.send({ type: 'vote.granted', epoch: epoch(4), from: THREE });
    expect(one.role()).toBe('candidate');
    one.send({ type: 'vote.granted', epoch: epoch(5), from: THREE });
    expect(one.role()).toBe('leader');
  });

  it('waits again in the same epoch when the others refuse the pre-vote', () => {
    const one = machineOfNodeOne([ONE, TWO, THREE]);
    one.clock.advance(TIMEOUT_MS);
    one.send({ type: 'preVote.refused', epoch: epoch(4), from: TWO });
    one.send({ type: 'preVote.refused', epoch: epoch(4), from: THREE });
    expect([one.role(), one.epoch()]).toEqual(['unattached', 4]);
    one.clock.advance(TIMEOUT_MS);
    expect(one.role()).toBe('prospective');
    one.clock.advance(TIMEOUT_MS);
    expect([one.role(), one.epoch()]).toEqual(['unattached', 4]);
  });

  it('asks for pre-votes again after a back-off if it lost the election, and after the timeout if nobody answered', async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE]);
    const stand = async () => {
      one.send({ type: 'preVote.granted', epoch: one.epoch(), from: TWO });
      await one.settle();
    };
    one.clock.advance(TIMEOUT_MS);
    await stand();
    // Two voters were candidates at the same time, and the third one is down.
    one.send({ type: 'vote.refused', epoch: epoch(5), from: TWO });
    one.clock.advance(BACKOFF_MS);
    expect([one.role(), one.epoch()]).toEqual(['candidate', 5]);
    one.send({ type: 'vote.unanswered', epoch: epoch(5), from: THREE });
    one.clock.advance(BACKOFF_MS);
    expect([one.role(), one.epoch()]).toEqual(['prospective', 5]);
    await stand();
    expect([one.role(), one.epoch()]).toEqual(['candidate', 6]);
    one.clock.advance(TIMEOUT_MS);
    expect([one.role(), one.epoch()]).toEqual(['prospective', 6]);
    expect(one.persisted.map((it) => it.epoch)).toEqual([5, 6]);
  });

  it('follows a new leader once the epoch is on the disk', async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE], FRESH, { isDiskHeld: true });
    one.send({ type: 'leader.discovered', epoch: epoch(7), leaderId: TWO });
    expect(one.role()).toBe('unattached');
    expect(one.persisted).toEqual([
      { epoch: 7, leaderId: TWO, votedId: null, votedDirectoryId: null },
    ]);
    one.held[0]!.done();
    await one.settle();
    expect(one.role()).toBe('follower');
    expect(one.effects).toEqual(['startFetching 7 2']);
  });

  it('keeps its vote when another candidate becomes the leader of the epoch', async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE]);
    one.clock.advance(TIMEOUT_MS);
    one.send({ type: 'preVote.granted', epoch: epoch(4), from: TWO });
    await one.settle();
    one.send({ type: 'leader.discovered', epoch: epoch(5), leaderId: THREE });
    await one.settle();
    expect(one.role()).toBe('follower');
    expect(one.persisted.at(-1)).toEqual({
      epoch: 5,
      leaderId: THREE,
      votedId: ONE,
      votedDirectoryId: DIRECTORY_ID,
    });
  });

  it('asks for pre-votes when its leader is silent, and follows it again when the others refuse', async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE]);
    one.send({ type: 'leader.discovered', epoch: epoch(7), leaderId: TWO });
    await one.settle();
    one.clock.advance(1900);
    one.send({ type: 'fetch.succeeded', epoch: epoch(7) });
    one.clock.advance(1900);
    expect(one.role()).toBe('follower');
    one.clock.advance(100);
    expect([one.role(), one.epoch()]).toEqual(['prospective', 7]);
    for (const from of [TWO, THREE]) one.send({ type: 'preVote.refused', epoch: epoch(7), from });
    expect(one.role()).toBe('follower');
    expect(one.effects).toEqual([
      'startFetching 7 2',
      'stopFetching 7',
      'preVote? 7 2,3',
      'startFetching 7 2',
    ]);
  });

  it('keeps following when its leader has answered since the timer was set', async () => {
    let hasAnswered = true;
    const one = machineOfNodeOne([ONE, TWO, THREE], FRESH, { hasAnswered: () => hasAnswered });
    one.send({ type: 'leader.discovered', epoch: epoch(7), leaderId: TWO });
    await one.settle();
    one.clock.advance(3900);
    expect(one.role()).toBe('follower');
    hasAnswered = false;
    one.clock.advance(100);
    expect([one.role(), one.effects]).toEqual([
      'prospective',
      ['startFetching 7 2', 'stopFetching 7', 'preVote? 7 2,3'],
    ]);
  });

  it('stops leading in a newer epoch, and ignores older ones', async () => {
    const one = await elected();
    one.send({ type: 'epoch.observed', epoch: epoch(5) });
    one.send({ type: 'leader.discovered', epoch: epoch(4), leaderId: TWO });
    one.send({ type: 'leader.discovered', epoch: epoch(5), leaderId: TWO });
    expect(one.role()).toBe('leader');
    one.send({ type: 'epoch.observed', epoch: epoch(6) });
    await one.settle();
    expect([one.role(), one.epoch()]).toEqual(['unattached', 6]);
    expect(one.effects.at(-1)).toBe('stopLeading 5');
    expect(one.persisted.at(-1)).toEqual({
      epoch: 6,
      leaderId: null,
      votedId: null,
      votedDirectoryId: null,
    });
  });

  it('accepts a newer epoch while another one is being written', async () => {
    const one = machineOfNodeOne([ONE, TWO, THREE], FRESH, { isDiskHeld: true });
    one.send({ type: 'epoch.observed', epoch: epoch(6) });
    one.send({ type: 'leader.discovered', epoch: epoch(7), leaderId: THREE });
    one.held[0]!.done();
    await one.settle();
    expect(one.role()).toBe('unattached');
    one.held[1]!.done();
    await one.settle();
    expect([one.role(), one.epoch()]).toEqual(['follower', 7]);
    expect(one.persisted.map((it) => it.epoch)).toEqual([6, 7]);
  });

  it('starts with the leader that it followed before', () => {
    const one = machineOfNodeOne([ONE, TWO, THREE], { ...FRESH, leaderId: THREE });
    expect(one.role()).toBe('follower');
  });
});

describe('an observer', () => {
  it('follows each leader, and is never a candidate', async () => {
    const one = machineOfNodeOne([TWO, THREE, nodeId(4)]);
    one.clock.advance(60_000);
    expect([one.role(), one.epoch()]).toEqual(['observer', 4]);
    one.send({ type: 'leader.discovered', epoch: epoch(7), leaderId: TWO });
    await one.settle();
    one.clock.advance(1900);
    one.send({ type: 'fetch.succeeded', epoch: epoch(7) });
    one.clock.advance(2000);
    expect(one.role()).toBe('observer');
    expect(one.effects).toEqual([
      'startFetching 7 2',
      'stopFetching 7',
      'startFetching 7 2',
      'stopFetching 7',
    ]);
    // The observer has lost its leader and follows the same one again.
    one.send({ type: 'leader.discovered', epoch: epoch(7), leaderId: TWO });
    await one.settle();
    expect(one.effects.at(-1)).toBe('startFetching 7 2');
  });
});
