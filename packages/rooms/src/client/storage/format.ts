/** What the tables of a `RoomStorage` contain. Browsers keep this across versions of Odradek. */
import type { Random } from '@odradek/ports';
import type { Position, RoomRecord } from '../../records/room-record.ts';
import type { LaterVersions, PublicUser, Receipt } from '../../wire/messages.ts';
import type { WriteOutcome } from '../api.ts';
import type { StorageTransaction } from './storage.ts';

/** Has one `Head`. */
const HEAD = 'head';
/** Has one `StoredApp`. */
export const APP = 'app';
/** Has one `Takeovers`. */
export const TAKEOVERS = 'takeovers';
/** `StoredWrite` by sequence number. */
export const WRITES = 'writes';
/** `CopyHead` by `copyKeyOf`. */
export const COPIES = 'copies';
/** `KeptWrite` by its place, one `KeptHead`, and `KeptLane` by `laneKeyOf`. */
export const KEPT = 'kept';
export const KEPT_HEAD = 'kept head';
export const KEPT_LANES = 'kept lanes';
/** Has one value: the array of all `LastReceipt`s. */
export const LAST_RECEIPTS = 'last receipts';
/** Has a `FormerApp` at 0, and its kept writes at 1. */
export const FORMER_APP = 'former app';
/** `CopiedRecord` by offset (events) or by key (rows). */
export const recordsTableOf = (copyKey: string): string => `records|${copyKey}`;

export interface Head {
  readonly writer: string;
  /** Of the latest write. */
  readonly sequence: number;
  readonly pending: number;
  readonly refused: number;
  /** Of the bodies of the pending and the refused writes. */
  readonly bytes: number;
  /** Counts the sessions. Only the latest may change the storage. */
  readonly epoch: number;
  /** Whom the server has welcomed. The outbox is never sent as anybody else. */
  readonly user?: PublicUser;
  /** Those of the last `welcome`, from `storedPatternsOf`. Undefined before the first, and if a server of 0.3.0 has sent none. */
  readonly patterns?: string | undefined;
  /**
   * The fronts that have stored writes last, each with the number of its latest one (`Unstored`). `missing` has the
   * earlier numbers that another tab could not store for the front, which may still store them itself.
   */
  readonly fronts?: readonly (readonly [
    front: string,
    number: number,
    missing?: readonly number[],
  ])[];
  /** The latest writes that were cancelled in time and are deleted, for fronts that have missed the outcome. */
  readonly cancelled?: readonly number[] | undefined;
  /** The last write that was refused because of a restore. */
  readonly lastUndone?: number;
  /** A restore has lost kept writes, and not all rooms have been verified since. */
  readonly hasLoss?: true | undefined;
  /** How many lost writes were queued again since the server has last confirmed the user's files (loss-check.ts). */
  readonly resent?: number | undefined;
  readonly hold?: Hold;
  /** Addresses that tabs may still have were taken from `StoredApp.addresses`, because they may lead to another app. */
  readonly hasDroppedAddresses?: boolean;
}

/** The held writes (held-writes.ts). The stored head counts them as refused, and `readHead` as pending. */
export interface Hold {
  /** As in `StoredWrite.heldIn`. It is the epoch in which the hold began, so never 0. */
  readonly id: number;
  /** The hold has ended if this is not the head's epoch. */
  readonly epoch: number;
  readonly count: number;
}

/** The app that the storage belongs to. */
export interface StoredApp {
  /** Those that are known to lead to it, the latest first. */
  readonly addresses: readonly string[];
  /** Of the last welcome that has named an app. The time is by this device's clock. */
  readonly id?: string | undefined;
  readonly seenAtMs?: number;
  /** Of the last address that was confirmed, as from `parametersOf`. Earlier versions drop this field and the next ones. */
  readonly parameters?: readonly string[] | undefined;
  /** The names of the parameters that have changed without a change of the app. */
  readonly varying?: readonly string[];
  /** Only earlier versions write it: the names that have changed offline. Their writes have no `madeAt`. */
  readonly doubted?: readonly string[];
  /** Another query at the same path has led to another app, so no address may borrow the storage any more. */
  readonly isQueryStrict?: boolean | undefined;
  /** Another token has led to another app, so a new one needs the answer of a server. */
  readonly isTokenStrict?: boolean | undefined;
  /** As from `claimsOf`, of the last confirmed address that has had any. Their names can be among `varying`. */
  readonly claims?: readonly string[] | undefined;
}

