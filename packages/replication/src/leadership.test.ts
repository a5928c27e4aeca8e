/**
 * Tests a partition leader with followers. The tests cover the high watermark, the ISR, proposals to change the ISR,
 * and clients that read from followers.
 */
import { ErrorCode, leaderEpoch, nodeId, offset, type NodeId } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { loadWithKnownBugs } from '../../../scripts/known-bugs.mjs';
import type { PartitionAssignment } from './assignment.ts';
import type { IsrAnswer, IsrProposal, PeerBroker } from './cluster-view.ts';
import type * as ReplicaModule from './partition-replica.ts';
import { PartitionReplica } from './partition-replica.ts';
import type { PartitionRead, ReadRequest } from './reading.ts';
import { FakeLog } from './testing/fake-log.ts';
import { ManualClock } from '@odradek/ports/testing';

const ONE = nodeId(1);
const TWO = nodeId(2);
const THREE = nodeId(3);
const LAG_MS = 1_000;

const assigned = (over: Partial<PartitionAssignment> = {}): PartitionAssignment => ({
  replicas: [ONE, TWO, THREE],
  isr: [ONE, TWO, THREE],
  leader: ONE,
  leaderEpoch: leaderEpoch(4),
  partitionEpoch: 7,
  ...over,
});

interface Start {
  readonly assignment?: Partial<PartitionAssignment>;
  readonly minInsyncReplicas?: number;
  /** The number of records of an earlier epoch in the log. */
  readonly before?: number;
  /** A class with a known bug. */
  readonly Replica?: typeof PartitionReplica;
}

const leader = ({
  assignment = {},
  minInsyncReplicas = 2,
  before = 0,
  Replica = PartitionReplica,
}: Start = {}) => {
  const log = new FakeLog();
  for (let n = 0; n < before; n++) log.epochs.push(3);
  log.logEndOffset = offset(before);
  log.flushedOffset = offset(before);
  const clock = new ManualClock();
  const peers = new Map<NodeId, PeerBroker>(
    [ONE, TWO, THREE].map((it) => [
      it,
      {
        brokerEpoch: it * 100,
        isFenced: false,
        isShuttingDown: false,
        isHidden: false,
        rack: `rack ${it}`,
      },
    ]),
  );
  const proposals: { proposal: IsrProposal; answer: (answer: IsrAnswer) => void }[] = [];
  const replica = new Replica({
    topic: 'words',
    partition: 0,
    nodeId: ONE,
    settings: { minInsyncReplicas },
    onReadFailed: () => {},
    cluster: {
      clock,
      broker: (it) => peers.get(it),
      lagTimeMaxMs: () => LAG_MS,
      proposeIsr: (proposal, answer) => proposals.push({ proposal, answer }),
    },
  });
  replica.attach(log.asLog);
  replica.lead(assigned(assignment));
  const answers: string[] = [];
  return {
    log,
    clock,
    peers,
    replica,
    proposals,
    answers,
    append: (count = 1) => {
      replica.append({ records: new Uint8Array(count), acks: -1, origin: 'client' }, (errorCode) =>
        answers.push(String(errorCode)),
      );
      log.flushTo(log.logEndOffset);
    },
    /** A fetch by a follower. */
    fetch: (
      from: NodeId,
      fetchOffset: number,
      over: Partial<ReadRequest> = {},
      brokerEpoch = from * 100,
    ) =>
      replica.read({
        fetchOffset: offset(fetchOffset),
        currentLeaderEpoch: replica.assignment?.leaderEpoch ?? 4,
        lastFetchedEpoch: -1,
        maxBytes: 1000,
        atLeastOneBatch: true,
        isolation: 'readUncommitted',
        replica: { nodeId: from, brokerEpoch, logStartOffset: offset(0), isRepeat: false },
        ...over,
      }) as PartitionRead,
    proposedIsrs: () => proposals.map((it) => it.proposal.isr.map((member) => member.brokerId)),
    agree: (isr: readonly NodeId[], partitionEpoch = 8) =>
      proposals.at(-1)!.answer({
        errorCode: ErrorCode.NONE,
        leader: ONE,
        leaderEpoch: leaderEpoch(4),
        isr,
        partitionEpoch,
      }),
  };
};

