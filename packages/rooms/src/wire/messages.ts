/**
 * The messages between a page and a room server. The page sends `hello`, and waits for `welcome` before it sends
 * anything else. After that nothing is polled: the server pushes. A page ignores messages and fields that it does not
 * know. The server closes the connection at a message that it does not know.
 */
import type { Position } from '../records/room-record.ts';
import type { Patterns } from './patterns.ts';

export const PROTOCOL_VERSION = 1;
/** The subprotocol of the WebSocket. A server accepts no connection without it. */
export const SUBPROTOCOL = 'odradek-rooms';
/** The longest `hello`, in JSON. */
export const HELLO_BYTES_MAX = 16_384;
/** The most records that `follow` and `older` may ask for. */
export const PAGE_RECORDS_MAX = 1000;
/** The most writes that one `verify` may name. */
export const VERIFIED_MAX = 500;
/** The `voidUpToMs` of a room that the user may not read. */
export const DENIED_MS: number = Number.MAX_SAFE_INTEGER;
/** A server remembers only the latest so many tags of a page's `copies`. */
export const ROOM_TAGS_MAX = 1000;
export const ROOM_TAG_DIGITS = 16;
/** The most offsets that one `compare` or `drop` may name. */
export const BOUNDS_MAX = 8192;
/** The most rows that the answer to one `list` names. */
export const LISTED_ROWS_MAX = 2048;
/** Unread counts end here. */
export const UNREAD_MAX = 9999;

/** What others learn about a user. */
export interface PublicUser {
  readonly id: string;
  readonly name?: string;
}

/** The `id` stays through restores and moves. `ageMs` is missing if an earlier version has created the app. */
export interface AppIdentity {
  readonly id: string;
  readonly ageMs?: number | undefined;
}

/** Why a write is refused for good. */
export type RefusalName =
  | 'NotAllowed'
  | 'InvalidRecord'
  | 'RecordTooLarge'
  | 'SchemaMismatch'
  | 'RowMissing'
  | 'EventMissing'
  | 'QuotaExceeded'
  | 'Superseded'
  | 'MutationFailed'
  | 'RuleFailed'
  | 'Cancelled'
  | 'ConstraintViolated';

/** A write of the page, as `written` has confirmed it. */
export type Receipt = readonly [sequence: number, offset: number, acceptedMs: number];

/** Why something waits. The server goes on trying. */
export type DelayName =
  | 'RateLimited'
  | 'RuleFailed'
  | 'ClusterUnavailable'
  | 'ServerOutdated'
  | 'AwaitsLostWrite';

/** These change nothing, so a page may send them before it knows who answers. */
export type EarlyMessage =
  /** Answered by `joined` or `denied`. Requests for the room may follow at once. */
  | { type: 'join'; room: string }
  /**
   * Subscribes to a topic in a joined room. The page chooses `id`, and never uses it again on this connection. The
   * server sends `records`, then `live`, then more `records`.
   *
   * Events: with `after`, all records behind that one. If the server does not have that record any more, it sends
   * `reset` first, and goes on as without `after`. Otherwise the `last` records, or all if `last` is missing. With both
   * `after` and `last`: if more than `last` records follow, `reset` and the `last` records.
   *
   * Rows: the latest record of each row that has changed behind `after`, in the order of the log. Without `after`, all
   * rows. `last` is ignored. A page that names `differs` understands `compare`. If it is true, or if the log ends in front
   * of `after`, the server sends `compare`, `drop` and the rows that differ, or else `reset`.
   *
   * Events come with their last edit, and removed ones are left out. With `changes: true`, later edits, removals and
   * erasures come as records (records/changes.ts). A page that names neither true nor false is made to begin again.
   *
   * A loop names `changes: false`. If it has `after` under a view and does not name `differs`, it gets `reset` unless the
   * server remembers what it had there (server/readers/queries/loop-history.ts). Without a view it gets `reset` if
   * tombstones may have expired within `awayMs`, which is the time since it last lacked no deletion.
   *
   * `topic` may name a query (queries/virtual-topic.ts). With `views`, the page's digests use `digestTimeOf`. With `lists`, it
   * answers `list`. A watch of a table (`watchOf`) gets `live` without any rows, and `done` when its user loses a row or a field.
   *
   * If a request for rows names `references`, the server may refer to the rows of its copy in the `records` of the page's
   * other requests for that topic and room (references.ts). If it is true, the request may also get such references.
   * Until its first `live`, that includes references to the stored rows in its `offer`, which an earlier server ignores.
   * With `patches`, a summary may come as a patch of the one before (queries/relations/summary-patch.ts).
   */
  | {
      type: 'follow';
      id: number;
      room: string;
      topic: string;
      after?: Position;
      last?: number;
      changes?: boolean;
      differs?: boolean;
      views?: boolean;
      lists?: boolean;
      references?: boolean;
      patches?: boolean;
      offer?: string;
      awayMs?: number;
    };

