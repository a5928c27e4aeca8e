/**
 * The messages between a session, which has the connection, and its fronts, which the application calls. They can be
 * cloned, so a front can be in another tab. A link keeps their order. A front owns all that it wants, and says it
 * again to each new session.
 */
import type { PreloadedRecord } from '../preload/format.ts';
import type { Selection } from '../queries/selection.ts';
import type { Position } from '../records/room-record.ts';
import type {
  FromPage,
  FromServer,
  LaterVersions,
  MemberState,
  MessageOf,
  PublicUser,
} from '../wire/messages.ts';
import type { ConnectionStatus, Loading, RoomStatus } from './api.ts';
import type { Failure } from './errors.ts';
import type { CopiedRecord, CopyHead, StoredWrite } from './storage/format.ts';
import type { SharedRow } from './storage/row-set-format.ts';
import type { Reached, Standing } from './undone.ts';

/**
 * A session says this in its status, and one of 0.3.0 or earlier says nothing. It throws at a kind of want that it does not
 * know, so a front sends later kinds only to a session of their version.
 */
export const LINK_VERSION = 2;

/** By kind: what a front asks for, and what the session then tells it. */
export interface Kinds {
  status: { want: object; update: RoomStatus };
  events: {
    /** The view begins with `count` events and grows to `keep`. */
    want: CopyWant & {
      readonly count: number;
      readonly keep: number;
      /** The view has no events to keep, and its `seenOffset` is that of other views in its tab. */
      readonly isBlank?: boolean;
    };
    update: CopyUpdate;
  };
  rows: {
    want: CopyWant & {
      /** The front answers `candidates`. `keys` is as in a search. A session of an earlier version never asks. */
      readonly picks?: { readonly keys: readonly string[] | undefined } | undefined;
      /** That answer: the keys of the candidates that the window will probably have. The rest of the want is unchanged. */
      readonly picked?: readonly string[] | undefined;
    };
    update: CopyUpdate & {
      /** Stored rows that a new copy may offer to the server. They must not be shown, and the other fields mean nothing. */
      readonly candidates?: readonly CopiedRecord[];
    };
  };
  /** The stored rows that may answer a query. It needs `LINK_VERSION` 2. */
  search: {
    want: {
      readonly topic: string;
      readonly selection: Selection;
      /** The stored keys, if the selection names single rows. */
      readonly keys?: readonly string[] | undefined;
      /** The tab has an answer of this offset, so only later ones can add something. */
      readonly after: number;
      /** The name of a stored answer that is wanted even if it has no rows. */
      readonly earlierName?: string | undefined;
      /** The tab does not show what this finds, so it may include the rows that a view hides by now. */
      readonly isCheck?: boolean;
    };
    update: SearchUpdate;
  };
  unread: {
    /** `markedOffset` is Infinity for all that the session knows of. */
    want: {
      readonly topic: string;
      readonly markedOffset?: number;
      /** The last one that the tab has got. An earlier session may not have stored it. */
      readonly seen?: SeenUnread | undefined;
    };
    /** The first update after a want with `markedOffset` confirms that the session has taken the marker. */
    update: {
      readonly count: number;
      readonly lastOffset: number;
      readonly isMarked: boolean;
      /** A session of an earlier version does not tell. */
      readonly seen?: SeenUnread | undefined;
    };
  };
  /** One `follow` on one connection. The room's writes wait for its `live` if `holdsWrites` is set. */
  feed: {
    want: {
      readonly topic: string;
      readonly after?: Position;
      readonly last?: number;
      readonly holdsWrites?: boolean;
      /** As in `follow`. A loop of an earlier release does not name it, and is not told what it has missed. */
      readonly views?: true;
      /** As in `follow`. Only a loop that knows its rows names it. */
      readonly differs?: boolean | undefined;
      /** The last time at which the loop lacked no deletion, by the wall clock. */
      readonly completeAtMs?: number | undefined;
      /** Answers `compare`. The feed goes on. */
      readonly digests?: readonly number[] | undefined;
    };
    /** A session of an earlier release sends none of the optional fields. */
    update:
      | {
          readonly type: 'records';
          readonly writer: string;
          readonly records: CopiedRecord[];
          readonly hasRows?: boolean;
          /** As in the server's `records`. */
          readonly pastUpTo?: number | undefined;
          /** As in `Reached`. */
          readonly boundMs?: number | undefined;
        }
      /** With a `digest`, the loop's rows are right only if they have it. */
      | { readonly type: 'live'; readonly digest?: number | undefined }
      /** With `resendsRows`, the room is intact, but the server cannot tell which rows have left. */
      | { readonly type: 'reset'; readonly resendsRows?: boolean }
      | { readonly type: 'compare' | 'drop'; readonly bounds: readonly number[] }
      | { readonly type: 'interrupted' }
      | { readonly type: 'failed'; readonly failure: Failure };
  };
  watch: {
    want: object;
    update:
      | {
          readonly type: 'members';
          readonly isFirst: boolean;
          readonly self: string | undefined;
          readonly set: readonly MemberState[];
          readonly left: readonly string[];
        }
      | {
          readonly type: 'signal';
          readonly user: PublicUser;
          readonly name: string;
          readonly data: string;
        };
  };
  /** Of several, the latest counts. */
  presence: { want: { readonly state: string; readonly atMs: number }; update: never };
}

