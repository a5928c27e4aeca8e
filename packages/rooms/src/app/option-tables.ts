/**
 * The options of `defineApp`, for `checkOptions`. An ignored rule could open a room, so each unknown option is refused.
 * `defineApp` checks the values of the kind `any` itself, with messages that give an example.
 */
import type { OptionTable } from '@odradek/ports/options';
import type { Handler } from './handler-api.ts';
import type { AppOptions, Params, RoomRules, StreamRules, Topics, User } from './rules.ts';

export const APP_OPTIONS: OptionTable<AppOptions<User, Topics, string>> = {
  name: 'any',
  topics: ['object', 'list'],
  actors: 'any',
  authenticate: 'any',
  rooms: 'record',
  handlers: 'record',
  retiredHandlers: 'any',
  retiredFiles: 'any',
  backendKeys: 'any',
  origins: 'any',
  environment: 'any',
  limits: 'any',
  '*': 'refused',
};

export const ROOM_RULES: OptionTable<RoomRules<User, Params<string>, Topics>> = {
  read: 'any',
  view: 'any',
  write: 'record',
  edit: 'any',
  remove: 'any',
  attach: 'any',
  mutations: 'any',
  send: 'any',
  presence: 'any',
  signals: 'any',
  streams: 'any',
  '*': 'refused',
};

export const STREAM_OPTIONS: OptionTable<StreamRules<User, Params<string>>> = {
  create: 'any',
  close: 'any',
  delete: 'any',
  fork: 'any',
  cache: 'any',
  '*': 'refused',
};

export const HANDLER_OPTIONS: OptionTable<Handler<string, unknown>> = {
  topic: 'any',
  handle: 'any',
  onErased: 'any',
  previous: 'any',
  formerly: 'any',
  from: 'any',
  attempts: 'any',
  concurrency: 'any',
  timeoutMs: 'any',
  '*': 'refused',
};
