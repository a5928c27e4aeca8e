/** What a page can do with rooms. `openBus` and `connect` both offer it. */
import type { OutgoingMessage, Topic, WaitOptions } from '@odradek/client';
import type { AbortSignalLike, Subscribe } from '@odradek/ports';
import type { Mutation } from '../mutations/api.ts';
import type { Content } from '../records/room-record.ts';
import type { PublicUser } from '../wire/messages.ts';

/**
 * A value that changes, as `useSyncExternalStore` of React expects it. The functions are bound, and the snapshot stays
 * the same object until it changes. A store uses the network only while it has listeners, and for a moment after.
 */
export interface Store<Snapshot> {
  readonly getSnapshot: () => Snapshot;
  readonly subscribe: (listener: () => void) => () => void;
}

/** A store of rooms. It is also a store of Svelte 5, and can be kept in a `ref` of Vue. */
export interface LiveStore<Snapshot> extends Store<Snapshot> {
  readonly subscribe: Subscribe<Snapshot>;
}

/** The result of `debugLog` of `odradek/debug`. */
export interface DebugLog {
  readonly isDebugLog: true;
}

/** A result of `topic()`, or the name of a topic with JSON values. */
export type Readable<V> = Topic<never, never, unknown, V> | string;
/** A result of `topic()`, or the name of a topic with JSON values. */
export type Writable<V> = Topic<string, V, unknown, unknown> | string;

/** Refuses a topic of `odradek/app` that has the other kind of records. */
export type Holding<Kind extends 'events' | 'rows', Of> = Of extends string
  ? Of
  : Of & { readonly holds?: Kind };

/** A record of a room. */
export interface RoomMessage<V> {
  /**
   * For React's `key`. It stays the same when a pending message is confirmed, so an event has another one in the browser that
   * has written it. To store a reference to an event, use `sharedIdOf`. The id of a row is its key.
   */
  readonly id: string;
  /** -1 while the message is pending. The offsets of a room have gaps. */
  readonly offset: number;
  /** By the server's clock, or by this device's while the message is pending. */
  readonly timestampMs: number;
  /** The id of the user who has written it, verified by the server. */
  readonly author: string | null;
  readonly key: string | null;
  readonly value: V;
  readonly headers: Content['headers'];
  /** When the event was last edited. */
  readonly editedMs?: number | undefined;
  /** Whether it was written or edited in this browser, and has not come back from the server yet. */
  readonly isPending: boolean;
}

/** What became of a write. */
export type WriteOutcome =
  | { readonly state: 'sent'; readonly offset: number }
  | { readonly state: 'refused'; readonly errorName: string; readonly reason: string };

/** A write that is stored in the outbox. */
export interface RoomWrite {
  /** The `id` of its message in a timeline. */
  readonly id: string;
  /** Waits for the server. */
  settled(options?: WaitOptions): Promise<WriteOutcome>;
  /**
   * Withdraws the write, and takes it out of the views at once. Resolves with true if it is not in the room and never will
   * be, and with false if the server has accepted it. If the write may have been sent, this waits for the server.
   */
  cancel(options?: WaitOptions): Promise<boolean>;
}

/** A write that waits for the server, perhaps from another tab or from before a reload. */
export interface PendingWrite<V = unknown>
  extends
    RoomWrite,
    Pick<RefusedWrite<V>, 'room' | 'topic' | 'key' | 'mutation' | 'value' | 'record'> {}

/** Why a write has not been answered yet. */
export interface Wait {
  /** 'resume': the client is `stalled`. 'server': the server holds the write back, for example for its rate. */
  readonly waitsFor:
    | 'storage'
    | 'connection'
    | 'login'
    | 'resume'
    | 'server'
    | 'earlier write'
    | 'answer';
  readonly reason: string;
}

/** An item of the store `pendingWrites`. */
export interface WaitingWrite<V = unknown> extends PendingWrite<V>, Wait {}

/** What the page expects of a call. It is 'unknown' if the function has thrown, or the device has never had the rows. */
export type Prediction<Result> =
  | { readonly state: 'accepted'; readonly value: Result }
  | Extract<WriteOutcome, { state: 'refused' }>
  | { readonly state: 'unknown'; readonly reason: string };

