/** The types of an app's handlers: server code that gets each accepted write of a topic. */
import type { ServerRoom } from '../server/server-code/room-api.ts';

/** An accepted write, as a handler gets it. */
export type HandledWrite<Value> = {
  /** The same in each attempt, on any server. Pass it on as an idempotency key. */
  readonly id: string;
  readonly room: string;
  readonly key: string | null;
  /** Who has written, edited or removed it. */
  readonly author: string | null;
  /** The `id` with which the event was written, also in its edits and its removal. A row is known by its `key` instead. */
  readonly eventId: string;
  /** The author of the event or the row. It differs from `author` if somebody else edits or removes an event. */
  readonly owner: string | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  /** The offset of the record. That of an edit or a removal is its event's. A restore can change it: prefer `eventId`. */
  readonly offset: number;
  readonly timestampMs: number;
} & (
  | { readonly type: 'written' | 'edited'; readonly value: NonNullable<Value> }
  /** An event was removed, or a row was deleted. */
  | { readonly type: 'removed'; readonly value: null }
);

/** A write of a row, as a handler with `previous: true` gets it. */
export type HandledChange<Value> = HandledWrite<Value> &
  (
    | {
        /** The value of the row that this handler was last given. Null if it has none, or was last given the removal. */
        readonly previous: NonNullable<Value> | null;
        readonly isPreviousLost: false;
      }
    /** The handler may have had a value, which cannot be given any more. For example, it was erased. */
    | { readonly previous: undefined; readonly isPreviousLost: true }
  );

/** The deletion of a room, or the erasure of an author in a room, as a handler gets it. */
export type HandledErasure = {
  /** The same in each attempt, on any server. */
  readonly id: string;
  readonly room: string;
  readonly timestampMs: number;
} &
  /** All earlier writes of the room are gone. */
  (
    | { readonly type: 'room'; readonly author: null }
    /** Those whose `owner` is this author are gone. */
    | { readonly type: 'author'; readonly author: string }
  );

/** What a handler gets besides the write. */
export interface HandlerContext {
  /** From 1. It begins again when another server takes over. */
  readonly attempt: number;
  /** As `broker.room`. */
  room(name: string): ServerRoom;
}

/** Server code that gets each accepted write of a topic: at least once, in order for each room, on one of the servers. */
export interface Handler<Name, Value> {
  /** As in the rules. */
  readonly topic: Name;
  /** If it throws, it is called again after a pause, with the present value, and the room's later writes wait. */
  readonly handle: (write: HandledWrite<Value>, context: HandlerContext) => unknown;
  /** For a handler that keeps a copy, such as a search index. It is called in order with the room's writes, and retried as they are. */
  readonly onErased?: ((erasure: HandledErasure, context: HandlerContext) => unknown) | undefined;
  /** For `true`, see `ChangeHandler`. */
  readonly previous?: false | undefined;
  /** The handler's name before it was renamed. It takes over the backlog and the failures of that name. */
  readonly formerly?: string | undefined;
  /**
   * Where a new handler begins.
   *
   * @defaultValue 'latest'
   */
  readonly from?: 'latest' | 'earliest';
  /**
   * After so many failed calls, the write is set aside among the handler's failures. For a day, outages do not count.
   *
   * @defaultValue 10
   */
  readonly attempts?: number;
  /**
   * How many rooms a server handles at once.
   *
   * @defaultValue 16
   */
  readonly concurrency?: number;
  /**
   * A call that takes longer counts as failed.
   *
   * @defaultValue 30000
   */
  readonly timeoutMs?: number;
}

/** A handler of rows that also gets the value that it was last given for each row. The servers keep a copy of the rows for it. */
export interface ChangeHandler<Name, Value> extends Omit<
  Handler<Name, Value>,
  'handle' | 'previous' | 'from'
> {
  readonly previous: true;
  /** After a failed call, it is called once for each value that it may have acted on, each time with the present value. */
  readonly handle: (write: HandledChange<Value>, context: HandlerContext) => unknown;
  /** It begins with the rows that exist. */
  readonly from?: 'earliest';
}
