/**
 * Tests the simulator's checkers. They must report every rule violation, such as the loss of a record. They must also
 * accept correct behaviour.
 */
import { describe, expect, it } from 'vitest';
import { Scheduler } from '../time/scheduler.ts';
import { hostJobs } from '../testing/host-jobs.ts';
import { Trace } from '../trace.ts';
import { checkFinalLog } from './final-log.ts';
import { GroupCheck } from './group.ts';
import { History, decodeValue, encodeValue, type PartitionHistory } from './history.ts';
import { ObservedRules } from './observed.ts';
import { ReaderCheck } from './reader.ts';
import { TopicsCheck } from './topics.ts';

/** Returns a history in which one producer has sent this many records. All records were acknowledged in order. */
const acknowledged = (count: number) => {
  const history = new History(new Scheduler(new Trace(), hostJobs()));
  const partition = history.partition('c', 't', 0);
  for (let n = 0; n < count; n += 1)
    history.acknowledged(partition, history.invoked(partition, 1, n), n);
  return { history, partition };
};
const finalRule = (
  { history, partition }: { history: History; partition: PartitionHistory },
  log: readonly string[],
): string | undefined => {
  checkFinalLog(history, partition, 0, log);
  return history.violation?.rule;
};

describe('the check of the final log', () => {
  it('accepts all acknowledged records, and any of the records without an answer', () => {
    const sent = acknowledged(3);
    sent.history.unknown(sent.history.invoked(sent.partition, 1, 3));
    sent.history.unknown(sent.history.invoked(sent.partition, 1, 4));
    expect(finalRule(sent, ['1.0', '1.1', '1.2', '1.4'])).toBe(undefined);
  });

  it('finds a lost write', () => {
    expect(finalRule(acknowledged(3), ['1.0', '1.1'])).toBe('lost-write');
  });

  it('finds a duplicate', () => {
    const sent = acknowledged(2);
    sent.history.unknown(sent.history.invoked(sent.partition, 1, 2));
    expect(finalRule(sent, ['1.0', '1.1', '1.2', '1.2'])).toBe('duplicate');
  });

  it('finds a producer’s records out of order', () => {
    const sent = acknowledged(1);
    for (const n of [1, 2]) sent.history.unknown(sent.history.invoked(sent.partition, 1, n));
    expect(finalRule(sent, ['1.0', '1.2', '1.1'])).toBe('nonmonotonic-send');
  });

  it('finds a record that was never sent', () => {
    expect(finalRule(acknowledged(1), ['1.0', '9.9'])).toBe('phantom');
  });

  it('finds that a record is missing that was read before', () => {
    const sent = acknowledged(1);
    sent.history.unknown(sent.history.invoked(sent.partition, 1, 1));
    sent.history.polled(sent.partition, 1, '1.1', 'reader');
    expect(finalRule(sent, ['1.0'])).toBe('lost-read');
  });
});

describe('a history', () => {
  it('finds two values at one offset', () => {
    const { history, partition } = acknowledged(2);
    history.polled(partition, 1, '1.0', 'reader');
    expect(history.violation).toMatchObject({ rule: 'inconsistent-offset' });
    expect(history.violation?.text).toContain('c/t-0@1 is 1.1');
  });

  it('keeps the first violation only', () => {
    const { history, partition } = acknowledged(1);
    history.polled(partition, 5, '8.8', 'reader');
    history.polled(partition, 0, '1.5', 'reader');
    expect(history.violation?.rule).toBe('phantom');
  });

  it('decodes values with padding of any length', () => {
    for (const padding of [0, 1, 80])
      expect(decodeValue(encodeValue('12.345', padding))).toBe('12.345');
  });
});

describe('the check of a reader', () => {
  const rule = (offsets: readonly number[]): string | undefined => {
    const { history, partition } = acknowledged(6);
    const reader = new ReaderCheck(history, 'r');
    for (const at of offsets) reader.polled(partition, at, `1.${at}`);
    return history.violation?.rule;
  };

  it('accepts every offset once', () => {
    expect(rule([2, 3, 4])).toBe(undefined);
  });
  it('finds an offset that is read twice', () => {
    expect(rule([2, 3, 3])).toBe('nonmonotonic-poll');
  });
  it('finds a skipped offset', () => {
    expect(rule([2, 4])).toBe('skipped-poll');
  });
});