/** The call of a mutation that is stored in the outbox. */
export interface RoomCall<Result> extends RoomWrite {
  /**
   * What the mutation gives on the page's rows, also offline, or the server's verdict once there is one. It loads the rows
   * if nothing shows them. A call whose prediction is refused is still sent, unless it is cancelled.
   */
  predicted(options?: WaitOptions): Promise<Prediction<Result>>;
  /** Waits for the server. `value` is what the mutation has returned there. */
  settled(
    options?: WaitOptions,
  ): Promise<
    | { readonly state: 'sent'; readonly offset: number; readonly value: Result }
    | Extract<WriteOutcome, { state: 'refused' }>
  >;
}

/** A write that the server has refused. It is kept, and reported again after a reload, until it is discarded or resent. */
export interface RefusedWrite<V = unknown> {
  /** The `id` of the `RoomWrite`. */
  readonly id: string;
  readonly room: string;
  readonly topic: string;
  readonly key: string | null;
  /** The name of the mutation, if the write was a call. */
  readonly mutation?: string | undefined;
  /** Only the changed fields if the write was an `update`. The arguments if it was a call. */
  readonly value: V;
  readonly errorName: string;
  readonly reason: string;
  /** The write as it is stored. For an `update`, `removed` has the names of the removed fields. */
  readonly record: Content & {
    readonly timestampMs: number;
    readonly removed: readonly string[] | undefined;
  };
  /** False once any tab has discarded or resent it, or the client is closed. */
  isKept(): boolean;
  /** Deletes it, for all tabs. */
  discard(): Promise<void>;
  /** Writes it again, behind all pending writes. Rejects with RangeError if it was already discarded or resent. */
  resend(): Promise<RoomWrite>;
}

/** What all stores of records tell. */
export interface Loading {
  /** Whether it has caught up with the server, or has loaded the local copy while the server cannot be reached, or has an `error`. */
  readonly isReady: boolean;
  /** Why the server does not send the records, for example because the user may not read the room. */
  readonly error: Error | undefined;
  /**
   * When this device last knew that it had all that the store asks for. Undefined if it never has: then a record that is
   * missing here may well exist. It does not advance while the store is live. For `rows` it is also undefined while stored rows
   * are left out, or are of different times. For `rows` and timelines it is undefined while a record of a newer version of the
   * app may be missing. A query tells that by `isComplete`.
   */
  readonly completeAtMs?: number | undefined;
  /** Set while a long load is under way, or was cut. It counts records. */
  readonly progress?: { readonly loaded: number; readonly total: number | undefined } | undefined;
}

export interface TimelineSnapshot<V> extends Loading {
  /** Oldest first. Pending messages come last. */
  readonly messages: readonly RoomMessage<V>[];
  readonly hasOlder: boolean;
}

/**
 * The last events of a topic in a room. A new event pushes out the oldest. After `loadOlder` the timeline first grows
 * by 1,000 events, so that nothing vanishes while somebody reads.
 */
export interface Timeline<V> extends LiveStore<TimelineSnapshot<V>> {
  /** Adds up to `count` older messages, from the local copy or the server. Rejects if neither can be asked. */
  loadOlder(count?: number): Promise<void>;
}

/** What has changed since `replay` last called its listener. */
export interface ReplayChange<V> extends Loading {
  /** Whether all events of earlier calls are void. */
  readonly isFirst: boolean;
  /** The next events that the server has accepted, oldest first. */
  readonly added: readonly RoomMessage<V>[];
  /** All events that are pending now. */
  readonly pending: readonly RoomMessage<V>[];
}

export interface RowsSnapshot<V> extends Loading {
  /** By key, with the pending changes of this browser. It never changes. To clone it, use `new Map(rows)`. */
  readonly rows: ReadonlyMap<string, RoomMessage<V>>;
}

/** The rows of a topic with `keep: 'latest'` in a room. */
export interface Rows<V> extends LiveStore<RowsSnapshot<V>> {
  /** One row of the snapshot. */
  get(key: string): RoomMessage<V> | undefined;
  /** The snapshot without its rows. It stays the same object when only rows change. */
  getLoading(): Loading;
  /** Whether the row has writes that have not come back from the server, also if they delete it. */
  isPending(key: string): boolean;
  /** The offset at which the server itself has last deleted the room or one of its rows, as far as is known, or -1. */
  deletedAt(): number;
  /** As `subscribe`, with the keys that have changed, which may be none. It hears of a write just after the call, not within it. */
  onChange(listener: (keys: readonly string[]) => void): () => void;
}

/** The number of events that others have written since the user last read the room, on any device. At most 9,999. */
export interface Unread extends LiveStore<number> {
  /** Marks everything as read that this browser knows of, or everything up to an offset. Also works offline. */
  readonly markRead: (offset?: number) => void;
}

