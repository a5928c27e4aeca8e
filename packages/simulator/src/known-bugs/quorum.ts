import type { KnownBug } from './known-bug.ts';

const ELECTION_HANDLER = 'packages/quorum/src/member/election-handler.ts';
const LEADERSHIP = 'packages/quorum/src/member/leadership.ts';
const FOLLOWER_ROLE = 'packages/quorum/src/member/follower-role.ts';

export const QUORUM_BUGS: readonly KnownBug[] = [
  {
    name: 'quorum.lostVote',
    origin: 'Raft, figure 2',
    what: 'a voter grants a vote and does not write it to its disk: after a crash it votes a second time',
    shape: 'one',
    edits: [
      {
        file: 'packages/quorum/src/member/quorum-state-writer.ts',
        find: 'const beganMs = core.clock.monotonicMs();',
        replace: `if (election.votedId !== null && election.votedId !== core.options.nodeId) return;
          const beganMs = core.clock.monotonicMs();`,
      },
    ],
  },
  {
    name: 'quorum.unconfirmedReadIndex',
    origin: 'Raft, section 8',
    what: 'a leader answers reads without a check that it still leads',
    shape: 'one',
    edits: [
      {
        file: 'packages/quorum/src/member/fetch-handler.ts',
        find: 'await this.#parts.leaderRole.confirm()',
        replace: 'true',
      },
      {
        file: 'packages/quorum/src/member/linearizable-reads.ts',
        find: 'await this.#leaderRole.confirm()',
        replace: 'true',
      },
    ],
  },
  {
    name: 'quorum.voteForShorterLog',
    number: 14,
    origin: 'NATS #7567',
    what: 'a voter votes for a candidate whose log is behind its own',
    shape: 'one',
    isRare: true,
    edits: [
      {
        file: ELECTION_HANDLER,
        find: 'isUpToDate(end, logEnd())',
        replace: 'true',
      },
    ],
  },
  {
    name: 'quorum.ackBeforeFlush',
    number: 13,
    origin: 'NATS #7564',
    what: 'members of the metadata quorum confirm records that they have not flushed',
    shape: 'one',
    edits: [
      {
        file: 'packages/quorum/src/member/follower-log.ts',
        find: 'return this.#core.log.flush();',
        replace: 'return Promise.resolve();',
      },
      {
        file: LEADERSHIP,
        find: '? log.flushedOffset : this.progress.endOffsetOf(voter)',
        replace: '? log.logEndOffset : this.progress.endOffsetOf(voter)',
      },
      {
        file: LEADERSHIP,
        find: 'Math.min(majorityOffset(endOffsets), log.flushedOffset)',
        replace: 'majorityOffset(endOffsets)',
      },
    ],
  },
  {
    name: 'quorum.commitOldEpoch',
    origin: 'Raft, section 5.4.2',
    what: 'a leader commits records of an older epoch by counting their copies',
    shape: 'one',
    edits: [
      {
        file: LEADERSHIP,
        find: 'if (held <= this.startOffset) return;',
        replace: '',
      },
    ],
  },
  {
    name: 'quorum.forgottenDirectoryId',
    number: 37,
    origin: 'KIP-853',
    what: 'a member whose storage was replaced by an empty one still votes with its old directory id',
    shape: 'one',
    faults: ['emptyDisk', 'cutLeader'],
    isRare: true,
    edits: [
      {
        file: ELECTION_HANDLER,
        find: 'if (!isForThis)',
        replace: 'if (false)',
      },
    ],
  },
  {
    name: 'quorum.truncateToHighWatermark',
    number: 2,
    origin: 'KIP-101',
    what: 'a follower of the metadata log truncates its log to its high watermark',
    shape: 'one',
    edits: [
      {
        file: FOLLOWER_ROLE,
        find: ': this.#follow(fetcher, leaderId);',
        replace: `: this.#log.lastChange.catch(() => {}).then(async () => {
            if (core.log.latestEpoch < epoch) await this.#log.truncate(epoch, core.highWatermark);
            await this.#follow(fetcher, leaderId);
          });`,
      },
    ],
  },
  {
    name: 'quorum.watchBackInTime',
    number: 25,
    origin: 'etcd #15271',
    what: 'listeners receive a metadata change again after a change of the leader',
    shape: 'one',
    edits: [
      {
        file: 'packages/quorum/src/member/committed-tree.ts',
        find: '#notify(changes: readonly TreeChange[], at: Offset): void {',
        replace: `leaderChanged() {
            if (this.lastNotification !== undefined) this.#notify(...this.lastNotification);
          }
          #notify(changes, at) {
            this.lastNotification = [changes, at];`,
      },
      {
        file: FOLLOWER_ROLE,
        find: 'const fetching =',
        replace: `core.committed.leaderChanged();
          const fetching =`,
      },
    ],
  },
  {
    name: 'quorum.leaderWithoutCheckQuorum',
    origin: 'Raft, section 6.2 of the dissertation',
    what: 'a leader that no other voter can reach does not resign',
    shape: 'one',
    isForQuorumAlone: true,
    edits: [
      {
        file: 'packages/quorum/src/member/check-quorum.ts',
        find: 'if (!holdsMajority(this.aliveAmong(latest), idsOf(latest)))',
        replace: 'if (false)',
      },
    ],
  },
];
