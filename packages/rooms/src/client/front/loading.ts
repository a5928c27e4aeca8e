import { isSameValue } from '@odradek/client/same-value';
import type { Loading } from '../api.ts';
import { RoomError } from '../errors.ts';
import type { CopyUpdate } from '../link.ts';
import type { RoomContext } from './lazy-store.ts';

export const NOT_READY: Loading = { isReady: false, error: undefined };

/** Returns `before` if nothing changes. A store that `lags` still shows other records than the session has. */
export function loadingAfter(
  before: Loading,
  update: CopyUpdate,
  room: RoomContext,
  lags?: boolean,
): Loading {
  const { failure, progress } = update;
  const known = before.error as RoomError | undefined;
  const isSame = known?.errorName === failure?.errorName && known?.reason === failure?.reason;
  const error = isSame ? known : failure && new RoomError(failure, room.name);
  const isEarlier = !('completeAtMs' in update);
  let { completeAtMs } = lags || isEarlier ? before : update;
  // A session of an earlier version is ready while online only if it has caught up.
  if (isEarlier && update.isReady && !error && room.status().connection === 'online')
    completeAtMs ??= room.clock.wallTimeMs();
  const loading = { isReady: before.isReady || update.isReady, error, completeAtMs, progress };
  return isSameValue(loading, before) ? before : loading;
}