describe('the check of a consumer group', () => {
  const group = () => {
    const { history, partition } = acknowledged(10);
    const check = new GroupCheck(history, 'g');
    const read = (upTo: number): void => {
      for (let at = 0; at < upTo; at += 1) check.read(partition, at);
    };
    const commit = (at: number, floor = check.commitInvoked(partition, at)): void =>
      check.commitAcknowledged(partition, at, floor, 'm');
    return { check, partition, read, commit, rule: () => history.violation?.rule };
  };

  it('accepts commits of read records', () => {
    const { check, partition, read, commit, rule } = group();
    check.assigned(partition, 1, 'm');
    check.assigned(partition, 2, 'other');
    read(4);
    commit(2);
    commit(4);
    check.starts(partition, 4, 4, 'other');
    check.checkFinal(partition, 4, 0);
    expect(rule()).toBe(undefined);
  });

  it('finds two owners of a partition in one generation', () => {
    const { check, partition, rule } = group();
    check.assigned(partition, 3, 'm');
    check.assigned(partition, 3, 'other');
    expect(rule()).toBe('two-owners');
  });

  it('finds a commit that goes back', () => {
    const { read, commit, rule } = group();
    read(5);
    commit(5);
    commit(3);
    expect(rule()).toBe('commit-went-back');
  });

  it('accepts two commits at the same time', () => {
    const { check, partition, read, commit, rule } = group();
    read(5);
    const floor = check.commitInvoked(partition, 3);
    commit(5);
    commit(3, floor);
    expect(rule()).toBe(undefined);
  });

  it('finds a member that starts before the last commit', () => {
    const { check, partition, rule } = group();
    check.starts(partition, 2, 4, 'm');
    expect(rule()).toBe('commit-went-back');
  });

  it('finds a lost commit', () => {
    const { check, partition, read, commit, rule } = group();
    read(5);
    commit(5);
    check.checkFinal(partition, 4, 0);
    expect(rule()).toBe('commit-went-back');
  });

  it('finds a committed offset that no member committed', () => {
    const { check, partition, read, commit, rule } = group();
    read(9);
    commit(5);
    check.checkFinal(partition, 6, 0);
    expect(rule()).toBe('commit-beyond-read');
  });

  it('finds a committed record that no member has read', () => {
    const { check, partition, read, commit, rule } = group();
    read(3);
    commit(5);
    check.checkFinal(partition, 5, 0);
    expect(rule()).toBe('unread-commit');
  });
});

describe('the check of topics', () => {
  const rule = (topics: readonly string[], act: (check: TopicsCheck) => void) => {
    const history = new History(new Scheduler(new Trace(), hostJobs()));
    const check = new TopicsCheck(history, 'c');
    act(check);
    check.checkFinal(new Set(topics));
    return history.violation?.rule;
  };

  it('finds lost topics, and deleted topics that exist', () => {
    const act = (check: TopicsCheck): void => {
      for (const name of ['a', 'b', 'c']) check.created(name);
      check.deletionInvoked('b');
      check.deleted('b');
      check.deletionInvoked('c');
    };
    expect(rule(['a', 'c', 'of others'], act)).toBe(undefined);
    expect(rule(['a'], act)).toBe(undefined);
    expect(rule(['c'], act)).toBe('lost-topic');
    expect(rule(['a', 'b'], act)).toBe('deleted-topic-returned');
  });
});

