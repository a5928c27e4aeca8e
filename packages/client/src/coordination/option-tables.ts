/** The options of the methods of `Coordination`, for `checkOptions`. */
import type { OptionTable } from '@odradek/ports/options';
import type {
  CoordinationOptions,
  CreateOptions,
  VersionOptions,
  WatchOptions,
  WaitingOptions,
} from './coordination-options.ts';
import type { ElectionOptions } from './recipes/leader-election.ts';
import type { LockOptions } from './recipes/lock.ts';
import type { JoinOptions } from './recipes/membership.ts';
import type { TreeOp } from './tree-types.ts';
import type { ReadOptions } from './tree-wire.ts';

export const SESSION_OPTIONS: OptionTable<CoordinationOptions> = { sessionTimeoutMs: 'number' };

export const READ_OPTIONS: OptionTable<ReadOptions> = { fresh: 'truthy', signal: 'object' };

export const CREATE_OPTIONS: OptionTable<CreateOptions> = {
  value: ['string', 'object'],
  ephemeral: 'truthy',
  sequential: 'truthy',
  signal: 'object',
};

export const VERSION_OPTIONS: OptionTable<VersionOptions> = {
  expectedVersion: 'number',
  signal: 'object',
};

export const WATCH_OPTIONS: OptionTable<WatchOptions> = { scope: 'string', signal: 'object' };

export const LOCK_OPTIONS: OptionTable<LockOptions> = {
  value: ['string', 'object'],
  signal: 'object',
};

export const ELECTION_OPTIONS: OptionTable<ElectionOptions> = { name: 'string', signal: 'object' };

export const JOIN_OPTIONS: OptionTable<JoinOptions & WaitingOptions> = {
  name: ['string', 'number'],
  value: ['string', 'object'],
  signal: 'object',
};

export const OPERATION_OPTIONS: OptionTable<TreeOp> = {
  op: 'string',
  path: 'string',
  value: ['string', 'object'],
  ephemeral: 'truthy',
  sequential: 'truthy',
  expectedVersion: 'number',
};
