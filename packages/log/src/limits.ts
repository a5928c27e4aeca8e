/** Fixed limits of this package. Limits that users can change are in LogConfig and LogResources. */

/** Small appends are copied into shared chunks of at most this size. A chunk is also the unit of the tail cache. */
export const CHUNK_BYTES_MAX = 1024 * 1024;
/**
 * First chunk size after a quiet period. The size doubles with each chunk while the log stays busy, so an idle
 * partition uses almost no memory.
 */
export const CHUNK_BYTES_MIN = 4 * 1024;
/** An append of this size or larger gets its own buffer instead of a place in a chunk. */
export const OWN_BUFFER_BYTES_MIN = 256 * 1024;
/** If a chunk took longer than this to fill, the next one is small again. */
export const CHUNK_BUSY_MS = 2_000;
/** The size of a larger chunk is rounded up to a multiple of this value, so that it can be used again. */
export const LARGE_CHUNK_STEP_BYTES = 128 * 1024;
/** Total size of the chunks that are kept for reuse by all logs of one LogResources. */
export const FREE_BYTES_MAX = 16 * 1024 * 1024;
/** Recently written bytes that one log keeps in memory for its readers. */
export const TAIL_BYTES_PER_LOG_MAX = 4 * 1024 * 1024;

/**
 * Target size of one write. Measurements on disks were best between 256 KiB and 4 MiB. A single batch can be larger.
 */
export const WRITE_GROUP_BYTES_MAX = 1024 * 1024;
/**
 * With flush.messages=1: limit for written bytes that are not yet synced. Further writes wait. A crash of the machine
 * can leave holes in these bytes.
 */
export const UNSYNCED_BYTES_MAX = 4 * 1024 * 1024;
/**
 * Limit for appended bytes of one log that are not yet acknowledged. Above it `isCongested` asks callers to stop
 * reading from their connections.
 */
export const PENDING_BYTES_MAX = 32 * 1024 * 1024;
/**
 * Above this limit appends are refused with a retriable error. A broker stops reading requests at 256 MiB. This limit is
 * higher, so that producers wait for a slow disk instead of getting errors.
 */
export const PENDING_BYTES_HARD_MAX = 9 * PENDING_BYTES_MAX;
/** Writes wait while the indexes and snapshots of more rolled segments than this are still being written. */
export const PENDING_SEALS_MAX = 2;

/**
 * Maximum batch size. A larger length field means damage. Kafka's limit is the largest request (100 MiB by default).
 */
export const BATCH_BYTES_MAX = 256 * 1024 * 1024;
/** Maximum decompressed payload of one batch. Larger batches are refused with MESSAGE_TOO_LARGE. */
export const DECOMPRESSED_BYTES_MAX = 128 * 1024 * 1024;
/** Relative offsets and positions must fit into an int32 of the index. */
export const SEGMENT_SPAN_MAX = 2_147_483_647;

/** Read size for scans of a file. */
export const SCAN_WINDOW_BYTES = 1024 * 1024;
/**
 * An active segment up to this size is scanned after a clean shutdown. This is cheaper than reading its three indexes.
 */
export const SMALL_SEGMENT_BYTES = 64 * 1024;
/** Memory for read-ahead, over all logs of one LogResources. */
export const READ_AHEAD_BYTES_MAX = 32 * 1024 * 1024;
/** Extra bytes for each read, so that the first read usually contains the requested batch. */
export const READ_SLACK_BYTES = 8 * 1024;

/**
 * Batches kept for each producer to detect duplicates. Five are enough, because a client has at most five requests in
 * flight.
 */
export const BATCHES_KEPT_PER_PRODUCER = 5;

/** Background jobs yield to the event loop after this much work. */
export const STEP_MS_MAX = 5;
/** Read and write sizes of compaction. */
export const CLEANER_READ_BYTES = 256 * 1024;
export const CLEANER_WRITE_BYTES = 256 * 1024;
/** The deletion marks that are committed within this time share a pass of erasure. */
export const ERASURE_DELAY_MS = 1_000;
/** The pause after a pass that has failed. */
export const ERASURE_RETRY_MS = 30_000;
/** Memory for the deletion marks of one pass. */
export const ERASURE_MAP_BYTES_MAX = 8 * 1024 * 1024;
/** Without marks, the checkpoint of erasure is stored after this many bytes. A restart reads at most these again. */
export const ERASURE_CHECKPOINT_BYTES = 4 * 1024 * 1024;
/** In a log with this many segments, erasure joins two segments that together have at most this size. */
export const ERASURE_MERGE_SEGMENTS_MIN = 32;
export const ERASURE_MERGE_BYTES_MAX = 4 * 1024 * 1024;
/** Erasure rewrites a smaller segment, which costs hardly more than to replace batches in it. */
export const PATCHED_SEGMENT_BYTES_MIN = 256 * 1024;
/** The share of a segment that erasure replaces in place before it rewrites the segment. */
export const PATCHED_SHARE_MAX = 0.5;
/** Replaced batches are collected and written in groups of about this size. */
export const PATCH_GROUP_BYTES = 4 * 1024 * 1024;
/** A segment with erased records in more places than this is rewritten. */
export const PATCHED_SPANS_MAX = 100_000;
/** One chunk of an owner index describes so many bytes of the log. With more entries it rules nothing out. */
export const OWNER_CHUNK_LOG_BYTES = 2 * 1024 * 1024;
export const OWNER_CHUNK_ENTRIES_MAX = 256 * 1024;
/** About half a millisecond of indexing, with the smallest batches. */
export const OWNER_STEP_BYTES = 16 * 1024;
/** Memory for the tails of all logs of one LogResources. Bytes that are not yet written may exceed it. */
export const TAIL_BYTES_MAX = 64 * 1024 * 1024;
/** A tail chunk that is older than this is dropped, even if there is enough memory. */
export const TAIL_AGE_MS_MAX = 60_000;
/** Memory for the indexes of sealed segments. */
export const INDEX_BYTES_MAX = 64 * 1024 * 1024;
/**
 * Share of the open files that logs leave free for checkpoints, the metadata quorum and files that are being replaced.
 */
export const OPEN_FILES_RESERVE_RATIO = 0.25;
/** An index without entries for this many bytes at the end of its segment counts as damaged and is rebuilt. */
export const INDEX_GAP_BYTES_MAX = 16 * 1024 * 1024;
/** Memory for the keys of one compaction round (Kafka's log.cleaner.dedupe.buffer.size is 128 MiB for all threads). */
export const COMPACTION_MAP_BYTES_MAX = 64 * 1024 * 1024;