describe('the high watermark of a leader', () => {
  it('is the smallest offset that the in-sync replicas have fetched in its epoch', () => {
    const { log, answers, append, fetch } = leader();
    append(3);
    fetch(TWO, 3);
    expect([log.highWatermark, answers]).toEqual([0, []]);
    fetch(THREE, 2);
    expect([log.highWatermark, answers]).toEqual([2, []]);
    fetch(THREE, 3);
    expect([log.highWatermark, answers]).toEqual([3, ['0']]);
  });

  it('does not count fetches of an earlier epoch, nor of a follower whose log diverges', () => {
    const { log, replica, append, fetch } = leader();
    append(2);
    fetch(TWO, 2);
    fetch(THREE, 2);
    replica.lead(assigned({ leaderEpoch: leaderEpoch(5), partitionEpoch: 8 }));
    append(2);
    fetch(TWO, 4);
    expect(log.highWatermark).toBe(2);
    expect(fetch(THREE, 4, { lastFetchedEpoch: 3 }).divergingEpoch).toBeDefined();
    expect(log.highWatermark).toBe(2);
    fetch(THREE, 4, { lastFetchedEpoch: 5 });
    expect(log.highWatermark).toBe(4);
  });

  it('does not advance while too few replicas are in sync, and waiting producers get an error', () => {
    const { log, replica, answers, append, fetch } = leader();
    append();
    replica.lead(assigned({ isr: [ONE], elr: [TWO, THREE], partitionEpoch: 8 }));
    expect([log.highWatermark, answers]).toEqual([
      0,
      [String(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND)],
    ]);
    fetch(TWO, 1);
    expect(log.highWatermark).toBe(0);
  });

  it('waits for a replica that may join the ISR', () => {
    const { log, append, fetch, proposedIsrs, agree } = leader({ assignment: { isr: [ONE, TWO] } });
    append();
    fetch(THREE, 1);
    expect(proposedIsrs()).toEqual([[ONE, TWO, THREE]]);
    append();
    fetch(TWO, 2);
    expect(log.highWatermark).toBe(1);
    agree([ONE, TWO, THREE]);
    expect(log.highWatermark).toBe(1);
    fetch(THREE, 2);
    expect(log.highWatermark).toBe(2);
  });

  it('waits only for a limited time for a joining replica that stops fetching', () => {
    const { log, clock, replica, answers, append, fetch, proposals } = leader({
      assignment: { isr: [ONE, TWO] },
    });
    fetch(THREE, 0);
    append();
    fetch(TWO, 1);
    proposals[0]!.answer({ errorCode: ErrorCode.INELIGIBLE_REPLICA, isAmbiguous: false });
    expect([log.highWatermark, answers]).toEqual([0, []]);
    clock.advance(LAG_MS + 1);
    replica.shrinkIsr();
    expect([log.highWatermark, answers]).toEqual([1, ['0']]);
  });

  it('does not wait for a replica that has restarted and must catch up', () => {
    const { log, clock, replica, peers, answers, append, fetch } = leader();
    append();
    fetch(TWO, 1);
    fetch(THREE, 1);
    peers.set(THREE, { ...peers.get(THREE)!, brokerEpoch: 301, isFenced: true });
    replica.lead(assigned({ isr: [ONE, TWO], partitionEpoch: 8 }));
    append(5);
    fetch(TWO, 6);
    expect(log.highWatermark).toBe(6);
    clock.advance(LAG_MS / 2);
    peers.set(THREE, { ...peers.get(THREE)!, isFenced: false });
    fetch(THREE, 1, {}, 301);
    append();
    fetch(TWO, 7);
    expect([log.highWatermark, answers]).toEqual([7, ['0', '0', '0']]);
  });

  it('is unknown until the in-sync replicas have reached the start of the epoch', () => {
    const { replica, fetch } = leader({ before: 2 });
    expect(replica.isHighWatermarkKnown).toBe(false);
    fetch(TWO, 2);
    fetch(THREE, 2);
    expect(replica.isHighWatermarkKnown).toBe(true);
  });
});

