/** The types of mutations: functions of the app that read and write rows, in the page and on the server. */
import type { Topic, Versions } from '@odradek/client';
import type { MaybePromise } from '@odradek/client/maybe-promise';
import type { Clock } from '@odradek/ports';
import type { RefusalName } from '../wire/messages.ts';
import type { Filter, Indexes, Queryable, QueryOptions, Table } from '../queries/api.ts';
import type { RelatedRow, Relations } from '../queries/relations/api.ts';
import type { CallRecords } from './call-records.ts';

// oxlint-disable-next-line typescript/no-explicit-any -- a list of mutations does not tell their types
type Unchecked = any;

/** As `NoInfer`, but a union stays a union. */
export type Fixed<T> = [T][T extends unknown ? 0 : never];

/** Who has called a mutation. On the server it is what `authenticate` has returned, in a page only `id` and `name`. */
export interface Caller {
  readonly id: string;
  readonly name?: string | undefined;
}

/** Where and for whom a mutation runs. */
export interface MutationContext<U = Caller> {
  readonly user: U;
  readonly room: string;
  /** The parameters of the room's pattern. A page knows them once it has been connected. */
  readonly params: Readonly<Record<string, string>>;
}

/** The rows of a topic or a table in one room, with the mutation's own changes. */
export interface TableTransaction<In, Out = In, I extends Indexes = Indexes> {
  get(key: string): Promise<Out | undefined>;
  /** All rows, in the order of their keys. At most 10,000. */
  list(): Promise<Map<string, Out>>;
  /** The rows that a page's `query` would get, by key and in its order. With relations each has `key`, `value` and `related`. */
  query<W extends Relations<Out>>(
    options: (QueryOptions<In, I> | QueryOptions<Out, I>) & { readonly with: W },
  ): Promise<Map<string, RelatedRow<Out, W>>>;
  query(options?: QueryOptions<In, I> | QueryOptions<Out, I>): Promise<Map<string, Out>>;
  count(filter?: Filter<In, I> | Filter<Out, I>): Promise<number>;
  set(key: string, value: In): Promise<void>;
  /** Changes some fields of a row that exists. Undefined removes a field. */
  update(key: string, fields: Partial<In>): Promise<void>;
  delete(key: string): Promise<void>;
}

/**
 * What a mutation works with. Calls take effect in their order. If one fails, the mutation fails. So it does if it returns
 * while a read is under way, or while its code waits for a write.
 */
export interface RowTransaction<In, Out = In, U = Caller, I extends Indexes = Indexes>
  extends MutationContext<U>, TableTransaction<In, Out, I> {
  /** False in a prediction. */
  readonly isServer: boolean;
  /** By the server's clock. A prediction has the time of the call. */
  readonly timestampMs: number;
  /** Another table of the same topic, or the topic's own rows. */
  table<V, Read, J extends Indexes>(of: Queryable<V, Read, J>): TableTransaction<V, Read, J>;
  /** Adds an event to a table of the same topic that has `events: true`. */
  append<V>(to: Table<V, unknown>, value: NoInfer<V>): Promise<void>;
}

/** `tx` on the server, where the user is what `authenticate` has returned. */
interface ServerTransaction<In, Out, U, I extends Indexes> extends RowTransaction<In, Out, U, I> {
  readonly isServer: true;
}

/** `tx` in a page, which knows only the user's `id` and `name`. */
interface PageTransaction<In, Out, I extends Indexes> extends RowTransaction<In, Out, Caller, I> {
  readonly isServer: false;
}

/** `tx` in a function that runs in both places. A test of `isServer` tells them apart. */
type SharedTransaction<In, Out, U, I extends Indexes> = [keyof U, Caller] extends [keyof Caller, U]
  ? RowTransaction<In, Out, Caller, I>
  : ServerTransaction<In, Out, U, I> | PageTransaction<In, Out, I>;

/**
 * The `tx` of a mutation on the topic or table `T`. With `T` alone, it fits every such mutation, whatever its user is.
 *
 * `U` declares what `authenticate` returns. A page knows only `id` and `name`, so `tx.user` has the type `U` where
 * `tx.isServer` is true. `defineApp` accepts the mutation only if the app's users have this type.
 *
 * @example
 * ```ts
 * import { mutation, refuse, topic, type TransactionOf } from 'odradek/app';
 * import { z } from 'zod';
 *
 * type Account = { id: string; role: string };
 * const orders = topic('orders', { keep: 'latest', value: z.object({ done: z.boolean() }) });
 *
 * const finish = (tx: TransactionOf<typeof orders>, id: string) => tx.update(id, { done: true });
 *
 * export const approve = mutation('approve', {
 *   topic: orders,
 *   args: z.string(),
 *   run(tx: TransactionOf<typeof orders, Account>, id) {
 *     if (tx.isServer && tx.user.role !== 'office') return refuse('only the office may approve');
 *     return finish(tx, id);
 *   },
 * });
 * ```
 */
