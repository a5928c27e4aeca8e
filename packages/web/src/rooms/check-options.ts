import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { OpenRoomsOptions } from './page-api.ts';

export const OPEN_ROOMS_OPTIONS: OptionTable<OpenRoomsOptions> = {
  name: 'string',
  url: 'url',
  user: 'any',
  credentials: 'function',
  userOfToken: 'function',
  transport: 'string',
  onError: 'function',
  persist: 'truthy',
  storage: 'any',
  debug: 'any',
  headers: 'record',
  '*': 'refused',
};

/** Throws RangeError. */
export function checkRoomsOptions(options: OpenRoomsOptions): void {
  checkOptions('openRooms', options, OPEN_ROOMS_OPTIONS);
  // The entry for Node has taken them out.
  if (options.headers !== undefined) throw new RangeError('`headers` can be sent only in Node');
  if (typeof options.name !== 'string') throw new RangeError('`name` must be a string');
  if (options.storage && !options.storage.isDeviceStorage)
    throw new RangeError('`storage` must be a result of defineStorage()');
}
