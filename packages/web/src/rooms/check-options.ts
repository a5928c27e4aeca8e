import type { OpenRoomsOptions } from './page-api.ts';

const OPTIONS =
  'name, url, user, credentials, userOfToken, transport, onError, persist, storage, debug';

/** Throws RangeError. */
export function checkOptions(options: OpenRoomsOptions): void {
  const unknown = Object.keys(options).find((name) => !OPTIONS.split(', ').includes(name));
  if (unknown !== undefined) throw new RangeError(`\`${unknown}\` is unknown: use ${OPTIONS}`);
  if (typeof options.name !== 'string') throw new RangeError('`name` must be a string');
  if (options.storage && !options.storage.isDeviceStorage)
    throw new RangeError('`storage` must be a result of defineStorage()');
}