describe('the observer of the brokers', () => {
  const batchOf = (crc: number, epoch = 1): Uint8Array => {
    const bytes = new Uint8Array(61);
    new DataView(bytes.buffer).setUint32(17, crc);
    new DataView(bytes.buffer).setInt32(12, epoch);
    return bytes;
  };
  const facts = (nodeId: number, leaderEpoch = 1) => ({
    nodeId,
    topic: 't',
    partition: 0,
    leaderEpoch,
  });
  const ruleFor = (report: (rules: ObservedRules) => void): string | undefined => {
    const history = new History(new Scheduler(new Trace(), hostJobs()));
    report(new ObservedRules(history, 'c'));
    return history.violation?.rule;
  };
  const append = (
    rules: ObservedRules,
    nodeId: number,
    baseOffset: number,
    crc: number,
    epoch = 1,
  ) => {
    const nextOffset = baseOffset + 3;
    rules.logAppended({ ...facts(nodeId), baseOffset, nextOffset, batch: batchOf(crc, epoch) });
    rules.logFlushed({ ...facts(nodeId), flushedOffset: nextOffset });
  };
  const leads = (rules: ObservedRules, nodeId: number, epoch = 1, logEndOffset = 0) =>
    rules.leaderBecame({ ...facts(nodeId, epoch), logEndOffset });
  const commits = (rules: ObservedRules, nodeId: number, highWatermark: number, isLeader = true) =>
    rules.highWatermarkMoved({ ...facts(nodeId), highWatermark, isLeader });
  const registers = (
    rules: ObservedRules,
    partitionEpoch: number,
    isr: readonly number[],
    { leaderEpoch = 1, elr = [] as readonly number[], by = 1, brokerEpoch = 1 } = {},
  ) =>
    rules.isrChanged({
      ...facts(by, leaderEpoch),
      partitionEpoch,
      leader: isr[0] ?? -1,
      replicas: [1, 2, 3],
      isr,
      isrBrokerEpochs: isr.map(() => brokerEpoch),
      elr,
      isUnclean: false,
    });

  it('accepts replicas that follow their leader', () => {
    expect(
      ruleFor((rules) => {
        registers(rules, 0, [1, 2]);
        leads(rules, 1);
        for (const node of [1, 2]) append(rules, node, 0, 7);
        for (const node of [1, 2]) commits(rules, node, 3, node === 1);
        append(rules, 1, 3, 8);
        registers(rules, 1, [2], { leaderEpoch: 2, elr: [1] });
        leads(rules, 2, 2, 3);
        append(rules, 2, 3, 9, 2);
        rules.logTruncated({ ...facts(1), toOffset: 3, highWatermark: 3 });
        append(rules, 1, 3, 9, 2);
        registers(rules, 2, [2, 1], { leaderEpoch: 2 });
        commits(rules, 2, 6);
        commits(rules, 1, 6, false);
      }),
    ).toBe(undefined);
  });

  it('finds two leaders of an epoch', () => {
    expect(
      ruleFor((rules) => {
        leads(rules, 1);
        leads(rules, 2);
      }),
    ).toBe('two-leaders');
  });

  it('finds two batches at one offset in one epoch', () => {
    expect(
      ruleFor((rules) => {
        append(rules, 1, 0, 7);
        rules.logOpened({ ...facts(1), logStartOffset: 0, logEndOffset: 0 });
        append(rules, 1, 0, 8);
      }),
    ).toBe('two-leaders');
  });

  it('finds a high watermark that goes back, unless the log was opened again', () => {
    const goesBack = (isRestarted: boolean) =>
      ruleFor((rules) => {
        append(rules, 1, 0, 7);
        append(rules, 1, 3, 8);
        commits(rules, 1, 6);
        if (isRestarted) rules.logOpened({ ...facts(1), logStartOffset: 0, logEndOffset: 6 });
        commits(rules, 1, 3);
      });
    expect(goesBack(false)).toBe('high-watermark-went-back');
    expect(goesBack(true)).toBe(undefined);
  });

  it('finds a high watermark above the end of the log', () => {
    expect(ruleFor((rules) => commits(rules, 1, 1))).toBe('beyond-the-log');
  });

  it('finds a truncation below the high watermark', () => {
    expect(
      ruleFor((rules) => rules.logTruncated({ ...facts(1), toOffset: 4, highWatermark: 5 })),
    ).toBe('truncated-committed');
  });

  it('finds a truncation of committed records, even if they are above the high watermark of the replica', () => {
    const truncatesTo = (toOffset: number) =>
      ruleFor((rules) => {
        for (const node of [1, 2]) append(rules, node, 0, 7);
        append(rules, 1, 3, 8);
        append(rules, 2, 3, 9, 2);
        commits(rules, 1, 6);
        rules.logTruncated({ ...facts(2), toOffset, highWatermark: 0 });
      });
    expect(truncatesTo(3)).toBe(undefined);
    expect(truncatesTo(0)).toBe('truncated-committed');
  });

  it('finds replicas that differ below their high watermarks, but not above them', () => {
    const differ = (highWatermark: number) =>
      ruleFor((rules) => {
        for (const node of [1, 2]) append(rules, node, 0, 7);
        append(rules, 1, 3, 8);
        append(rules, 2, 3, 9, 2);
        commits(rules, 1, 6);
        commits(rules, 2, highWatermark, false);
      });
    expect(differ(3)).toBe(undefined);
    expect(differ(6)).toBe('replicas-differ');
  });

  it('finds a member of the ISR or an eligible replica without the committed records', () => {
    const committedWith = (isr: readonly number[], elr: readonly number[]) =>
      ruleFor((rules) => {
        registers(rules, 0, isr, { elr });
        append(rules, 1, 0, 7);
        commits(rules, 1, 3);
      });
    expect(committedWith([1], [])).toBe(undefined);
    expect(committedWith([1, 2], [])).toBe('lacks-committed');
    expect(committedWith([1], [2])).toBe('lacks-committed');
  });

  it('finds an elected leader without the committed records', () => {
    expect(
      ruleFor((rules) => {
        registers(rules, 0, [1]);
        append(rules, 1, 0, 7);
        commits(rules, 1, 3);
        registers(rules, 1, [2], { leaderEpoch: 2 });
      }),
    ).toBe('lacks-committed');
  });

  it('finds a replica that joins the ISR before it has reached the start of the epoch', () => {
    const joinsWith = (endOffset: number) =>
      ruleFor((rules) => {
        registers(rules, 0, [1]);
        leads(rules, 1, 1, 3);
        if (endOffset > 0) append(rules, 2, 0, 7);
        registers(rules, 1, [1, 2]);
      });
    expect(joinsWith(0)).toBe('joined-too-early');
    expect(joinsWith(3)).toBe(undefined);
  });

  it('finds an acknowledgement with an ISR that is too small, and one of uncommitted records', () => {
    const acknowledges = (isr: readonly number[], nextOffset: number) =>
      ruleFor((rules) => {
        append(rules, 1, 0, 7);
        commits(rules, 1, 3);
        rules.acknowledged({ ...facts(1), nextOffset, isr, minInsyncReplicas: 2 });
      });
    expect(acknowledges([1, 2], 3)).toBe(undefined);
    expect(acknowledges([1], 3)).toBe('acknowledged-by-too-few');
    expect(acknowledges([1, 2], 4)).toBe('acknowledged-uncommitted');
  });

  it('finds metadata that goes back, unless the node has restarted', () => {
    const goesBack = (isRestarted: boolean) =>
      ruleFor((rules) => {
        registers(rules, 0, [1]);
        registers(rules, 1, [1], { by: 2 });
        registers(rules, 1, [1]);
        if (isRestarted) rules.nodeStarted(1);
        registers(rules, 0, [1]);
      });
    expect(goesBack(false)).toBe('metadata-went-back');
    expect(goesBack(true)).toBe(undefined);
  });

  it('finds out which node can lose its disk', () => {
    ruleFor((rules) => {
      registers(rules, 0, [1, 2]);
      expect(rules.canLose(1)).toBe(false);
      expect(rules.canLose(3)).toBe(true);
      registers(rules, 1, [2], { elr: [1] });
      expect(rules.canLose(1)).toBe(false);
      registers(rules, 2, [2]);
      expect(rules.canLose(1)).toBe(true);
      registers(rules, 3, []);
      expect(rules.canLose(1)).toBe(false);
    });
  });

  it('finds committed metadata that only a minority has, that is of an older epoch, or that a node receives twice', () => {
    const metadata = { topic: '__cluster_metadata', partition: 0 };
    const commitsOn = (nodes: readonly number[], leaderEpoch: number) => {
      const history = new History(new Scheduler(new Trace(), hostJobs()));
      const rules = new ObservedRules(history, 'c', [1, 2, 3]);
      for (const nodeId of nodes) {
        const at = { ...metadata, nodeId };
        rules.logAppended({ ...at, baseOffset: 0, nextOffset: 1, batch: batchOf(7) });
        rules.logFlushed({ ...at, flushedOffset: 1 });
      }
      const facts = { ...metadata, nodeId: 1, leaderEpoch, highWatermark: 1, isLeader: true };
      rules.highWatermarkMoved(facts);
      return history.violation?.rule;
    };
    expect(commitsOn([1, 2], 1)).toBe(undefined);
    expect(commitsOn([1], 1)).toBe('committed-by-too-few');
    expect(commitsOn([1, 2], 2)).toBe('committed-by-too-few');
    const receivesTwice = (isRestarted: boolean) =>
      ruleFor((rules) => {
        rules.metadataApplied({ nodeId: 1, offset: 4 });
        if (isRestarted) rules.nodeStarted(1);
        rules.metadataApplied({ nodeId: 1, offset: 4 });
      });
    expect(receivesTwice(false)).toBe('metadata-went-back');
    expect(receivesTwice(true)).toBe(undefined);
  });

  it('finds two votes in an epoch', () => {
    expect(
      ruleFor((rules) => {
        const vote = { nodeId: 3, directoryId: 'x', epoch: 4 };
        rules.voteGranted({ ...vote, candidateId: 1 });
        rules.voteGranted({ ...vote, candidateId: 1 });
        rules.voteGranted({ ...vote, directoryId: 'y', candidateId: 2 });
      }),
    ).toBe('two-votes');
  });

  it('finds a vote that was lost in a restart, unless the disk was replaced', () => {
    const restartsWith = (directoryId: string, epoch: number, candidateId: number) =>
      ruleFor((rules) => {
        rules.voteGranted({ nodeId: 3, directoryId: 'x', epoch: 4, candidateId: 1 });
        rules.voteRecovered({ nodeId: 3, directoryId, epoch, candidateId });
      });
    expect(restartsWith('x', 4, 1)).toBe(undefined);
    expect(restartsWith('x', 5, -1)).toBe(undefined);
    expect(restartsWith('y', 0, -1)).toBe(undefined);
    expect(restartsWith('x', 4, -1)).toBe('forgotten-vote');
    expect(restartsWith('x', 3, 1)).toBe('forgotten-vote');
  });

  it('finds a broker that sends uncommitted records to clients', () => {
    const sends = (belowOffset: number) =>
      ruleFor((rules) => {
        leads(rules, 1);
        append(rules, 1, 0, 7);
        commits(rules, 1, 3);
        rules.clientReads({ ...facts(1), belowOffset });
      });
    expect(sends(3)).toBe(undefined);
    expect(sends(4)).toBe('read-uncommitted');
  });

  it('finds a leader that proposes a follower before it has reached the start of the epoch', () => {
    const proposesAt = (endOffset: number) =>
      ruleFor((rules) => {
        leads(rules, 1, 2, 3);
        rules.joinProposed({ ...facts(1, 2), followerId: 2, brokerEpoch: 1, endOffset });
      });
    expect(proposesAt(3)).toBe(undefined);
    expect(proposesAt(2)).toBe('joined-too-early');
  });

  it('finds a follower that joins the ISR because of fetches before its restart', () => {
    const joinsWithEpoch = (brokerEpoch: number) =>
      ruleFor((rules) => {
        registers(rules, 0, [1]);
        leads(rules, 1);
        rules.joinProposed({ ...facts(1), followerId: 2, brokerEpoch: 1, endOffset: 0 });
        registers(rules, 1, [1, 2], { brokerEpoch });
      });
    expect(joinsWithEpoch(1)).toBe(undefined);
    expect(joinsWithEpoch(2)).toBe('joined-with-old-epoch');
  });
});
