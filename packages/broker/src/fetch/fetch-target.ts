import type { Uuid } from '@odradek/protocol';

/** A partition in a fetch request. */
export interface FetchTarget {
  /** The topic name in the request; empty when the request has a topic id. */
  readonly topic: string;
  /** The topic id in the request; null when the request has a topic name. */
  readonly topicId: Uuid | null;
  readonly partition: number;
  readonly fetchOffset: number;
  readonly maxBytes: number;
  readonly currentLeaderEpoch: number;
  readonly lastFetchedEpoch: number;
  /** The log start offset of a follower; -1 for a client. */
  readonly logStartOffset: number;
}

/** A partition in a fetch session, with the offsets that the client received last. */
export interface SessionPartition {
  readonly key: string;
  target: FetchTarget;
  /** The high watermark that the client received last. With -1 the next response contains the partition. */
  sentHighWatermark: number;
  sentLogStartOffset: number;
  /** The last read of this target returned no records, no error and no diverging epoch. */
  isQuiet: boolean;
}
