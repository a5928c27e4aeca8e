/**
 * What `odradek/app` exports in every runtime. The functions are those of `odradek/rooms`, with types that refuse what
 * would throw. The types of `odradek/rooms` cannot, because programs of today would no longer compile.
 */
import type { Format, ReceivedAs, SentAs, Topic, Versions } from '@odradek/client';
import { topic as anyTopic } from '@odradek/client/topic';
import type { Indexes, IndexesWithPaths, UntypedRow } from '../queries/api.ts';
import { defineApp as anyApp } from './define-app.ts';
import type { AnyTopic, App, AppOptions, FirstPass, UninferredUser, User } from './rules.ts';

export type { FieldChanges, Migration, Versions } from '@odradek/client';
export type * from '../client/api.ts';
export { RoomError } from '../client/errors.ts';
export type {
  Caller,
  Mutation,
  MutationContext,
  MutationFunction,
  MutationOptions,
  RowTransaction,
  TableTransaction,
  TransactionOf,
} from '../mutations/api.ts';
export { keepOffline } from '../client/front/keep-offline.ts';
export type * from '../client/front/queries/api.ts';
export { count, query } from '../client/front/queries/query.ts';
export { totals } from '../client/front/queries/totals.ts';
export { sharedIdOf } from '../client/shared-id.ts';
export { svelteStore } from '../client/svelte-store.ts';
export { isFileRef, type FileRef } from '../files/reference.ts';
export { mutation } from '../mutations/mutation.ts';
export type {
  Condition,
  FieldOf,
  Filter,
  Indexes,
  IndexValue,
  ListCondition,
  PathOf,
  Queryable,
  QueryOptions,
  RelationFilter,
  RowFilter,
  Table,
  TableOptions,
  Where,
  Words,
} from '../queries/api.ts';
export { words } from '../queries/search/words.ts';
export type * from '../queries/relations/api.ts';
export { childCount, children, parent } from '../queries/relations/helpers.ts';
export { hasChild, hasParent } from '../queries/relations/sieve-helpers.ts';
export { table } from '../queries/table.ts';
export type { Group, Groups, TotalsOptions } from '../queries/totals/api.ts';
export type { Preloaded } from '../preload/format.ts';
export { pendingWrites } from '../client/front/pending-writes.ts';
export { preloadedQuery } from '../preload/query.ts';
export { preloadedRows, preloadedTimeline } from '../preload/stores.ts';
export type {
  AuthoredRow,
  AuthorErasure,
  EraseOptions,
  FailedWrite,
  HandlerFailures,
  ListedRoom,
  MutateOptions,
  OnlineMember,
  PreloadOptions,
  RecheckOptions,
  RowErasure,
  ServerMessage,
  ServerQueryOptions,
  ServerRecord,
  ServerRoom,
  ServerWriteOptions,
  UpdateOptions,
} from '../server/api.ts';
export { childOf, type ChildRow } from './child-of.ts';
export { UnclearOwnership } from '../app/unclear-ownership.ts';
export type { PublicUser } from '../wire/messages.ts';
export type { LimitOptions, Limits, Rates } from './limits.ts';
export { refuse } from './rules.ts';
export type {
  ChangeHandler,
  HandledChange,
  HandledErasure,
  HandledWrite,
  Handler,
  HandlerContext,
} from './handler-api.ts';
export type {
  ActorEvent,
  ActorKind,
  AnyTopic,
  App,
  AppOptions,
  AppRequest,
  Attaching,
  Edit,
  Login,
  NewStream,
  OptionalFieldOf,
  Params,
  Refusal,
  Removal,
  RoomRules,
  Rule,
  Sending,
  SignalOf,
  StreamOf,
  StreamRules,
  Topics,
  User,
  Verdict,
  ViewedRow,
  ViewRule,
  Visibility,
  Write,
} from './rules.ts';

/** A topic whose records follow each other, such as messages. */
export interface EventsTopic<In, Out = In> extends Topic<string, In, string, Out> {
  /** Exists only in the type. */
  readonly holds?: 'events';
}