export type FromPage =
  /**
   * `writer` identifies an outbox (1 to 40 characters of `A-Za-z0-9_-`, random), which has one connection at a time: a
   * new one ends the earlier one. If `user` is set and is not who the server finds, it says `bye` with `OtherUser`.
   * With `asksApp` nobody logs in, and the server says `bye` with `app`.
   *
   * A server whose `welcome` has `takesEarly` serves `early` as if it had come right behind the `welcome`. Others ignore it.
   */
  | {
      type: 'hello';
      version: number;
      writer: string;
      user?: string;
      token?: string;
      asksApp?: boolean;
      /** The page takes `restarted`. Otherwise the server ends its connection instead. */
      restarts?: boolean;
      early?: readonly EarlyMessage[];
    }
  /** Answers `renew`. */
  | { type: 'token'; token: string }
  /** The device has files of the rooms with these tags (files/protocol.ts). Only for a server whose `welcome` has `takesCopies`. */
  | { type: 'copies'; tags: readonly string[] }
  | { type: 'ping' }
  | { type: 'pong' }
  | EarlyMessage
  /** Also ends the room's requests and this page's presence there. */
  | { type: 'leave'; room: string }
  /** Answers `compare`, or with `isListed` it answers `list`. That is false if the page shows rows that it cannot list. */
  | { type: 'digests'; id: number; digests: readonly number[]; isListed?: boolean }
  /** Asks for the `count` events in front of the offset `before`. Answered by `records`, oldest first, and `done`. */
  | { type: 'older'; id: number; room: string; topic: string; before: number; count: number }
  /**
   * Subscribes to the number of events of other authors behind the user's read marker. Answered by `unread`. `after` is
   * the last marker that this device has set, with a time from its event's to the next one's.
   */
  | { type: 'count'; id: number; room: string; topic: string; after?: Position }
  /** Moves the read marker of a `count` forward, for all devices of the user. `unread` confirms it. */
  | { type: 'read'; id: number; offset: number }
  /** Ends a `follow`, `older` or `count`. */
  | { type: 'cancel'; id: number }
  /**
   * Asks whether a stored copy of a room that is not joined may be kept. `after` is its latest record. Answered by
   * `checked`, or by `failed` if the server cannot tell now. `topic`, `views` and `lists` are as in `follow`.
   */
  | {
      type: 'check';
      id: number;
      room: string;
      topic: string;
      after: Position;
      views?: boolean;
      lists?: boolean;
    }
  /**
   * Asks whether the log still has what it has accepted from this writer, newest first. Answered by `verified`, or by
   * `failed`. The room need not be joined. Only for a server whose `welcome` has `verifies`. With `areCalls`, the writes
   * were confirmed with `isOutside`, and their database is asked instead of the log. It is false if the page knows which
   * writes were confirmed so. If it is absent, `lost` also counts a call that its database has lost, and all later writes.
   * With `ignoresDeletion` the receipts stand for writes to other rooms too, so a deletion of this room does not void them.
   */
  | {
      type: 'verify';
      id: number;
      room: string;
      topic: string;
      receipts: readonly Receipt[];
      areCalls?: boolean | undefined;
      ignoresDeletion?: boolean | undefined;
    }
  /**
   * Asks which of this writer's records, from the offset `from` on, have text that was taken back behind `after`. Answered
   * by `reviewed`, or by `failed`. The room need not be joined. Only for a server whose `welcome` has `reviews`.
   */
  | { type: 'review'; id: number; room: string; topic: string; from: number; after?: Position }
  /**
   * The body is one record, of which only the content counts. The room need not be joined. `sequence` increases over the
   * life of the writer, and the writes of one room are sent and take effect in its order. `isRepeated` must be
   * set if the write may have been sent on an earlier connection. With `removed`, the value has only the changed fields
   * of a row (`updatedRow`). Answered by `written` or `refused`, perhaps after `delayed`.
   *
   * A body whose first header is `MUTATION_HEADER` calls a mutation (`callOf`).
   *
   * A write that the log has lost comes again with its old `sequence`, and with the `acceptedMs` of its receipt. It is
   * refused if its row has changed since then.
   */
  | {
      type: 'write';
      sequence: number;
      room: string;
      topic: string;
      isRepeated?: boolean;
      /** As a `withdraw` that arrives together with the write. */
      isCancelled?: boolean;
      removed?: readonly string[];
      /**
       * The fields of a whole value that only have a default of the page's schema (records/field-paths.ts). An update or
       * a call names none. Pages of earlier releases do not send the list.
       */
      defaults?: readonly string[];
      acceptedMs?: number;
      /** How long ago the write was made, if that is more than a second. It is negative if the device's clock has gone back. Pages of 0.3.0 do not send it. */
      waitedMs?: number;
      /** The `proof` of a lost write, or else what the user had seen (seen.ts), or else the offset that a lost write had at first. See also server/admission/provenance.ts. */
      origin?: string | number;
    }
  /**
   * Asks the server to refuse an unanswered write with `Cancelled`, if it still can. The write's usual answer tells. Only
   * for a server whose `welcome` has `withdraws`.
   */
  | { type: 'withdraw'; sequence: number }
  /** Subscribes to the members and signals of a joined room, or ends that. */
  | { type: 'watch'; room: string; isOn: boolean }
  /** Appears in a joined room with a state in JSON, changes the state, or disappears (null). */
  | { type: 'presence'; room: string; state: string | null }
  /** Sends JSON to the other connections that watch a joined room. */
  | { type: 'signal'; room: string; name: string; data: string };