export type Kind = keyof Kinds;
export type Want<K extends Kind = Kind> = {
  [Each in K]: { readonly kind: Each; readonly room: string } & Kinds[Each]['want'];
}[K];
export type Update<K extends Kind = Kind> = Kinds[K]['update'];

interface CopyWant {
  readonly topic: string;
  /** The view has come this far with an earlier session, which may not have stored it. */
  readonly seenOffset: number;
  /** The `viewedAtMs` of that state. A session of an earlier version ignores it. */
  readonly seenAtMs?: number | undefined;
  /** A copy with a higher `liveAt` is later than that state, even if a restore or a deletion has given it a lower offset. */
  readonly seenLiveAt?: number | undefined;
  /** The latest one that the view has got in a `CopyChange`. An earlier session may not have stored what follows from it. */
  readonly restoredAt?: number | undefined;
  /** A preloaded answer that has proved a restore to the tab, for a view that has no seed. */
  readonly undoneBy?: Reached | undefined;
  /** The front acts on `erasedAt`. One of 0.3.0 does not. */
  readonly heedsErasures?: true;
  /** The front needs no records. A session of an earlier version sends them anyway. */
  readonly isHidden?: boolean;
  /** The session removes it when it has no more use. A session of an earlier version ignores it. */
  seed?: Seed | undefined;
  /** In place of a seed: the view shows a preloaded state without records. */
  readonly emptySeed?: EmptySeed | undefined;
}

export type EmptySeed = Pick<Seed, 'atMs' | 'changedAt' | 'highMs'>;

/** The state of an unread count as its session stores it, with the device's time of that change. */
export type SeenUnread = Required<Pick<CopyHead, 'unread' | 'usedAtMs'>>;

/** The records that came with the page. There is at least one. */
export interface Seed {
  readonly user: string;
  readonly records: readonly PreloadedRecord[];
  readonly hasOlder: boolean;
  readonly hasChanges?: boolean | undefined;
  /** As in `Preloaded`. */
  readonly changedAt?: number | undefined;
  readonly highMs?: number | undefined;
  readonly boundMs?: number | undefined;
  /** When they were read, by the server's clock. A front of an earlier version does not tell. */
  readonly atMs?: number | undefined;
}

/** Only a session of an earlier version leaves out the property `completeAtMs`. */
export interface CopyUpdate extends Pick<Loading, 'completeAtMs' | 'progress'> {
  readonly change?: CopyChange;
  readonly isReady: boolean;
  readonly failure: Failure | undefined;
  /** Events: the `count` that this answers, and whether the view has all that it can get of them for now. */
  readonly count: number;
  readonly fill: 'filled' | 'loading' | 'unreachable';
}