/** A connection that shows its presence in a room. */
export interface Member<State = unknown> {
  readonly id: string;
  /** Verified by the server. */
  readonly user: PublicUser;
  readonly state: State;
  /** Whether it is this browser. */
  readonly isSelf: boolean;
}

/** Who is in a room. The list is empty while the server cannot be reached. */
export interface Presence<State = unknown> extends LiveStore<readonly Member<State>[]> {
  /** Shows this user in the room, with a small state, also after each reconnect. */
  set(state: State): void;
  /** Adds a field to the state, which `set` and `clear` leave alone. Undefined removes it. The state must be an object. */
  setField(name: string, value: unknown): void;
  clear(): void;
}

export interface RoomStatus {
  readonly state: 'joining' | 'joined' | 'offline' | 'denied' | 'left';
  /** Why the room is denied, or why joining or a write has to wait. */
  readonly reason: string | undefined;
}

export interface FollowOptions extends WaitOptions {
  /**
   * Where to begin. A message continues behind that message. `last` counts events: with rows, any number above 0 begins
   * with all rows.
   *
   * @defaultValue 'latest'
   */
  readonly from?:
    | 'latest'
    | 'earliest'
    | { readonly last: number }
    | Pick<RoomMessage<unknown>, 'offset' | 'timestampMs'>;
  /**
   * Called if the room was deleted or the server has lost records. The loop then begins again at the room's first record.
   * That also happens to a loop that continues behind a message, if the server cannot tell which rows were deleted or have
   * left the view since. Without `onReset` that loop goes on, and `onError` gets a `RoomError`.
   */
  readonly onReset?: () => void;
}

/** A named slice of the app's topics. Calls with the same arguments return the same store, so they fit into a render. */
export interface Room extends LiveStore<RoomStatus> {
  readonly name: string;
  /** Writes a row, or an event with a key, exactly once and in order, now or when the server can be reached. */
  publish<V>(
    to: Writable<V>,
    message: Pick<OutgoingMessage<string, NoInfer<V>>, 'value' | 'headers'> & { key: string },
  ): Promise<RoomWrite>;
  /** Writes an event. */
  publish<V>(
    to: Holding<'events', Writable<V>>,
    message: Pick<OutgoingMessage<string, NoInfer<V>>, 'key' | 'value' | 'headers'>,
  ): Promise<RoomWrite>;
  /** Changes some fields of a row, and keeps what others have changed in the rest. Undefined removes a field. */
  update<V>(
    to: Holding<'rows', Writable<V>>,
    key: string,
    fields: NoInfer<Partial<NonNullable<V>>>,
  ): Promise<RoomWrite>;
  /** Gives an event a new value, if the room's `edit` rule allows it. The event may still be pending. */
  edit<V>(
    of: Holding<'events', Writable<V>>,
    message: Pick<RoomMessage<unknown>, 'id' | 'offset' | 'timestampMs'>,
    value: NoInfer<V>,
  ): Promise<RoomWrite>;
  /** Takes an event out of all timelines, if the room's `remove` rule allows it. The event may still be pending. */
  remove(
    of: Holding<'events', Readable<unknown>>,
    message: Pick<RoomMessage<unknown>, 'id' | 'offset' | 'timestampMs'>,
  ): Promise<RoomWrite>;
  /** Calls a mutation, exactly once and in order with the other writes. Until its rows arrive, the views show a prediction. */
  mutate<Sent, Result>(
    mutation: Mutation<Sent, Result>,
    args: NoInfer<Sent>,
  ): Promise<RoomCall<Result>>;
  /** Calls a mutation that has no arguments. */
  mutate<Result>(mutation: Mutation<void, Result>): Promise<RoomCall<Result>>;
  /** The records that the server has accepted, each once and in order. A slow loop falls behind and catches up. */
  follow<V>(from: Readable<V>, options?: FollowOptions): AsyncIterable<RoomMessage<V>>;
  /** `last` is 50 by default. `Infinity` loads all events. */
  timeline<V>(
    of: Holding<'events', Readable<V>>,
    options?: { readonly last?: number },
  ): Timeline<V>;
  /** All events, and then each change, also offline. Unlike a timeline it builds no list. Returns a function that ends it. */
  replay<V>(
    of: Holding<'events', Readable<V>>,
    listener: (change: ReplayChange<V>) => void,
  ): () => void;
  rows<V>(of: Holding<'rows', Readable<V>>): Rows<NonNullable<V>>;
  unread(of: Holding<'events', Readable<unknown>>): Unread;
  readonly presence: Presence;
  /** Sends JSON to everybody else who listens now. It is never stored, and may be dropped. */
  signal(name: string, data?: unknown): void;
  onSignal(name: string, listener: (data: unknown, from: PublicUser) => void): () => void;
  /** The optimistic change is already rolled back when the listener is called. It also gets the earlier refused writes. */
  onRefused(listener: (write: RefusedWrite) => void): () => void;
  /** This browser's writes to the room that wait for the server, oldest first. */
  pendingWrites(): Promise<PendingWrite[]>;
  /** Ends the room's listeners, loops and presence in this tab. Pending writes are still sent. A new listener joins again. */
  leave(): void;
}