export interface PageLimits {
  /** The bytes of a write's body. */
  readonly recordBytes: number;
  /** The bytes of the JSON of a signal or a presence. */
  readonly signalBytes: number;
  /**
   * How many writes may be unanswered, and the bytes of their bodies. A page that sends more is disconnected. One room
   * should use at most an eighth (or one write), so that a room whose rule fails does not hold up the others.
   */
  readonly unansweredWrites: number;
  readonly unansweredBytes: number;
}

export interface MemberState {
  /** Identifies a connection. A user with two devices is two members. */
  readonly id: string;
  readonly user: PublicUser;
  /** JSON. */
  readonly state: string;
}

export type FromServer =
  /**
   * `rows` names the topics with `keep: 'latest'`. The server sends something at least every `heartbeatMs`. `member`
   * is the id of this connection in `members`.
   */
  | {
      type: 'welcome';
      user: PublicUser;
      member: string;
      rows: readonly string[];
      heartbeatMs: number;
      limits: PageLimits;
      verifies?: boolean;
      withdraws?: boolean;
      reviews?: boolean;
      takesEarly?: boolean;
      takesCopies?: boolean;
      app?: AppIdentity;
      /** The time by the server's clock. */
      nowMs?: number;
      /** The first time bound (client/undone.ts). A server that names it names the further ones with its records. */
      highMs?: number | undefined;
      /** All topics of the app. */
      topics?: readonly string[];
      /** Among how many partitions each of them divides its rooms. Only a server of an earlier release leaves it out. */
      partitions?: readonly number[];
      /** The versions of the topics and tables whose newer rows this server would leave out, because of a view or an index. */
      versions?: Readonly<Record<string, number>> | undefined;
      /** Of the topics and tables that are past version 1. Only a server of an earlier release leaves it out. */
      laterVersions?: LaterVersions | undefined;
      /** If the app has mutations or views. */
      patterns?: Patterns | undefined;
    }
  /** The last message. After `OtherUser` and `InvalidMessage`, connecting again in the same way does not help. */
  | {
      type: 'bye';
      errorName:
        | 'Unauthenticated'
        | 'OtherUser'
        | 'TooManyConnections'
        | 'InvalidMessage'
        | 'Replaced'
        | 'Unavailable';
      reason: string;
      /** The server stops, and another is expected soon. For a while, the page's pauses are random up to this, and do not grow. */
      returnMs?: number;
      app?: AppIdentity;
    }
  /** The token expires soon. */
  | { type: 'renew' }
  /** A database was restarted or restored. The page sends `verify` for its kept writes, as after a connect. */
  | { type: 'restarted' }
  /** A view may hide rows that the page has stored. It sends `check` for the copies that it does not follow. */
  | { type: 'hidden' }
  /** Files may have been erased in rooms that the page has named in `copies`. It asks about its files there after `delayMs`. */
  | { type: 'erased'; tags: readonly string[]; delayMs: number }
  /** The page answers `pong` at once, and not from a timer, which a hidden page delays. */
  | { type: 'ping' }
  | { type: 'pong' }
  | { type: 'joined'; room: string }
  /**
   * At any time. The room's requests, its `watch` and the page's presence have ended. After `NotAllowed`, the page
   * deletes its copy, and the server says `joined` if the right returns before `leave`.
   */
  | {
      type: 'denied';
      room: string;
      errorName: 'NotAllowed' | 'InvalidRoom' | 'TooManyRooms';
      reason: string;
    }
  /**
   * The body has the records. `own` has [offset, sequence] of those that this connection's writer has written. With
   * `isPartial`, they take effect together with the next `records` that lacks it, or with `live`. The rows then contain
   * the effects of the writer's writes up to `ownSequence`, also if others have replaced those records. For a
   * reference, `own` has the offset of the row that it stands for.
   */
  | {
      type: 'records';
      id: number;
      own?: readonly (readonly [number, number])[];
      isPartial?: boolean;
      /** A long first load of rows begins with their number. */
      total?: number;
      /** The first load of a loop that names `differs` begins with this. Rows up to this offset are older than the request. */
      pastUpTo?: number;
      ownSequence?: number;
      /** As in `live`. A live copy of rows gets it at each erasure. */
      erasedAt?: number;
      /** A higher time bound (client/undone.ts), for all requests. It is left out if the record's own time tells it. */
      highMs?: number;
    }
  /**
   * `bounds` are ascending offsets. `compare` asks for the digest of the page's rows in front of each, with its partial
   * records applied. `drop` deletes the rows from the first bound to in front of the second, and so on, as partial records do.
   */
  | { type: 'compare' | 'drop'; id: number; bounds: readonly number[] }
  /**
   * Asks for the page's first `LISTED_ROWS_MAX` rows from this offset on, with and without its partial records. For each
   * row, in ascending order, `digests` has its offset and then the digest of that row alone.
   */
  | { type: 'list'; id: number; from: number }
  /** Follows a `list`. The page removes its rows at these offsets at once, with and without its partial records. */
  | { type: 'hide'; id: number; offsets: readonly number[] }
  /**
   * The page has caught up. Comes again after each `reset`, and may come again when a page with rows was behind.
   * Events: `hasOlder` is set if the server has begun with the
   * `last` records, and tells whether there are more. Rows: `digest` is that of all rows (`toggleRow`). If the page's
   * differs, it follows again: with `differs` and its partial records if the server `compares`, and otherwise without its
   * copy. With `isCompared`, records in front of its position count, too, and the last record is its new position.
   * `deletedAt` is the offset of the room's last deletion, if there was one. With `hasGaps`, rows may be missing. Either
   * `behind` follows, or they have a later version than the server, and `live` then ends each moment. With `isUnchecked`, the server does not know exactly which rows the page has, so `digest` does not count.
   */
  | {
      type: 'live';
      id: number;
      hasOlder?: boolean;
      digest?: number;
      compares?: boolean;
      isCompared?: boolean;
      hasGaps?: boolean;
      /** Set if rows of a later version than the server's may be missing, also in a loop. */
      lacksNewer?: boolean;
      isUnchecked?: boolean;
      deletedAt?: number;
      /** Rows: the offset of the last erasure in this topic and room, if there was one. */
      erasedAt?: number;
      ownSequence?: number;
    }
  /**
   * The page drops its copy of this topic in this room, and the subscription begins again as without `after`.
   * 'deleted': the room was deleted. 'changed': retention or a restored backup has removed records. 'behind': more than
   * `last` records were missed, or changes that the page cannot be sent. If the server `compares`, the page keeps its copy.
   * With `hides` a view may forbid the copy by now, so the page stops showing it at once. `deletedAt` is as in `live`.
   */
  | {
      type: 'reset';
      id: number;
      cause: 'deleted' | 'changed' | 'behind';
      compares?: boolean;
      hides?: boolean;
      deletedAt?: number;
    }
  /** A live query needs a long scan, and the page's others go on without it. The page keeps its records. `live` follows. */
  | { type: 'behind'; id: number }
  | { type: 'done'; id: number; hasOlder: boolean }
  /**
   * The offsets of the read marker and of the room's last event, or -1, at the time `atMs`. A server that names this has
   * applied the `after` of the `count`.
   */
  | {
      type: 'unread';
      id: number;
      count: number;
      readOffset: number;
      lastOffset: number;
      atMs?: number;
    }
  /**
   * `changedAt` is the offset of the last edit or removal of an event. `digest` is as in `live`. The page follows the topic
   * if its digest differs, or if `changedAt` is behind its position. A server also uses that for a query that takes long.
   */
  | {
      type: 'checked';
      id: number;
      verdict: 'valid' | 'deleted' | 'denied';
      changedAt?: number;
      digest?: number | undefined;
    }
  /**
   * The log lacks the first `lost` writes. With `isRecreated` they must not be sent again: they belong to an earlier topic
   * of this name, or the user may not read the room. Writes that were accepted up to `voidUpToMs` are not wanted any more:
   * the room was deleted, or the user may not read it.
   *
   * A database may have lost the calls up to `restartedMs`, so the page asks with `areCalls`, once for each such time and before a sign-out. Then
   * `lostCalls` has the sequences of the lost ones. The page sends them again, and they are refused with `Superseded`.
   */
  | {
      type: 'verified';
      id: number;
      lost: number;
      isRecreated?: boolean;
      voidUpToMs?: number;
      restartedMs?: number | undefined;
      lostCalls?: readonly number[];
    }
  /**
   * The page forgets its writes at the offsets `gone`, and those up to `voidUpToMs`, which is as in `verified`. The body has
   * its edited events as they are now. `position` is the next `after`.
   */
  | {
      type: 'reviewed';
      id: number;
      gone: readonly number[];
      voidUpToMs?: number;
      position?: Position;
      hasMore?: boolean;
    }
  /**
   * A request has ended. After `Unavailable` it is worth repeating, and with `isMoved` at once. `PageOutdated` says that a
   * deploy has removed the table or the index of a query, which another deploy may bring back. With `isLasting`, this server
   * will always refuse the request, so it is worth repeating only when another one serves the room.
   */
  | {
      type: 'failed';
      id: number;
      isMoved?: boolean;
      isLasting?: boolean;
      errorName:
        | 'UnknownTopic'
        | 'NotJoined'
        | 'InvalidRequest'
        | 'TooManyRequests'
        | 'PageOutdated'
        | 'Unavailable';
      reason: string;
    }
  /** The record reaches subscriptions before or after this. `acceptedMs` is missing if the log has no such record. A mutation has returned `value`. */
  | {
      type: 'written';
      sequence: number;
      offset: number;
      acceptedMs?: number;
      value?: unknown;
      /** Of an edit or a removal, or without a colon of rows under a view. The page keeps it with the write. */
      proof?: string;
      /** It is a call that has run in a database. */
      isOutside?: true | undefined;
    }
  | {
      type: 'refused';
      sequence: number;
      errorName: RefusalName;
      reason: string;
      /** A restore may be the cause. Later writes that rest on this one must then be refused, too. */
      isUndone?: true | undefined;
    }
  /**
   * A write, or without `sequence` the joining of the room, has to wait. With `PageOutdated` nothing waits: `written` follows
   * at once, and the reason names fields that were left out of a write without `defaults`. With `RecordsLost` it also follows
   * at once: a restored log lacks what a call has published in its database.
   */
  | {
      type: 'delayed';
      room: string;
      sequence?: number;
      errorName: DelayName | 'PageOutdated' | 'RecordsLost';
      reason: string;
    }
  /** With `isFirst` the page forgets the members that it knew. */
  | {
      type: 'members';
      room: string;
      isFirst?: boolean;
      set: readonly MemberState[];
      left: readonly string[];
    }
  | { type: 'signal'; room: string; member: string; user: PublicUser; name: string; data: string }
  /** Only for a page of an earlier release, whose load of rows is interrupted again and again. */
  | { type: 'dropped'; room: string; what: 'load'; errorName: 'PageOutdated'; reason: string }
  /** A signal or a presence was not passed on. */
  | {
      type: 'dropped';
      room: string;
      what: 'signal' | 'presence';
      errorName: 'NotAllowed' | 'RateLimited' | 'TooLarge' | 'RuleFailed';
      reason: string;
    };

export type MessageOf<All extends { type: string }, Type extends All['type']> = Readonly<
  Extract<All, { type: Type }>
>;

/** By name: the version, and the last one whose migration does more than add fields, or else 1. */
export type LaterVersions = Readonly<
  Record<string, readonly [version: number, reshapedIn: number]>
>;