export interface CopyChange {
  /** Whether the records replace those of the view. */
  readonly isFirst: boolean;
  readonly records: readonly CopiedRecord[];
  readonly hasOlder: boolean;
  /** The copy contains the effects of all writes up to this offset, and of the writer's up to this sequence number. */
  readonly lastOffset: number;
  readonly writer: string;
  readonly ownSequence: number;
  /** As `Rows.deletedAt`. A session of an earlier version does not tell. */
  readonly deletedAt?: number;
  /** The offset of the last erasure or deletion of rows in the room, or -1. A session knows it once the copy has been live. */
  readonly erasedAt?: number | undefined;
  /** One of the stored rows has changed since, and the device does not know how. */
  readonly lacksRow?: boolean | undefined;
  /** As in the `source` of a `CopyHead`. */
  readonly versions?: LaterVersions | undefined;
  /** The rows of a copy that is not live are known to have stayed the same up to this offset. */
  readonly heardOffset?: number | undefined;
  /** Whether a view decides which of these rows the user sees. A session of an earlier version does not tell. */
  readonly hasView?: boolean;
  /** A view can change the rows without a new offset. This orders such states, by the server's clock if that is known. */
  readonly viewedAtMs?: number | undefined;
  /** For a live copy, it has the present time. A session of an earlier version does not tell. */
  readonly reached?: Reached;
  /** The number of the connection (`Stamp`) on which the copy was last live. A session of an earlier version does not tell. */
  readonly liveAt?: number | undefined;
  /** Set if the server was restored. The copies that were last live on a connection with a lower number (`Stamp`) are from before that. */
  readonly restoredAt?: number | undefined;
}

/** A stored copy of rows in which a search looks. */
export interface SearchedCopy {
  /** As in the `holders` of a row. */
  readonly id: number;
  readonly name: string;
  readonly selection: Selection;
  readonly offset: number;
  /** As in `CopyChange`. */
  readonly heardOffset: number;
  readonly ownSequence: number;
  readonly completeAtMs: number;
  /** As in `CopyChange`. */
  readonly reached?: Reached;
  /** As in `CopyChange`. */
  readonly hasView?: boolean;
}

/** A search can begin again at any time. Its result replaces the earlier one at the next 'end'. */
export type SearchUpdate =
  | { readonly type: 'begin'; readonly writer: string; readonly copies: readonly SearchedCopy[] }
  /** A key can come several times. The summary of each window comes as a row, too. */
  | { readonly type: 'rows'; readonly rows: readonly SharedRow[] }
  /** `torn` has the ids of the copies of which the search may have missed rows. If it `isPartial`, it has left out whole copies. */
  | { readonly type: 'end'; readonly torn: readonly number[]; readonly isPartial: boolean };

export type ToSession =
  /** Also replaces the want with this id, by one of the same kind, room and topic. */
  | { readonly type: 'want'; readonly id: number; readonly want: Want }
  | { readonly type: 'release'; readonly id: number }
  /**
   * The front has added writes to the storage, or has removed a refused one, or has cancelled a pending one. With
   * `isFull` it has met a full quota instead, and the session frees some more space each time.
   */
  | { readonly type: 'stored'; readonly removed?: number; readonly isFull?: boolean }
  /** A later answer shows that these rows have changed or gone since the versions with these offsets. */
  | {
      readonly type: 'outdated';
      readonly room: string;
      readonly topic: string;
      readonly rows: readonly (readonly [key: string, offset: number, present?: Standing])[];
      /** This device has written them, so their stored copies catch up at once. */
      readonly areOwn?: boolean;
    }
  /** A larger window has taken the place of this released one, so it need not stay on the device. */
  | { readonly type: 'superseded'; readonly room: string; readonly topic: string }
  | { readonly type: 'signal'; readonly room: string; readonly name: string; readonly data: string }
  /** It lasts for the present connection. A session of an earlier version ignores it. */
  | MessageOf<FromPage, 'copies'>
  /** Has the room of the newest kept write verified at once, or all rooms. Only for a session that tells `unverified`. */
  | { readonly type: 'verify'; readonly isForAll: boolean }
  /** Has the databases asked about all kept calls. Only for a session that tells `check`. */
  | { readonly type: 'verify calls' }
  /** Only for such a session, too. It returns the message when the server has answered a new ping, unless the connection ends. */
  | RoundTrip
  | { readonly type: 'resume' };

