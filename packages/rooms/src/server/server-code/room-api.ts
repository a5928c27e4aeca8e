/** A room as the app's own server code uses it. */
import type { OutgoingMessage, Topic } from '@odradek/client';
import type { User } from '../../app/user.ts';
import type { FileRef } from '../../files/reference.ts';
import type { Mutation } from '../../mutations/api.ts';
import type { Preloaded } from '../../preload/format.ts';
import type { Filter, Indexes, PathOf, QueryOptions, Queryable } from '../../queries/api.ts';
import type { Groups, TotalsOptions } from '../../queries/totals/api.ts';
import type { Related, Relations, WithOption } from '../../queries/relations/api.ts';
import type { PublicUser } from '../../wire/messages.ts';
import type { AttachFileOptions, FileSource, FileStream, ReadFileOptions } from './file-api.ts';
import type { AuthorErasure } from '../erasure/api.ts';

/** What all writes of the app's server code may have. */
export interface ServerWriteOptions {
  /**
   * Of all writes with this key to a room and topic, on any server, only the first takes effect. The others get its
   * outcome. Such a write does not wait for the calls before it.
   */
  readonly idempotencyKey?: string | undefined;
}

/** The options of a server's `update`. */
export interface UpdateOptions extends ServerWriteOptions {
  /** The user in whose name it is written. */
  readonly author?: string;
}

/** The options of a server's `mutate`. */
export interface MutateOptions<U extends User = User> extends ServerWriteOptions {
  /** Whom the mutation sees, and the author of its rows. Without it, the user's `id` is empty. */
  readonly user?: U;
}

/** A message that the app's server code writes into a room. */
export interface ServerMessage<V>
  extends Pick<OutgoingMessage<string, V>, 'key' | 'value' | 'headers'>, ServerWriteOptions {
  /** The user in whose name it is written. */
  readonly author?: string;
}

/** A connection that shows its presence in a room. */
export interface OnlineMember {
  readonly id: string;
  readonly user: PublicUser;
  readonly state: unknown;
}

/** A record that the app's server code has read. */
export interface ServerRecord<V> {
  readonly offset: number;
  readonly timestampMs: number;
  readonly author: string | null;
  readonly key: string | null;
  readonly value: V;
  /** When the event was last edited. */
  readonly editedMs?: number;
}

/** What all reads of the app's server code may have. */
export interface ServerQueryOptions<U extends User = User> {
  /** Asks as this user, so that the `read` rule and the view apply. If it is named, it cannot be undefined. */
  readonly user?: U;
}

/** The options of `preload`. */
export interface PreloadOptions<U extends User = User> {
  /** As `authenticate` returns it. The `read` rule gets this object. */
  readonly user: U;
  /** How many events. 50 by default, at most 1,000. */
  readonly last?: number;
}

/** A stored record that no migration and schema of this version accepts. */
export interface UnfitRecord extends Omit<ServerRecord<unknown>, 'value'> {
  readonly bytes: Uint8Array;
  readonly problem: string;
}

/** The options of a room's `read`. */
export interface RoomReadOptions<U extends User = User> extends ServerQueryOptions<U> {
  readonly last?: number;
  readonly before?: number;
  /** Gets each record that is left out because it does not fit the topic. Without it, the server logs a warning. */
  readonly onUnfit?: (record: UnfitRecord) => void;
}