describe('a follower', () => {
  it('joins the ISR when it has reached the high watermark and the start of the epoch', () => {
    const { fetch, proposedIsrs, proposals, replica, agree } = leader({
      assignment: { isr: [ONE, TWO] },
      before: 5,
    });
    fetch(TWO, 3);
    fetch(THREE, 4);
    expect(proposedIsrs()).toEqual([]);
    fetch(THREE, 5);
    expect(proposals[0]!.proposal).toMatchObject({
      leaderEpoch: 4,
      partitionEpoch: 7,
      isr: [
        { brokerId: 1, brokerEpoch: -1 },
        { brokerId: 2, brokerEpoch: 200 },
        { brokerId: 3, brokerEpoch: 300 },
      ],
    });
    agree([ONE, TWO, THREE]);
    expect(replica.assignment).toMatchObject({ isr: [1, 2, 3], partitionEpoch: 8 });
  });

  it.each<[string, Partial<PeerBroker> | null]>([
    ['with an old broker epoch', { brokerEpoch: 301 }],
    ['that is fenced', { isFenced: true }],
    ['that is shutting down', { isShuttingDown: true }],
    ['that is not registered', null],
  ])('%s does not join the ISR', (_, over) => {
    const { fetch, proposedIsrs, peers } = leader({ assignment: { isr: [ONE, TWO] } });
    if (over === null) peers.delete(THREE);
    else peers.set(THREE, { ...peers.get(THREE)!, ...over });
    fetch(THREE, 0);
    expect(proposedIsrs()).toEqual([]);
  });

  it('with an old broker epoch gets STALE_BROKER_EPOCH, and its fetch does not count', () => {
    const { fetch, proposedIsrs, replica, append } = leader({ assignment: { isr: [ONE, TWO] } });
    append();
    expect(fetch(TWO, 1, {}, 199).errorCode).toBe(ErrorCode.STALE_BROKER_EPOCH);
    expect(fetch(THREE, 1, {}, 299).errorCode).toBe(ErrorCode.STALE_BROKER_EPOCH);
    expect(replica.log?.highWatermark).toBe(0);
    expect(proposedIsrs()).toEqual([]);
    // The metadata may not have the newest registration yet.
    expect(fetch(TWO, 1, {}, 201).errorCode).toBe(ErrorCode.NONE);
  });

  it('would join the ISR with an old broker epoch if the epoch were not checked', async () => {
    const [{ PartitionReplica: Replica }] = await loadWithKnownBugs<[typeof ReplicaModule]>(
      ['packages/replication/src/partition-replica.ts'],
      ['replication.staleBrokerEpochJoins'],
    );
    const { fetch, proposedIsrs } = leader({
      assignment: { isr: [ONE, TWO] },
      Replica,
    });
    fetch(THREE, 0, {}, 299);
    expect(proposedIsrs()).toEqual([[ONE, TWO, THREE]]);
  });

  it('that is not assigned is refused, and a repeated read does not count as progress', () => {
    const { fetch, replica, append } = leader({
      assignment: { replicas: [ONE, TWO], isr: [ONE] },
      minInsyncReplicas: 1,
    });
    expect(fetch(THREE, 0).errorCode).toBe(ErrorCode.UNKNOWN_LEADER_EPOCH);
    expect(fetch(THREE, 0, { currentLeaderEpoch: -1 }).errorCode).toBe(
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
    );
    append(2);
    fetch(TWO, 1);
    fetch(TWO, 2, {
      replica: { nodeId: TWO, brokerEpoch: 200, logStartOffset: offset(0), isRepeat: true },
    });
    expect(replica.leadership!.follower(TWO)!.endOffset).toBe(1);
  });

  it('reads uncommitted records', () => {
    const { fetch, append } = leader();
    append(4);
    expect(fetch(TWO, 1)).toMatchObject({ highWatermark: 0, sizeBytes: 3 });
  });

  it('is notified of an append, a client is not', () => {
    const { replica, append } = leader();
    let [follower, client] = [0, 0];
    replica.watch(() => follower++, { ofAppends: true });
    replica.watch(() => client++);
    append();
    expect([follower, client]).toEqual([1, 0]);
  });

  it('leaves the ISR if it lags for too long, and stays if it was caught up a moment ago', () => {
    const { clock, replica, append, fetch, proposedIsrs, log, agree, answers } = leader();
    append();
    clock.advance(900);
    fetch(TWO, 1);
    clock.advance(200);
    replica.shrinkIsr();
    expect(proposedIsrs()).toEqual([[ONE, TWO]]);
    // The larger ISR counts until the controller has committed the smaller one.
    expect(log.highWatermark).toBe(0);
    replica.shrinkIsr();
    expect(proposedIsrs()).toHaveLength(1);
    agree([ONE, TWO]);
    expect([log.highWatermark, answers]).toEqual([1, ['0']]);
  });

  it('stays in the ISR if it keeps up with a busy leader, even if it never reaches the log end offset', () => {
    const { clock, replica, append, fetch, proposedIsrs } = leader({
      assignment: { isr: [ONE, TWO] },
    });
    for (let at = 0; at < 20; at++) {
      append();
      fetch(TWO, at);
      append();
      clock.advance(LAG_MS / 2);
      fetch(TWO, at * 2 + 1);
      replica.shrinkIsr();
    }
    expect(proposedIsrs()).toEqual([]);
  });
});