export type TransactionOf<T extends Queryable<Unchecked>, U extends Caller = Caller> =
  T extends Queryable<infer In, infer Out, infer I> ? SharedTransaction<In, Out, U, I> : never;

/** What the function of a mutation returns. */
type Returned<Result> =
  | Result
  | { readonly refused: string }
  | PromiseLike<Result | { readonly refused: string }>;

/** It may run several times for one call, so it should change nothing but rows. It may return `refuse(reason)`. */
export type MutationFunction<In, Out, Args, Result, U = Caller, I extends Indexes = Indexes> = (
  tx: RowTransaction<In, Out, U, I>,
  args: Args,
) => Returned<Result>;

/** The options of `mutation`. `version` and `migrate` are those of the arguments. */
export interface MutationOptions<
  In,
  Out,
  Schema,
  Args,
  Result,
  I extends Indexes = Indexes,
  U = Caller,
> extends Versions {
  /** A topic of rows in JSON, or a table. */
  readonly topic: Topic<string, In | null, string, Out | null> & { readonly indexes?: I };
  /** A schema of zod, valibot or arktype, or 'json' for any JSON. Without it, the mutation has no arguments. */
  readonly args?: Schema;
  /** A `MutationFunction`. To declare the user's type, give `tx` the type `TransactionOf`. */
  readonly run: (
    tx: SharedTransaction<Fixed<In>, Fixed<Out>, U, Fixed<I>>,
    args: Args,
  ) => Returned<Result>;
}

/** A result of `mutation()`. A caller passes `Sent`, and the function gets `Args`. `U` is the declared type of the user. */
export interface Mutation<
  Sent = Unchecked,
  Result = Unchecked,
  Args = Unchecked,
  In = Unchecked,
  Out = Unchecked,
  U = Unchecked,
> {
  readonly name: string;
  readonly topic: Topic<string, Unchecked, string, Unchecked>;
  /** What `tx` itself works on: the topic, or one of its tables. */
  readonly table?: Topic<string, Unchecked, string, Unchecked>;
  /** Encodes, lifts and checks the arguments as a topic does its values. */
  readonly args: Topic<string, Sent, string, Args>;
  readonly run: MutationFunction<In, Out, Args, Result, Unchecked>;
  /** If it is set, the server calls it in place of `run`. */
  readonly runOutside?: OutsideFunction<Args> | undefined;
  /** @internal Those of the database in which `runOutside` runs. */
  readonly callRecords?: CallRecords | undefined;
  /** Exists only in the type. */
  readonly accepts?: (user: U) => void;
  /** A call, as the outbox stores it. */
  encode(args: Sent): Promise<{ key: null; body: Uint8Array; removed: undefined }>;
  /** @internal As `encode`, but it needs a promise only for an asynchronous schema. A busy page may end before a promise resolves. */
  encodeNow?(args: Sent): MaybePromise<{ key: null; body: Uint8Array; removed: undefined }>;
  /** The same mutation with another function for the server. List the result in the app's rules. */
  onServer<ServerUser extends Caller = unknown extends U ? Caller : U & Caller>(
    run: MutationFunction<In, Out, Args, Result, ServerUser>,
  ): Mutation<Sent, Result, Args, In, Out, U>;
}

/** One call of a mutation whose rows come from a database. */
export interface OutsideCall<Args> extends MutationContext {
  readonly topic: string;
  /** With the user, the room and the topic, these two identify the call. */
  readonly writer: string;
  readonly sequence: number;
  readonly args: Args;
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** If it is set, a call that has no verdict yet is refused without running. */
  readonly givenUpFor: Error | undefined;
  /** The id by which a database knows this server's log. */
  logId(source: string): Promise<string>;
}

/**
 * Takes effect once for each call, and always gives the same verdict. A bridge then brings the rows and the result.
 * `relayed` is set if the bridge has done so before, with `hasPublished` if the call has sent more than rows of tables. A rejection means that the call waits.
 */
export type OutsideFunction<Args> = (
  call: OutsideCall<Args>,
) => Promise<
  | { readonly errorName: RefusalName; readonly reason: string; readonly cause?: unknown }
  | { readonly relayed?: { readonly result: string | undefined; readonly hasPublished?: boolean } }
>;
