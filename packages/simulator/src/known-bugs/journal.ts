import type { KnownBug } from './known-bug.ts';

const JOURNAL = 'packages/storage/src/journal/journal.ts';
const FILE = 'packages/storage/src/journal/journaled-file.ts';
const ORIGIN = 'the rules of write-ahead logging';

export const JOURNAL_BUGS: readonly KnownBug[] = [
  {
    name: 'storage.ackBeforeJournalWrite',
    origin: ORIGIN,
    what: 'a sync ends before the write to the journal is durable',
    shape: 'each',
    faults: ['powerCut'],
    edits: [
      {
        file: FILE,
        find: 'return this.#commit.durable().then(this.#committed);',
        replace: 'void this.#commit.durable(); return Promise.resolve(true).then(this.#committed);',
      },
    ],
  },
  {
    name: 'storage.journalReusedEarly',
    origin: ORIGIN,
    what: 'the journal overwrites entries whose logs are not flushed',
    shape: 'each',
    faults: ['powerCut'],
    edits: [
      {
        file: JOURNAL,
        find: 'this.#isLastLapFlushed = false; this.#flushInBackground();',
        replace: '',
      },
    ],
  },
  {
    name: 'storage.journalRemovedEarly',
    origin: ORIGIN,
    what: 'the journal is removed before the logs are flushed',
    shape: 'each',
    faults: ['powerCut'],
    edits: [
      {
        file: JOURNAL,
        find: 'if (this.#flushing === undefined && (this.#isQuiet || !this.#isLastLapFlushed))',
        replace: 'if (this.#isQuiet) this.#drainInBackground(); else if (!this.#isLastLapFlushed)',
      },
      {
        file: JOURNAL,
        find: 'await this.#unflushed.flushAll(DRAIN_FLUSHES_AT_ONCE);',
        replace: '',
      },
    ],
  },
  {
    name: 'storage.staleEntriesReplayed',
    origin: ORIGIN,
    what: 'the journal keeps the entries of files that are truncated, replaced or removed, and a replay writes them again',
    shape: 'one',
    faults: ['handOver', 'cutLeader', 'kill'],
    isRare: true,
    edits: [
      {
        file: JOURNAL,
        find: 'return this.#names.get(name);',
        replace: 'return undefined;',
      },
    ],
  },
  {
    name: 'storage.tornBlockReplayed',
    origin: ORIGIN,
    what: 'a replay does not check the checksums of the journal',
    shape: 'each',
    faults: ['powerCut'],
    edits: [
      {
        file: 'packages/storage/src/journal/format.ts',
        find: 'checksum(file.subarray(position + 4, end), salt) !== view.getUint32(position)',
        replace: 'false',
      },
    ],
  },
];
