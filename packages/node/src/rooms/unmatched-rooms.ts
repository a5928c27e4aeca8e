import type { Logger } from '@odradek/ports';
import type { App } from '@odradek/rooms/app';

/** Returns `explainUnmatched` of a room server. */
export function unmatchedRoomsOf(
  { patterns }: App,
  logger: Logger,
): (room: string) => string | undefined {
  let hasWarned = false;
  return (room) => {
    // Vite sets it when its server starts, which can be after the broker.
    const { NODE_ENV } = process.env;
    const list = patterns === undefined ? '' : `: ${patterns.join(', ')}`;
    const reason = `the room ${JSON.stringify(room)} matches no pattern of the app${list}`;
    if (NODE_ENV === 'development') return reason;
    // Many servers in production have no NODE_ENV, so only their log learns it.
    if (!NODE_ENV && !hasWarned)
      logger.warn(`${reason} (with NODE_ENV=development, pages are told)`);
    hasWarned = true;
    return undefined;
  };
}
