/**
 * What a tab had shown of a topic with a view when its user made a write. It travels as JSON in the write's `origin`. Without a view, a call has only `[boundMs, offset]` there, or the `[boundMs]` of another room or topic.
 * An update of a set has `[boundMs]` if it repeats what the room had at that time.
 */
import type { Premise, Withdrawn } from './premises.ts';

/** A row that the tab had. The offset is -1 if it had it only from a pending write. */
export type SeenRow = readonly [
  keyHash: number,
  offset: number,
  timestampMs: number,
  /** Of the last pending write that had changed it, or 0. */
  sequence: number,
  /**
   * Of the pending writes in front of that one, the latest first. A negative number stands for all writes from that sequence on.
   * Behind a 0 it counts only if the write in front of the 0 is not stored, because that write has named them.
   */
  ...earlier: number[],
];

export type Seen = readonly [
  /** How far the tab had come in the log. */
  offset: number,
  /** The time bound of that offset (client/undone.ts). */
  boundMs: number,
  /** The written rows, and those whose keys are in their fields, and so on. A page does not know which of them are parents. */
  named: readonly SeenRow[],
  /** The rows that the prediction of a call has read. Null if they are unknown. */
  read: readonly SeenRow[] | null,
  /** 1 if a server that notes its watches has given the offset (server/log/watch-notes.ts). Only such a server names a time bound. */
  isWatched?: 0 | 1,
  /** The browser's last write that was refused because of a restore. A further restore may have lost that refusal. It is added when the write is sent. */
  lastUndone?: number,
  premises?: readonly Premise[],
  withdrawn?: readonly Withdrawn[],
];

/** Stands in front of the premises of a write that names no rows: `resend()` has made it, or a tab that has shown no stored row of the topic. */
export type Unseen = readonly [
  offset: null,
  /** The sequence numbers of its earlier attempts. Only pages read them. */
  former: readonly number[],
  named: readonly [],
  read: null,
  /** The `origin` that the write would have without premises, or 0 for none. */
  plain: string | 0,
];

/** Leaves out the premises behind an `Unseen`. */
export const plainOriginOf = <Origin>(origin: Origin): Origin | string | undefined =>
  `${origin}`.startsWith('[null,') ? /"(\[.*?])"/.exec(`${origin}`)?.[1] : origin;

/** Servers end the connection of a page that sends a longer one. */
export const ORIGIN_LENGTH_MAX = 2048;

/** So many fit into an `origin`. */
export const SEEN_ROWS_MAX = 32;
/** The most pending writes that a row names one by one. */
export const SEEN_WRITES_MAX = 8;
