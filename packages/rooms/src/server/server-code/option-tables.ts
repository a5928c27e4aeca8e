/** The options of the calls of an app's server code, for `checkOptions`. The calls check values of the kind `any`. */
import { RECEIVED } from '@odradek/client/received-keys';
import type { OptionTable } from '@odradek/ports/options';
import type { QueryOptions } from '../../queries/api.ts';
import { QUERY_OPTIONS } from '../../queries/option-tables.ts';
import type {
  AttachFileOptions,
  MutateOptions,
  PreloadOptions,
  ReadFileOptions,
  RecheckOptions,
  RoomReadOptions,
  RoomServer,
  ServerMessage,
  ServerQueryOptions,
  UpdateOptions,
} from '../api.ts';

export const MESSAGE_OPTIONS: OptionTable<ServerMessage<unknown>> = {
  key: 'any',
  value: 'any',
  headers: ['record', 'array'],
  author: 'any',
  idempotencyKey: 'any',
  '*': RECEIVED,
};

export const UPDATE_OPTIONS: OptionTable<UpdateOptions> = { author: 'any', idempotencyKey: 'any' };

export const MUTATE_OPTIONS: OptionTable<MutateOptions> = { user: 'any', idempotencyKey: 'any' };

export const READ_OPTIONS: OptionTable<RoomReadOptions> = {
  last: 'any',
  before: 'any',
  onUnfit: 'function',
  user: 'any',
};

export const USER_OPTIONS: OptionTable<ServerQueryOptions> = { user: 'any' };

export const PRELOAD_OPTIONS: OptionTable<PreloadOptions & { query: object }> = {
  user: 'any',
  last: 'any',
  query: 'record',
};

export const ATTACH_FILE_OPTIONS: OptionTable<AttachFileOptions> = {
  name: 'any',
  type: 'any',
  owner: 'any',
};

export const READ_FILE_OPTIONS: OptionTable<ReadFileOptions> = {
  range: 'record',
  user: 'any',
  waitMs: 'any',
};

export const LIST_OPTIONS: OptionTable<NonNullable<Parameters<RoomServer['listRooms']>[1]>> = {
  after: 'string',
  count: 'any',
};

export const RECHECK_OPTIONS: OptionTable<RecheckOptions> = {
  user: 'any',
  room: 'any',
  '*': 'refused',
};

export const serverQueryOptions = (): OptionTable<QueryOptions & ServerQueryOptions> => ({
  ...QUERY_OPTIONS,
  user: 'any',
});
