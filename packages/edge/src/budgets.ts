/**
 * The sizes for a Durable Object. Its isolate has 128 MB, which it may share with other objects, and it is started
 * again after every pause. No value lowers the size of a record that a broker accepts.
 */
import type { BrokerOptions } from '@odradek/broker';
import type { Compression } from '@odradek/ports';

const KIB = 1024;
const MIB = 1024 * KIB;
/** A start reads these logs whole, and only segments that are full are compacted. A batch must fit into one. */
const COORDINATOR_SEGMENT_BYTES = 2 * MIB;

/** Defaults of the broker's keys. */
export const EDGE_CONFIG: Readonly<Record<string, string | number | boolean>> = {
  'log.segment.bytes': 16 * MIB,
  // No other program copies the files.
  'log.segment.delete.delay.ms': 0,
  'log.cleaner.dedupe.buffer.size': 8 * MIB,
  // The largest record of a room has 8 MiB, and the largest WebSocket message 32 MiB.
  'socket.request.max.bytes': 16 * MIB,
  'fetch.max.bytes': 2 * MIB,
  'queued.max.requests': 100,
  'max.connections': 1000,
  'max.incremental.fetch.session.cache.slots': 100,
  'odradek.max.partitions': 1000,
  'odradek.max.groups': 1000,
  // There are few groups, and their members do not all start at the same time.
  'group.initial.rebalance.delay.ms': 0,
  'offsets.topic.num.partitions': 1,
  'offsets.topic.segment.bytes': COORDINATOR_SEGMENT_BYTES,
  'offsets.load.buffer.size': MIB,
  'transaction.state.log.num.partitions': 1,
  'transaction.state.log.segment.bytes': COORDINATOR_SEGMENT_BYTES,
  'transaction.state.log.load.buffer.size': MIB,
  'share.coordinator.state.topic.num.partitions': 1,
  'share.coordinator.state.topic.segment.bytes': COORDINATOR_SEGMENT_BYTES,
  'share.coordinator.load.buffer.size': MIB,
};

export const EDGE_BUDGETS = {
  /** `budgets` of the broker. */
  broker: {
    // Reads of SQLite are synchronous, so reading ahead gains nothing.
    logs: { tailBytesMax: 4 * MIB, indexBytesMax: 2 * MIB, readAheadBytesMax: 0 },
    requests: { requestBytesMax: 8 * MIB, waitingBytesMax: 2 * MIB, answerBytesMax: 8 * MIB },
    // Each start adds to the metadata log, and reads it. An index of this size is full after about 16 KiB, which ends
    // the segment. A small `segmentBytes` would also limit the size of a change.
    metadataLog: { segmentIndexBytes: 48 },
    quorum: { snapshotIntervalBytes: 16 * KIB },
  } satisfies BrokerOptions['budgets'],
  /**
   * `quota` of the broker's volume. Cloudflare allows 10 GB. A start has to write, so if records took all of that, the
   * object could not even wake up to delete them.
   */
  quota: {
    bytes: 9.5e9,
    appliesTo: (name: string): boolean =>
      name.endsWith('.log') && !name.startsWith('__cluster_metadata-'),
  },
  /** `budgets` of the room server. */
  rooms: {
    recentBytes: MIB,
    chunkBytes: 2 * MIB,
    serverWriteBytes: 8 * MIB,
    uploads: 4,
    downloads: 32,
    fileWaitMs: 1000,
  },
  /** `memoryBytes` of the stores of rooms. Half of it is written in one transaction, which holds the thread. */
  storeBytes: MIB / 2,
  /** Above this size of the database no index of rooms is built. */
  indexQuotaBytes: 9.7e9,
  /** The store follows the log, so it needs more than `quota`. It too must leave room for a start. */
  storeQuotaBytes: 9.8e9,
  /** The object cannot start without the store of the state topic, so that one may take more. */
  stateStoreReserveBytes: 0.05e9,
  /** With an app, the room server enforces `quota`. A deletion is a record, too, so the log takes more. */
  appLogQuotaBytes: 9.9e9,
  /** `memoryBytes` of the host of each kind of actors. */
  actorBytes: 8 * MIB,
  /** The size to which one batch may decompress. */
  decompressedBytes: 32 * MIB,
} as const;

/** Refuses a batch that would fill the isolate's memory when it is decompressed. */
export const withinBudget = (compression: Compression): Compression => ({
  ...compression,
  decompress: (codec, bytes, limitBytes) =>
    compression.decompress(codec, bytes, Math.min(limitBytes, EDGE_BUDGETS.decompressedBytes)),
});