/** How often the storage has passed to what may be another app (takeovers.ts). */
export interface Takeovers {
  readonly count: number;
  /** The ids of the files that pending and refused writes referred to at the last time, and of writes that were refused for their address since. */
  readonly written: readonly string[];
}

/** An app that a new one has replaced at its address. It may still be restored from a backup. */
export interface FormerApp {
  readonly id: string;
  /** By this device's clock. */
  readonly untilMs: number;
}

/** An address that no server had confirmed when a write was made there. */
export interface MadeAt {
  /** In the form of `StoredApp.addresses`. */
  readonly address: string;
  /** As from `parametersOf`. Both are missing if an earlier version has made the write. */
  readonly parameters?: readonly string[];
  /** Those of them that are no secrets, as "name=value". */
  readonly plain?: readonly string[];
}

/** What a tab knew when it counted the writes of a range. */
export type Counted = readonly [
  /** Up to this sequence number it knew all writes. */
  heard: number,
  /** So many of those are in the range. */
  heardCount: number,
  /** Whether the range begins at a write that has a range itself. */
  isChained: boolean,
];

export interface NewWrite {
  readonly room: string;
  readonly topic: string;
  readonly key: string | null;
  readonly timestampMs: number;
  /** Of the message `write`. A write that was sent loses it when the copy of its room has the record. */
  readonly body: Uint8Array | undefined;
  /** Set for a patch. */
  readonly removed: readonly string[] | undefined;
  /** As in the message `write`. A session of an earlier version does not send it. */
  readonly defaults?: readonly string[] | undefined;
  /** As in the message `write`. */
  readonly origin?: string | number | undefined;
  /** Set until it is stored, if its last premise is a range (front/ranges.ts). */
  readonly counted?: Counted | undefined;
  /** The write is sent only if that leads to the storage's app. */
  readonly madeAt?: MadeAt | undefined;
}

export interface StoredWrite extends NewWrite {
  readonly sequence: number;
  /** Set by a front. If the write is refused, it is not kept. A session of an earlier version ignores it. */
  readonly isCancelled?: boolean;
  /** Undefined while the write is pending. */
  readonly outcome?: WriteOutcome | undefined;
  /** When the server has accepted it. A pending write that has this was lost by the server, and is sent again. */
  readonly acceptedMs?: number | undefined;
  /** The number of the connection (`Stamp`) on which this session has had an edit or a removal accepted. Only fronts have it: it is not stored. */
  readonly acceptedOn?: number;
  /** Set if it is a call that has run in a database. */
  readonly isOutside?: boolean | undefined;
  /** Set if the write is held, or was until its `Hold` ended. */
  readonly heldIn?: number | undefined;
}

export const CANCELLED: WriteOutcome = {
  state: 'refused',
  errorName: 'Cancelled',
  reason: 'the write was cancelled',
};

/** The writes of a front that have not reached the storage, with their numbers in ascending order. */
export interface Unstored {
  readonly front: string;
  readonly writes: readonly (readonly [number: number, write: LeftWrite])[];
  /** Stored writes whose `isCancelled` has not reached the storage. */
  readonly cancelled?: readonly WriteName[];
  /** The number of the first write that a schema was still checking. From there on, `writes` may have gaps. */
  readonly checking?: number | undefined;
  /** Of the front, in the form of `StoredApp.addresses`. The storage may have dropped it before the front has noticed. */
  readonly address?: string | undefined;
}

export interface LeftWrite extends NewWrite {
  /** The unstored writes of the same front that its `origin` names. */
  readonly named?: readonly (readonly [sequence: number, number: number])[];
}

export type WriteName = readonly [writer: string, sequence: number];

/** An accepted write, which is kept in case the server is restored from a backup. */
export interface KeptWrite extends NewWrite, Pick<StoredWrite, 'isOutside'> {
  /** Counts the kept writes. */
  readonly place: number;
  readonly receipt: Receipt;
  /** By this device's clock. */
  readonly keptAtMs: number;
}

export interface KeptHead {
  /** The places in use are among these. */
  readonly first: number;
  readonly next: number;
  readonly bytes: number;
}

/** The kept writes of one topic in one room. */
export interface KeptLane {
  readonly room: string;
  readonly topic: string;
  readonly oldest: Receipt;
  readonly newest: Receipt;
  /** The newest of the writes whose content is not kept any more. */
  readonly dropped?: Receipt | undefined;
  /** The newest of those that has `isOutside`. If the database has that call, it has all earlier ones. */
  readonly droppedCall?: Receipt | undefined;
  /** Set once a write with `isOutside` has been kept. */
  readonly hasCalls?: boolean | undefined;
  /** No write has text that a change up to here has taken back. */
  readonly reviewed?: Position | undefined;
  /**
   * The restart of a database after which the server was last asked about its calls, or 0. It is absent if an
   * earlier release has written the lane, whose calls then lack `isOutside`.
   */
  readonly restartedMs?: number | undefined;
  readonly keptAtMs: number;
}

