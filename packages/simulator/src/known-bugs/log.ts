import type { KnownBug } from './known-bug.ts';

const WRITER = 'packages/log/src/writer.ts';
const RECOVERY = 'packages/log/src/recovery.ts';

export const LOG_BUGS: readonly KnownBug[] = [
  {
    name: 'acknowledgeBeforeFlush',
    number: 26,
    origin: 'etcd #14370',
    what: 'a broker without peers acknowledges records that are written and not flushed',
    shape: 'each',
    edits: [
      {
        file: WRITER,
        find: 'if (flushMessages <= 1) return',
        replace: `if (flushMessages <= 1) this.#acknowledge(this.writtenOffset, this.#writtenBytes);
          if (flushMessages <= 1) return`,
      },
      { file: WRITER, find: 'if (upTo > safe)', replace: 'if (false)' },
    ],
  },
  {
    name: 'forgetProducerStateOnRestart',
    number: 7,
    origin: 'KIP-360',
    what: 'after a restart, the broker does not recognise a batch that a producer repeats, and appends it a second time',
    shape: 'each',
    edits: [
      {
        file: RECOVERY,
        find: 'if (!hasEpochs) await rebuildEpochs(log);',
        replace: `log.producers.clear(log.logEndOffset);
          if (!hasEpochs) await rebuildEpochs(log);`,
      },
    ],
  },
  {
    name: 'truncateTornTailTooFar',
    number: 20,
    origin: 'LazyFS, bbolt #567',
    what: 'recovery truncates sound batches together with a torn one',
    shape: 'each',
    edits: [
      {
        file: 'packages/log/src/recovery-scan.ts',
        find: 'await cutTornEnd(log, n, end, options);',
        replace: `await cutTornEnd(log, n, end, options);
          await segment.file.truncate(0);
          segment.sizeBytes = 0;
          log.producers.clear(segment.baseOffset);
          const left = await scanSegment(log, segment, undefined, seen, options.leaderEpochMax);
          log.logEndOffset = left.nextOffset;`,
      },
    ],
  },
  {
    name: 'highWatermarkAheadOfFlush',
    number: 26,
    origin: 'etcd #14370',
    what: 'consumers receive records that are not flushed',
    shape: 'each',
    edits: [
      {
        file: 'packages/log/src/partition-log.ts',
        find: 'return appendAsLeader(this.#log, records, options);',
        replace: `const outcome = appendAsLeader(this.#log, records, options);
          this.setHighWatermark(this.#log.logEndOffset);
          return outcome;`,
      },
    ],
  },
  {
    name: 'log.failedFlushIgnored',
    number: 19,
    origin: 'fsyncgate, ATC 2020',
    what: 'the log treats a failed flush as a successful one',
    shape: 'each',
    edits: [
      {
        file: WRITER,
        find: 'synced.then(this.#synced, this.#syncFailed)',
        replace: 'synced.then(this.#synced, this.#synced)',
      },
    ],
  },
  {
    name: 'log.followerForgetsProducers',
    number: 12,
    origin: 'Redpanda #3003, #3039',
    what: 'a follower that becomes the leader does not recognise a batch that a producer repeats, and appends it a second time',
    shape: 'one',
    edits: [
      {
        file: 'packages/log/src/append.ts',
        find: "return range('appended', log, first, offset(log.logEndOffset - 1), -1);",
        replace: `log.producers.clear(nextOffset);
          return range('appended', log, first, offset(log.logEndOffset - 1), -1);`,
      },
    ],
  },
];