/**
 * Which kept writes the server has not confirmed on this connection: even the newest, or some that are probably lost, or only
 * older ones. `flush` does not wait for the last kind, which includes those whose verification takes too long or keeps failing.
 */
export type Unverified = 'newest' | 'lost' | 'older' | undefined;

/** The numbers of rooms whose kept writes the server has not confirmed on this connection. */
export interface CheckProgress {
  /** The session waits for these answers. */
  readonly due: number;
  /** It has given up on these, for example because the server lacks their topic. */
  readonly skipped: number;
}

interface RoundTrip {
  readonly type: 'round trip';
  readonly id: number;
}

export interface WritesChange {
  readonly type: 'writes';
  readonly isFirst: boolean;
  readonly writer: string;
  /** The session knows all writes up to this sequence number. */
  readonly sequence: number;
  readonly set: readonly StoredWrite[];
  readonly removed: readonly number[];
  /** As in `Head`. Only with `isFirst`. */
  readonly cancelled?: readonly number[] | undefined;
}

/** Why the writes of a room wait although the session is online. `sequence` is the one that the server has named. */
export interface Delay extends Failure {
  readonly room: string;
  readonly sequence?: number | undefined;
}

export type ToFront =
  | {
      readonly type: 'status';
      readonly status: ConnectionStatus;
      readonly version?: number;
      readonly topics?: readonly string[];
      /** As in `Head`. */
      readonly patterns?: string | undefined;
      /** As in `welcome`. It comes together with `topics`. */
      readonly versions?: Readonly<Record<string, number>> | undefined;
      readonly laterVersions?: LaterVersions | undefined;
      /** The `credentials` of the session's tab fail or hang. */
      readonly lacksToken?: boolean;
      /** A session of an earlier version does not tell. */
      readonly unverified?: Unverified;
      /** If a loss is known, the number of rooms that are not verified, also while the session is offline. */
      readonly roomsAtRisk?: number | undefined;
      /** Only while the session is online with a server that verifies. It is kept up to date after `verify` for all rooms. */
      readonly check?: CheckProgress | undefined;
      /** How many connections of the session, or attempts at one, have failed. */
      readonly failedAttempts?: number | undefined;
    }
  | WritesChange
  | RoundTrip
  | MessageOf<FromServer, 'erased'>
  /** All present ones, at most one for each room. A session of an earlier version does not tell. */
  | { readonly type: 'delays'; readonly delays: readonly Delay[] }
  | { readonly type: 'update'; readonly id: number; readonly update: Update }
  | { readonly type: 'error'; readonly failure: Failure; readonly room?: string };

/** One end of a link. */
export interface LinkEnd<Incoming> {
  receive(messages: readonly Incoming[]): void;
  /** Nothing is sent or received afterwards. */
  detach(): void;
}

/** Sends the messages of one turn together, and never from within the call that has caused them. */
export class Batcher<Message> {
  #send: ((messages: Message[]) => void) | undefined;
  #waiting: Message[] = [];

  constructor(send: (messages: Message[]) => void) {
    this.#send = send;
  }

  add(message: Message): void {
    if (this.#waiting.push(message) > 1) return;
    void Promise.resolve().then(() => {
      const messages = this.#waiting;
      this.#waiting = [];
      this.#send?.(messages);
    });
  }

  close(): void {
    this.#send = undefined;
  }
}