/** The newest receipt in the lanes of a partition that were forgotten because there were too many (last-receipts.ts). */
export interface LastReceipt extends Pick<KeptLane, 'room' | 'topic' | 'keptAtMs'> {
  readonly receipt: Receipt;
  /** Whether it is the topic's newest `droppedCall` instead. */
  readonly isCall: boolean;
}

export const readLastReceipts = async (transaction: StorageTransaction): Promise<LastReceipt[]> =>
  ((await transaction.get(LAST_RECEIPTS, 0)) as LastReceipt[] | undefined) ?? [];

export const laneKeyOf = ({ room, topic }: Pick<NewWrite, 'room' | 'topic'>): string =>
  `${room}|${topic}`;

export const countRooms = (all: Iterable<{ readonly room: string }>): number =>
  new Set(Array.from(all, ({ room }) => room)).size;

export interface CopiedRecord extends RoomRecord {
  /** Set if this storage's writer has written it. */
  readonly sequence?: number;
}

export interface UnreadState {
  readonly count: number;
  readonly readOffset: number;
  readonly lastOffset: number;
  /** A read marker that the server has not confirmed. */
  readonly markedOffset?: number | undefined;
  /** As in the messages `unread` and `count`. */
  readonly atMs?: number | undefined;
  readonly after?: Position | undefined;
}

export interface CopyName {
  readonly kind: 'events' | 'rows' | 'unread';
  readonly room: string;
  readonly topic: string;
}

export interface CopyHead extends CopyName {
  readonly bytes: number;
  readonly usedAtMs: number;
  /** Of the latest record that has arrived, which may have deleted a row. */
  readonly position?: Position | undefined;
  /** Of the latest write of this storage's writer that has arrived. */
  readonly ownSequence?: number;
  readonly hasOlder?: boolean;
  readonly completeAtMs?: number | undefined;
  /** When a server has last vouched for the position, by the server's clock. Earlier releases drop it when they move the position. */
  readonly knownAtMs?: number | undefined;
  /** The time bound of the position (client/undone.ts). */
  readonly boundMs?: number | undefined;
  /** Of the rows. */
  readonly digest?: number | undefined;
  /**
   * The connection in which a copy was last live, as in `Stamp`. A change that does not touch a copy of rows leaves its position
   * alone. So it is right up to `until`, or without that as far as the head of its topic has come in that connection.
   */
  readonly live?: { readonly connection: number; readonly until?: number } | undefined;
  /** Of the server that has last answered, as in its `live`, and for this topic as in its `welcome`. */
  readonly source?:
    | { readonly lacksNewer?: boolean | undefined; readonly versions?: LaterVersions | undefined }
    | undefined;
  readonly unread?: UnreadState;
}

export const copyKeyOf = ({ kind, room, topic }: CopyName): string => `${kind}|${room}|${topic}`;

/** Deletes a head in `COPIES`, and its table. */
export function erase(transaction: StorageTransaction, key: string): void {
  transaction.clear(recordsTableOf(key));
  transaction.delete(COPIES, key);
}

export const holdOf = ({ hold, epoch }: Head): Hold | undefined =>
  hold?.epoch === epoch ? hold : undefined;

/** Moves the held writes from the refused to the pending ones, or with -1 back. */
function recounted(head: Head, sign: 1 | -1): Head {
  const moved = sign * (holdOf(head)?.count ?? 0);
  return moved ? { ...head, pending: head.pending + moved, refused: head.refused - moved } : head;
}

export async function readHead(transaction: StorageTransaction): Promise<Head | undefined> {
  const head = (await transaction.get(HEAD, 0)) as Head | undefined;
  return head && recounted(head, 1);
}

export const readApp = async (transaction: StorageTransaction): Promise<StoredApp> =>
  ((await transaction.get(APP, 0)) as StoredApp | undefined) ?? { addresses: [] };

export const writeHead = (transaction: StorageTransaction, head: Head): void =>
  transaction.put(HEAD, 0, recounted(head, -1));

export function newHead(random: Random): Head {
  return { writer: newWriter(random), sequence: 0, pending: 0, refused: 0, bytes: 0, epoch: 0 };
}

export const newWriter = (random: Random): string =>
  Array.from({ length: 3 }, () => random.uint32().toString(36).padStart(7, '0')).join('');
