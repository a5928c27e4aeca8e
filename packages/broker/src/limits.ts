/**
 * Defines the broker's limits for which Kafka has no configuration key. All other limits are configuration keys
 * (config/broker-keys.ts).
 */

/** Partitions of one topic. A topic is created and deleted as a whole, in one multi-operation of the tree. */
export const PARTITIONS_PER_TOPIC_MAX = 9_000;
/** Partitions that one request may create in total. Kafka has the same limit. */
export const PARTITIONS_PER_REQUEST_MAX = 10_000;
/**
 * Memory that a decoded request may take: 16 MiB, counted in slots of 8 bytes (protocol/src/bytes/reader.ts). The
 * broker decodes a request in one turn of the event loop, and all other work waits for it. A request for a hundred
 * thousand partitions stays below this limit.
 */
export const REQUEST_SLOTS_MAX = 2_097_152;
/** How often a request may name a subject again that it has named before (handlers/repeated-subjects.ts). */
export const REPEATED_SUBJECTS_MAX = 32;
/** Groups whose settings one request may describe. Every name has settings, even if no such group exists. */
export const DESCRIBED_GROUP_CONFIGS_MAX = 500;
/** Heap memory of one partition, measured with 10,000 of them: 16 KiB, and half as much again while a broker starts. */
export const HEAP_BYTES_PER_PARTITION = 24 * 1024;
/** Heap memory that a broker needs besides its partitions. */
export const HEAP_BYTES_RESERVED = 48 * 1024 * 1024;
/** Bytes of the requests in progress on one connection. Most of them are produce requests that wait for a flush. */
export const REQUEST_BYTES_IN_FLIGHT_PER_CONNECTION_MAX = 32 * 1024 * 1024;
/** Bytes of the requests in progress on all connections. It must be below the log's PENDING_BYTES_HARD_MAX. */
export const REQUEST_BYTES_IN_FLIGHT_MAX = 256 * 1024 * 1024;
/**
 * How many produce requests may wait for disks and replicas, as a multiple of `queued.max.requests`. That key limits
 * the requests that are being processed. With its default value, 20,000 produce requests may wait.
 */
export const APPENDED_PER_QUEUED_REQUEST = 40;
/**
 * Bytes of the requests that wait for new records or for their group. These requests do not count in the limits above.
 * Beyond this limit a fetch does not wait: it returns the records that exist.
 */
export const WAITING_REQUEST_BYTES_MAX = 64 * 1024 * 1024;
/**
 * Response bytes that are being read from disk or that clients have not received yet, over all connections. Beyond this
 * limit a fetch returns one batch.
 */
export const ANSWER_BYTES_UNDER_WAY_MAX = 256 * 1024 * 1024;
/** Unsent response bytes of one connection at which the broker stops reading its requests. */
export const RESPONSE_BYTES_BUFFERED_PER_CONNECTION_MAX = 64 * 1024 * 1024;
/**
 * The broker allocates producer ids from the metadata quorum in blocks, so that most requests need no write (KIP-730).
 */
export const PRODUCER_ID_BLOCK_SIZE = 1_000;
/** Partitions that one fetch session may contain (KIP-227). */
export const FETCH_SESSION_PARTITIONS_MAX = 100_000;
/** Partitions in all fetch sessions together. Beyond this limit clients fetch without a session. */
export const FETCH_SESSIONS_PARTITIONS_MAX = 1_000_000;
/**
 * The broker waits at least this long for a flush, even if the timeout in the produce request is shorter. In Kafka an
 * append does not wait for a flush, so clients may use timeouts that are too short here.
 */
export const PRODUCE_TIMEOUT_MS_MIN = 1_000;
/**
 * Bytes to which the batches of one produce request may decompress in total. The broker validates them in one turn of
 * the event loop, and all other work waits for it. A large request may decompress to more, because sending it took
 * longer, too.
 */
export const DECOMPRESSED_BYTES_PER_REQUEST_MAX = 256 * 1024 * 1024;
export const DECOMPRESSED_BYTES_PER_REQUEST_BYTE = 32;
/**
 * A connection whose requests have blocked the event loop for this long in total yields to other connections before its
 * next request. One packet may contain dozens of small requests that each decompress to hundreds of megabytes.
 */
export const WORK_MS_BETWEEN_RESTS = 20;
/** Shorter requests are not counted, because even a whole packet of them takes little time. */
export const COUNTED_WORK_MS_MIN = 1;
/** Longest wait that a produce or fetch request may ask for. */
export const REQUEST_TIMEOUT_MS_MAX = 30 * 60 * 1000;

/** For how long a fetch may be answered in parts, if the client asks for a longer time. */
export const ANSWER_PARTS_MS_MAX = 300_000;
