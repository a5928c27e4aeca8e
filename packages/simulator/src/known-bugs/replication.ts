import type { KnownBug } from './known-bug.ts';

const LEADERSHIP = 'packages/replication/src/leadership.ts';
const FOLLOWING = 'packages/replication/src/following.ts';
const ALTER_PARTITION = 'packages/broker/src/parts/cluster/controller/alter-partition.ts';

export const REPLICATION_BUGS: readonly KnownBug[] = [
  {
    name: 'replication.lastReplicaStanding',
    number: 1,
    origin: 'KIP-966',
    what: 'the only member of the ISR stops uncleanly, and leads again with the records that are left',
    shape: 'one',
    isRare: true,
    edits: [
      {
        file: 'packages/broker/src/controller/broker-changes.ts',
        find: 'known.isr.includes(node) || elrOf(known)',
        replace: 'known.isr.length === 1 ? false : known.isr.includes(node) || elrOf(known)',
      },
    ],
  },
  {
    name: 'replication.uncleanRestartElected',
    number: 1,
    origin: 'KIP-966',
    what: 'a replica that stopped uncleanly stays in the ISR',
    shape: 'one',
    edits: [
      {
        file: 'packages/broker/src/controller/register-broker.ts',
        find: 'brokerStoppedUncleanly(image, policy, { node: nodeId, isEmpty, mayLead: false })',
        replace: '[]',
      },
    ],
  },
  {
    name: 'replication.startWithinBatch',
    origin: 'KIP-107',
    what: 'a follower with an empty disk drops the batch within which the log starts, and asks for its deleted base offset',
    shape: 'one',
    faults: ['emptyDisk'],
    edits: [
      {
        file: FOLLOWING,
        find: 'replica.firstBatch = { ...fetched, records, epoch, baseOffset };',
        replace: '',
      },
    ],
  },
  {
    name: 'replication.truncateToHighWatermark',
    number: 2,
    origin: 'KIP-101',
    what: 'a follower truncates its log to its own high watermark and does not ask the leader where the epoch ends',
    shape: 'one',
    edits: [
      {
        file: FOLLOWING,
        find: 'lastFetchedEpoch: log.latestEpoch',
        replace: 'lastFetchedEpoch: leaderEpoch(-1)',
      },
      {
        file: 'packages/replication/src/fetcher/leader-fetcher.ts',
        find: 'this.#partitions.set(',
        replace: `const { log } = replica;
          if (log !== undefined && log.highWatermark < log.logEndOffset) {
            const truncation = { kind: 'cut', endOffset: log.highWatermark };
            void Promise.resolve().then(() => this.#options.onDiverged(key, leaderEpoch, truncation));
          }
          this.#partitions.set(`,
      },
    ],
  },
  {
    name: 'replication.highWatermarkFromSmallerIsr',
    number: 6,
    origin: 'TLA+ of KRaft (Vanlightly)',
    what: 'the leader uses the smaller ISR before the controller has committed it',
    shape: 'one',
    edits: [
      {
        file: LEADERSHIP,
        find: 'this.isr.maximal, this.#endOf',
        replace: `this.isr.change?.kind === 'shrinking' ? this.isr.change.proposed : this.isr.maximal, this.#endOf`,
      },
    ],
  },
  {
    name: 'replication.ackBeforeFlush',
    number: 13,
    origin: 'NATS #7564',
    what: 'replicas confirm records that they have not flushed',
    shape: 'one',
    edits: [
      {
        file: LEADERSHIP,
        find: '? this.#log.flushedOffset',
        replace: '? this.#log.logEndOffset',
      },
      {
        file: FOLLOWING,
        find: 'mirror === undefined ? log.flushedOffset < log.logEndOffset',
        replace: 'mirror === undefined ? false',
      },
      {
        file: 'packages/replication/src/invariants.ts',
        find: 'next > flushedOffset',
        replace: 'false',
      },
    ],
  },
  {
    name: 'replication.acknowledgedByTooFew',
    origin: 'KIP-966, TLA+ of KRaft',
    what: 'the high watermark advances while the ISR has fewer members than min.insync.replicas',
    shape: 'one',
    edits: [
      {
        file: LEADERSHIP,
        find: 'this.isUnderMinIsr = this.isr.committed.length < this.minIsr;',
        replace: '',
      },
    ],
  },
  {
    name: 'replication.isrGrownTooEarly',
    number: 5,
    origin: 'KAFKA-7128',
    what: "a follower joins the ISR before it has reached the start of the leader's epoch",
    shape: 'one',
    edits: [
      {
        file: LEADERSHIP,
        find: 'endOffset < this.epochStartOffset || ',
        replace: '',
      },
    ],
  },
  {
    name: 'replication.followerReadsToEnd',
    number: 31,
    origin: 'KIP-392',
    what: 'a follower sends uncommitted records to consumers',
    shape: 'one',
    isRare: true,
    edits: [
      {
        file: 'packages/replication/src/serving-reads.ts',
        find: 'const below = endForReader(log, request);',
        replace: `const isCommittedRead = request.isolation === 'readCommitted';
          const below = replica.role.kind === 'follower' && !isCommittedRead
            ? log.logEndOffset : endForReader(log, request);`,
      },
    ],
  },
  {
    name: 'replication.foreignEpochEndBelieved',
    number: 3,
    origin: 'KIP-279',
    what: 'the leader reports where an epoch ends, but the follower has no records of that epoch. The follower truncates at the reported offset, although the logs may diverge earlier',
    shape: 'one',
    isRare: true,
    edits: [
      {
        file: FOLLOWING,
        find: 'Math.min(agreed, log.logEndOffset)',
        replace: 'Math.min(leaders.endOffset, log.logEndOffset)',
      },
    ],
  },
  {
    name: 'replication.zombieLeader',
    number: 4,
    origin: 'KIP-320',
    what: 'the controller accepts an ISR change from a deposed leader',
    shape: 'one',
    isRare: true,
    edits: [
      {
        file: ALTER_PARTITION,
        find: 'asked.leaderEpoch > known.leaderEpoch',
        replace: 'false',
      },
      {
        file: ALTER_PARTITION,
        find: 'asked.partitionEpoch > known.partitionEpoch',
        replace: 'false',
      },
      {
        file: ALTER_PARTITION,
        find: 'asked.leaderEpoch < known.leaderEpoch',
        replace: 'false',
      },
      {
        file: ALTER_PARTITION,
        find: 'asker !== known.leader',
        replace: 'false',
      },
      {
        file: ALTER_PARTITION,
        find: 'asked.partitionEpoch < known.partitionEpoch',
        replace: 'false',
      },
      {
        file: ALTER_PARTITION,
        find: 'return isEligible ?',
        replace: 'return true ?',
      },
      {
        file: ALTER_PARTITION,
        find: 'next.leader !== asker',
        replace: 'false',
      },
      {
        file: LEADERSHIP,
        find: 'answer.leaderEpoch !== leaderEpoch ||',
        replace: '',
      },
    ],
  },
  {
    name: 'replication.staleBrokerEpochJoins',
    origin: 'KIP-903',
    what: 'a follower joins the ISR because of records that it had before it was restarted',
    shape: 'one',
    isRare: true,
    edits: [
      {
        file: LEADERSHIP,
        find: 'return brokerEpoch >= 0 && brokerEpoch < known;',
        replace: 'return false;',
      },
      {
        file: LEADERSHIP,
        find: 'return brokerEpoch === -1 || brokerEpoch === peer.brokerEpoch;',
        replace: 'return true;',
      },
      {
        file: LEADERSHIP,
        find: 'brokerId === nodeId ?',
        replace: 'true ?',
      },
    ],
  },
];
