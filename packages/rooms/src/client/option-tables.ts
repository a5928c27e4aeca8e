/** The options of a client of rooms and of its methods, for `checkOptions`. */
import type { OutgoingMessage } from '@odradek/client';
import { RECEIVED } from '@odradek/client/received-keys';
import type { OptionTable, AnyTable } from '@odradek/ports/options';
import type { FollowOptions, RoomClientOptions } from './api.ts';

const CLIENT_OPTIONS: OptionTable<RoomClientOptions> = {
  brokers: 'url',
  rooms: 'url',
  credentials: 'function',
  onError: 'function',
  transport: 'string',
  debug: 'any',
  signal: 'object',
  closeTimeoutMs: 'numeric',
};

/** The address is in `brokers` or in `rooms`. Beside `brokers`, a key `room` is no near miss of `rooms`. */
export function roomClientOptions({ rooms }: RoomClientOptions): AnyTable {
  const { rooms: _, ...withBrokers } = CLIENT_OPTIONS;
  return rooms === undefined ? withBrokers : CLIENT_OPTIONS;
}

export const MESSAGE_OPTIONS: OptionTable<
  Pick<OutgoingMessage<string, unknown>, 'key' | 'value' | 'headers'>
> = { key: 'any', value: 'any', headers: ['record', 'array'], '*': RECEIVED };

export const FOLLOW_OPTIONS: OptionTable<FollowOptions> = {
  from: 'any',
  onReset: 'function',
  signal: 'object',
};

/** The function checks the range itself. */
export const LAST_OPTIONS: OptionTable<{ last?: number }> = { last: 'number' };

/** Only the handles of actors pass `keep`. */
export const TIMELINE_OPTIONS: OptionTable<{ last?: number }> = {
  last: 'number',
  '*': { marker: 'keep', keys: ['keep'] },
};