/** A room, as the app's server code uses it. No rule applies, except to a read with a `user`. */
export interface ServerRoom {
  readonly name: string;
  /**
   * Writes a record, once and in the order of the calls. A table of events makes the key. Rejects with `OutcomeUnknown`
   * after two minutes.
   */
  publish<V>(
    to: Topic<string, V, unknown, unknown> | string,
    message: ServerMessage<NoInfer<V>>,
  ): Promise<{ readonly offset: number }>;
  /**
   * One row, with all that was acknowledged before the call. Rejects with `SchemaMismatch` if it does not fit the topic.
   * With a `user`, a row that the view hides is undefined, and the call rejects as `preload` does if the rule refuses.
   */
  get<V, U extends User = User>(
    from: Topic<never, never, unknown, V> | string,
    key: string,
    options?: ServerQueryOptions<U>,
  ): Promise<ServerRecord<NonNullable<V>> | undefined>;
  /**
   * Changes some fields of a row, and keeps the rest. Undefined removes a field, and one that the schema lacks is dropped.
   * Rejects with a `RoomError`: 'RowMissing', 'SchemaMismatch', or 'ServerOutdated' if the row has a newer version.
   */
  update<V>(
    to: Topic<string, V, unknown, unknown> | string,
    key: string,
    fields: NoInfer<Partial<NonNullable<V>>>,
    options?: UpdateOptions,
  ): Promise<{ readonly offset: number }>;
  /** Runs a mutation, with the function that the app lists under its name. Rejects with a `RoomError` if that refuses. */
  mutate<Sent, Result, U extends User>(
    mutation: Mutation<Sent, Result>,
    args: NoInfer<Sent>,
    options?: MutateOptions<U>,
  ): Promise<{ readonly offset: number; readonly value: Result }>;
  /**
   * All rows, or the `last` events (50 by default, at most 1,000) in front of the offset `before`. Oldest first. With a
   * `user`, only what the view shows counts, and the call rejects as `preload` does if the rule refuses.
   */
  read<V, U extends User = User>(
    from: Topic<never, never, unknown, V> | string,
    options?: RoomReadOptions<U>,
  ): Promise<ServerRecord<V>[]>;
  /**
   * Some rows of one moment, in the order of an index. It waits while the index is being built. Rejects with a
   * `RoomError`: 'TooLarge' above 10,000 rows or 64 MiB, 'ServerOutdated' if a row of a newer version may belong to the
   * result, and with a `user` as `preload` does.
   */
  query<In, Out, I extends Indexes, U extends User, W extends Relations<Out> = never>(
    from: Queryable<In, Out, I> | string,
    options?: NoInfer<QueryOptions<In, I> | QueryOptions<Out, I>> &
      ServerQueryOptions<U> &
      WithOption<W>,
  ): Promise<
    (ServerRecord<NonNullable<Out>> & { readonly key: string } & Related<
        NoInfer<W>,
        Omit<ServerRecord<unknown>, 'key' | 'value'>
      >)[]
  >;
  /** The number of the rows in a part of an index, as `query` would find them. */
  count<In, Out, I extends Indexes, U extends User>(
    of: Queryable<In, Out, I> | string,
    options?: NoInfer<Filter<In, I> | Filter<Out, I>> & ServerQueryOptions<U>,
  ): Promise<number>;
  /** Counts and sums by group. With more than 1,000 groups it rejects with 'TooLarge'. */
  totals<
    In,
    Out,
    I extends Indexes,
    U extends User,
    const Sum extends PathOf<Exclude<Out, null>> = never,
  >(
    of: Queryable<In, Out, I> | string,
    options?: TotalsOptions<NoInfer<Out>, NoInfer<I>, Sum> & ServerQueryOptions<U>,
  ): Promise<Groups<Sum>>;
  /** Reads the answer to a query as a user, for that user's page to begin with. The page must use equal options. */
  preload<In, Out, I extends Indexes, U extends User>(
    from: Queryable<In, Out, I> | string,
    options: PreloadOptions<U> & {
      readonly query: NoInfer<
        (QueryOptions<In, I> | QueryOptions<Out, I>) & WithOption<Relations<Out>>
      >;
    },
  ): Promise<Preloaded>;
  /**
   * Reads all rows, or the last events, as a user, for that user's page to begin with. Rejects with a `RoomError`:
   * 'NotAllowed' if the `read` rule refuses, 'RuleFailed', or 'TooLarge' above 5,000 rows or 4 MiB.
   */
  preload<U extends User>(
    from: Topic<never, never, unknown, unknown> | string,
    options: PreloadOptions<U>,
  ): Promise<Preloaded>;
  /**
   * Gives an event a new value. Resolves with false if the room does not have the event. Like `remove` and `erase`, it rejects with
   * the `RoomError` 'EventUnclear' if a restore has left it open which event had the position.
   */
  edit<V>(
    of: Topic<string, V, unknown, unknown> | string,
    event: {
      readonly offset: number;
      readonly timestampMs?: number | undefined;
      readonly author?: unknown;
    },
    value: NoInfer<V>,
  ): Promise<boolean>;
  /** Takes an event out of all timelines. Resolves with false if the room does not have it. */
  remove(
    of: Topic<never, never, unknown, unknown> | string,
    event: {
      readonly offset: number;
      readonly timestampMs?: number | undefined;
      readonly author?: unknown;
    },
  ): Promise<boolean>;
  /**
   * Removes an event, unless it was removed before. `isErased` tells whether the cluster also takes it out of its files,
   * with its edits and the errors of handlers for it. Both are false if the room has no such event. `copies` and `remaining` are as in `delete`.
   * If a page had sent the event again after a restore, `first` has a name that outlasts a further one. Pass all of it to repeat the call then.
   */
  erase(
    of: Topic<never, never, unknown, unknown> | string,
    event: {
      readonly offset: number;
      readonly timestampMs?: number | undefined;
      readonly write?: string | undefined;
    },
  ): Promise<{
    readonly isFound: boolean;
    readonly isErased: boolean;
    readonly first?: {
      readonly offset: number;
      readonly timestampMs: number;
      readonly write?: string;
    };
    readonly copies?: readonly string[];
    readonly remaining?: AuthorErasure['remaining'];
  }>;
  /** Stores a file, and resolves with the reference to write into a record of this room. No limit applies. */
  attach(body: FileSource, options: AttachFileOptions): Promise<FileRef>;
  /**
   * Rejects with a `FileError` whose `problem` is 'Pending', 'Gone' or 'Missing'. A handler that lets 'Pending' pass is
   * called again when the file has arrived, and its room goes on meanwhile.
   */
  readFile<U extends User = User>(file: FileRef, options?: ReadFileOptions<U>): Promise<FileStream>;
  /** As `members()`, if the `read` rule lets the user in. Otherwise it rejects as `preload` does. */
  members<U extends User>(options: { readonly user: U }): Promise<OnlineMember[]>;
  /** Who shows their presence here, on any server. */
  members(): OnlineMember[];
  /**
   * Deletes the records of the room in all topics, and in the browsers. `isErased` tells whether the cluster also
   * removes all of them from its files. Apache Kafka keeps the events until their retention ends. It is also false if there
   * are `copies`: folders with replaced or damaged logs, which you have to delete yourself. And it is false if `remaining`
   * names something else that the call could not erase, such as changes that wait in Postgres.
   */
  delete(): Promise<{
    readonly isErased: boolean;
    readonly copies?: readonly string[];
    readonly remaining?: AuthorErasure['remaining'];
  }>;
}