/** The state of the connection to a room server. */
export interface ConnectionStatus {
  /** 'connecting' only until the first attempt has succeeded or failed. */
  readonly connection: 'connecting' | 'online' | 'offline' | 'closed';
  /** What carries the connection while it is online. 'http' is the fallback for networks that block WebSockets. */
  readonly transport: 'websocket' | 'http' | undefined;
  /** Whom the server has welcomed last. */
  readonly user: PublicUser | undefined;
  /** Why the last connection was lost, or could not be opened. */
  readonly lastError: string | undefined;
  /** Set while the server rejects the login, or `credentials` throws `AuthenticationFailed`. The client tries again at least every half minute. */
  readonly unauthenticated: string | undefined;
  /** Why the client has stopped connecting. Remove the cause, and call `resume`. */
  readonly stalled: string | undefined;
  /** Set while the outbox or the copies cannot be stored. */
  readonly storageProblem: string | undefined;
}

/** The state of the connection and of the outbox. */
export interface RoomsSnapshot extends ConnectionStatus {
  /** How many writes wait for the server. */
  readonly pending: number;
  readonly pendingBytes: number;
  /** When the oldest of them was made. */
  readonly oldestTimestampMs: number | undefined;
  /** How many refused writes were neither discarded nor resent. */
  readonly refused: number;
  /**
   * Set when the page has got a record of a newer version, which it does not show, and while it needs an index or a table
   * that a deploy has removed. Offer a reload: unsent writes stay.
   */
  readonly outdated?: string | undefined;
}

/** A client of a room server. `connect` returns one for an address with a path. */
export interface RoomClient extends LiveStore<RoomsSnapshot>, AsyncDisposable {
  /** Whom the server has welcomed. */
  readonly user: PublicUser;
  /**
   * Returns the same object for the same name. The room is joined while any of its stores, loops or listeners is in use.
   *
   * @throws RangeError when the name is invalid
   */
  room(name: string): Room;
  /** As `onRefused` of a room, for all rooms. If nobody listens, a refusal goes to `onError`. */
  onRefused(listener: (write: RefusedWrite) => void): () => void;
  /** Resolves when the server has accepted or refused all writes that were made so far, also those that a restore is found to have lost. */
  flush(options?: WaitOptions): Promise<void>;
  /** Connects at once, for example after the user has signed in again. */
  resume(): void;
  /** Waits up to `closeTimeoutMs` for the pending writes and uploads, and closes. Those that are left are reported to `onError`. */
  close(): Promise<void>;
}

/** The address of a room server: a path on the page's own origin, or a WebSocket address with a path. */
export type RoomsAddress = `/${string}` | `${'ws' | 'wss'}://${string}/${string}`;

/** The options of `connect` for a room server. */
export type RoomClientOptions = (
  | { readonly brokers: RoomsAddress; readonly rooms?: undefined }
  | {
      /** In place of `brokers`, for an address that TypeScript knows only as a string. */
      readonly rooms: string;
      readonly brokers?: undefined;
    }
) & {
  /** Returns a token for the app's `authenticate`. It is called for each connection, and before a token expires. */
  readonly credentials?: () => Promise<string>;
  /** Gets the errors that no call can reject with. By default they are written to the console. */
  readonly onError?: (error: unknown) => void;
  /**
   * 'auto' uses plain HTTP where WebSockets are blocked. 'websocket' forbids that, and 'http' forces it. The default is
   * 'auto' in a page, and 'websocket' in Node.
   */
  readonly transport?: 'auto' | 'websocket' | 'http';
  /** Logs frames and decisions: the result of `debugLog()` of `odradek/debug`. */
  readonly debug?: DebugLog | undefined;
  /** Gives up connecting, and later closes the client. */
  readonly signal?: AbortSignalLike;
  /** How long `close` waits for pending writes, in milliseconds. 30,000 by default. */
  readonly closeTimeoutMs?: number;
};
