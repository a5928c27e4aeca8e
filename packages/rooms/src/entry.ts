/** The module `odradek/rooms`, for Node and for pages. */
export { topic } from '@odradek/client/topic';
export { childOf, defineApp, refuse } from './app/index.ts';
export type {
  ActorEvent,
  ActorKind,
  AnyTopic,
  App,
  AppOptions,
  AppRequest,
  Attaching,
  ChildRow,
  Edit,
  ChangeHandler,
  HandledChange,
  HandledErasure,
  HandledWrite,
  Handler,
  HandlerContext,
  LimitOptions,
  Limits,
  Login,
  NewStream,
  OptionalFieldOf,
  Params,
  Rates,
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
} from './app/index.ts';
export type * from './client/api.ts';
export { RoomError } from './client/errors.ts';
export { keepOffline } from './client/front/keep-offline.ts';
export type * from './client/front/queries/api.ts';
export { count, query } from './client/front/queries/query.ts';
export { totals } from './client/front/queries/totals.ts';
export { sharedIdOf } from './client/shared-id.ts';
export { svelteStore } from './client/svelte-store.ts';
export { pendingWrites } from './client/front/pending-writes.ts';
export type {
  Caller,
  Mutation,
  MutationContext,
  MutationFunction,
  MutationOptions,
  RowTransaction,
  TableTransaction,
  TransactionOf,
} from './mutations/api.ts';
export { FileError, type FileProblem } from './server/files/contents/errors.ts';
export { isFileRef, type FileRef } from './files/reference.ts';
export { mutation } from './mutations/mutation.ts';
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
} from './queries/api.ts';
export { words } from './queries/search/words.ts';
export type * from './queries/relations/api.ts';
export { childCount, children, parent } from './queries/relations/helpers.ts';
export { hasChild, hasParent } from './queries/relations/sieve-helpers.ts';
export { table } from './queries/table.ts';
export type { Group, Groups, TotalsOptions } from './queries/totals/api.ts';
export type { Preloaded } from './preload/format.ts';
export { preloadedQuery } from './preload/query.ts';
export { preloadedRows, preloadedTimeline } from './preload/stores.ts';
export { keyOfRoom, partitionOfRoom, roomOfKey } from './records/kafka-programs.ts';
export { AUTHOR_HEADER, MARK_HEADER } from './records/keys.ts';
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
  RoomReadOptions,
  AttachFileOptions,
  FileSource,
  FileStream,
  ReadFileOptions,
  UnfitRecord,
  ServerRoom,
  ServerWriteOptions,
  UpdateOptions,
} from './server/api.ts';
export { UnclearOwnership } from './app/unclear-ownership.ts';
export type { PublicUser } from './wire/messages.ts';