describe('a leader that is elected again', () => {
  it('acknowledges waiting requests in the new epoch, unless it was a follower in between', () => {
    const { fetch, replica, append, answers } = leader();
    append(2);
    fetch(TWO, 2);
    replica.lead(assigned({ leaderEpoch: leaderEpoch(5), partitionEpoch: 8 }));
    expect(answers).toEqual([]);
    // Fetches of the old epoch do not count.
    fetch(THREE, 2);
    expect(answers).toEqual([]);
    fetch(TWO, 2);
    expect(answers).toEqual(['0']);
    append(1);
    replica.follow(assigned({ leader: TWO, leaderEpoch: leaderEpoch(6), partitionEpoch: 9 }));
    replica.lead(assigned({ leaderEpoch: leaderEpoch(7), partitionEpoch: 10 }));
    expect(answers).toEqual(['0', String(ErrorCode.NOT_LEADER_OR_FOLLOWER)]);
  });
});

describe('an ISR proposal', () => {
  const joining = () => {
    const one = leader({ assignment: { isr: [ONE, TWO] } });
    one.fetch(THREE, 0);
    const refuse = (errorCode: Exclude<ErrorCode, 0>, isAmbiguous = false): void =>
      one.proposals.at(-1)!.answer({ errorCode, isAmbiguous });
    return { ...one, refuse, maximal: () => one.replica.leadership!.isr.maximal };
  };

  it('is dropped if the controller refuses it', () => {
    const { refuse, maximal, fetch, proposedIsrs } = joining();
    refuse(ErrorCode.INELIGIBLE_REPLICA);
    expect(maximal()).toEqual([ONE, TWO]);
    fetch(THREE, 0);
    expect(proposedIsrs()).toHaveLength(2);
  });

  it('counts until the new registration arrives if the controller refuses its partition epoch', () => {
    const { refuse, maximal, replica, fetch, proposedIsrs } = joining();
    refuse(ErrorCode.INVALID_UPDATE_VERSION);
    expect(maximal()).toEqual([ONE, TWO, THREE]);
    fetch(THREE, 0);
    expect(proposedIsrs()).toHaveLength(1);
    replica.lead(assigned({ isr: [ONE, TWO], partitionEpoch: 8 }));
    expect(maximal()).toEqual([ONE, TWO]);
  });

  it('is fenced before it is dropped if an earlier attempt may still be committed', () => {
    const { refuse, maximal, proposedIsrs, agree, replica } = joining();
    refuse(ErrorCode.INELIGIBLE_REPLICA, true);
    expect(proposedIsrs().at(-1)).toEqual([ONE, TWO]);
    expect(maximal()).toEqual([ONE, TWO, THREE]);
    refuse(ErrorCode.INELIGIBLE_REPLICA);
    expect(maximal()).toEqual([ONE, TWO, THREE]);
    replica.shrinkIsr();
    expect(proposedIsrs()).toHaveLength(3);
    agree([ONE, TWO]);
    expect(maximal()).toEqual([ONE, TWO]);
  });

  it('ignores an answer for another epoch, or after the end of the epoch', () => {
    const { proposals, replica } = joining();
    const answer = proposals[0]!.answer;
    const late = (epoch: number): void =>
      answer({
        errorCode: ErrorCode.NONE,
        leader: ONE,
        leaderEpoch: leaderEpoch(epoch),
        isr: [ONE],
        partitionEpoch: 99,
      });
    late(3);
    expect(replica.assignment!.partitionEpoch).toBe(7);
    replica.follow(assigned({ leader: TWO, leaderEpoch: leaderEpoch(5), partitionEpoch: 8 }));
    late(4);
    expect(replica.assignment).toMatchObject({ leader: 2, partitionEpoch: 8 });
  });

  it('stays committed if the metadata log delivers an older registration after the answer', () => {
    const { agree, replica } = joining();
    agree([ONE, TWO, THREE], 9);
    replica.lead(assigned({ isr: [ONE, TWO], partitionEpoch: 8 }));
    expect(replica.assignment).toMatchObject({ isr: [1, 2, 3], partitionEpoch: 9 });
  });
});