/** A topic that keeps the latest value of each key. Null deletes a row. */
export interface RowsTopic<In, Out = In, I extends Indexes = Indexes> extends Topic<
  string,
  In | null,
  string,
  Out | null
> {
  readonly indexes?: I;
  /** Exists only in the type. */
  readonly holds?: 'rows';
}

/** The options of a topic of events. */
export interface EventsOptions extends Versions {
  /** How long the events are kept. By default the broker decides, and most brokers keep them for a week. */
  readonly keep?: 'forever' | { readonly ms: number };
  /** The number of partitions. It cannot be changed later. */
  readonly partitions?: number;
  /** The fields that refer to files, such as `photo`, `images[]` or `cover.image`. */
  readonly files?: readonly string[];
}

/** The options of a topic of rows. */
export interface RowsOptions extends Omit<EventsOptions, 'keep'> {
  readonly keep: 'latest';
  /** With 'fields', a collection sends only the fields that were changed, so two people can change one row. */
  readonly merge?: 'fields';
}

/**
 * Describes a topic of rows. `value` is a schema of zod, valibot or arktype, or another format.
 *
 * @throws RangeError when `keep`, `partitions` or `version` is invalid
 */
export function topic<
  const V extends Format,
  const I extends Indexes<SentAs<V> | ReceivedAs<V>> = {},
>(
  name: string,
  options: RowsOptions & { readonly value: V; readonly indexes?: I },
): RowsTopic<SentAs<V>, ReceivedAs<V>, I>;
/** Describes a topic of events. */
export function topic<const V extends Format>(
  name: string,
  options: EventsOptions & { readonly value: V },
): EventsTopic<SentAs<V>, ReceivedAs<V>>;
/** Describes a topic of rows in JSON that have no type, with an index over a path or over words. */
export function topic<Name extends string, Field extends string>(
  name: string,
  options: RowsOptions & { readonly indexes: IndexesWithPaths<Name, Field> },
): RowsTopic<unknown>;
/** Describes a topic of rows in JSON that have no type, with indexes over plain fields. */
export function topic<Name extends string, Field extends string, V = UntypedRow<Field>>(
  name: string,
  options: RowsOptions & { readonly indexes: Readonly<Record<Name, readonly Field[]>> },
): RowsTopic<V>;
/** Describes a topic of rows in JSON by their type. Nothing checks the values at run time. */
export function topic<V = unknown>(
  name: string,
  options: RowsOptions & { readonly indexes?: Indexes<V> },
): RowsTopic<V>;
/** Describes a topic of events in JSON by their type. Nothing checks the values at run time. */
export function topic<V = unknown>(name: string, options?: EventsOptions): EventsTopic<V>;
export function topic(name: string, options?: object): AnyTopic {
  return anyTopic(name, options);
}

/**
 * Describes an app with rooms: its topics, who a user is, and what users may read and write. `topics` is an object, and
 * the rules in `write` have the names of its properties.
 *
 * @throws RangeError when an option is unknown or invalid
 *
 * @example
 * ```js
 * import { defineApp, refuse, topic } from 'odradek/app';
 *
 * export const app = defineApp({
 *   topics: { messages: topic('messages', { keep: 'forever', value: 'string' }) },
 *   authenticate: () => ({ id: 'ann', teams: ['7'] }), // from the request's cookie
 *   rooms: {
 *     'team/:id': {
 *       read: (user, { id }) => user.teams.includes(id),
 *       write: { messages: (user, { value }) => value.length <= 4000 || refuse('too long') },
 *     },
 *   },
 * });
 * ```
 */
export function defineApp<
  U extends User = UninferredUser,
  Patterns extends string = string,
  const T extends Readonly<Record<string, AnyTopic>> = Record<never, never>,
>(options: AppOptions<U, T, Patterns> | FirstPass<U>): App {
  return anyApp<U, T, Patterns>(options);
}