describe('a client', () => {
  it('is sent to the replica in its rack if that replica has the offset', () => {
    const { replica, fetch, append, peers } = leader();
    append(5);
    fetch(TWO, 5);
    fetch(THREE, 3);
    const asked = (rack: string, at: number) => replica.preferredReadReplica(rack, offset(at));
    expect([asked('rack 2', 4), asked('rack 3', 4), asked('rack 3', 3)]).toEqual([2, undefined, 3]);
    expect([asked('rack 1', 0), asked('', 0), asked('elsewhere', 0)]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    peers.set(THREE, { ...peers.get(THREE)!, isFenced: true });
    expect(asked('rack 3', 0)).toBeUndefined();
  });

  it('is not sent to a replica in a browser tab, to which it cannot connect', () => {
    const { replica, fetch, peers, append } = leader();
    append();
    fetch(TWO, 1);
    const asked = () => replica.preferredReadReplica('rack 2', offset(0));
    expect(asked()).toBe(TWO);
    peers.set(TWO, { ...peers.get(TWO)!, isHidden: true });
    expect(asked()).toBeUndefined();
  });

  it('may read from a follower up to the follower’s high watermark', () => {
    const { replica, log } = leader();
    replica.follow(assigned({ leader: TWO, leaderEpoch: leaderEpoch(5) }));
    const read = (mayReadFollower: boolean): PartitionRead =>
      replica.read({
        fetchOffset: offset(0),
        currentLeaderEpoch: 5,
        lastFetchedEpoch: -1,
        maxBytes: 1000,
        atLeastOneBatch: true,
        isolation: 'readUncommitted',
        mayReadFollower,
      }) as PartitionRead;
    replica.appendFetched(leaderEpoch(5), offset(0), {
      records: [new Uint8Array(3).fill(5)],
      highWatermark: 2,
      logStartOffset: 0,
    });
    expect(log.logEndOffset).toBe(3);
    expect(read(false).errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    expect(read(true)).toMatchObject({ errorCode: ErrorCode.NONE, highWatermark: 2, sizeBytes: 2 });
  });
});

describe('the low watermark', () => {
  it('is the smallest log start offset of the running replicas', () => {
    const { replica, fetch, peers, append, log } = leader();
    append(5);
    log.logStartOffset = offset(4);
    expect(replica.lowWatermark).toBe(0);
    for (const it of [TWO, THREE]) {
      fetch(it, 5, {
        replica: {
          nodeId: it,
          brokerEpoch: it * 100,
          logStartOffset: offset(it === TWO ? 3 : 1),
          isRepeat: false,
        },
      });
    }
    expect(replica.lowWatermark).toBe(1);
    peers.set(THREE, { ...peers.get(THREE)!, isFenced: true });
    expect(replica.lowWatermark).toBe(3);
  });
});

describe('a follower whose log has failed', () => {
  it('does not delay the high watermark, though it was caught up a moment ago', () => {
    const one = leader();
    for (const follower of [TWO, THREE]) one.fetch(follower, 0);
    one.append();
    one.fetch(TWO, 1);
    expect(one.answers).toEqual([]);
    one.replica.lead(assigned({ isr: [ONE, TWO], offline: [THREE], partitionEpoch: 8 }));
    expect(one.answers).toEqual([String(ErrorCode.NONE)]);
  });
});
