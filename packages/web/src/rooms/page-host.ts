/** What a client of rooms needs from a page. */
import type { AbortSignalLike, Clock, Connection, Random } from '@odradek/ports';
import { withoutQuery } from '@odradek/ports/errors';
import { SUBPROTOCOL } from '@odradek/rooms/client';
import { dialerWithFallback, transportOf, type Dialer } from '@odradek/transport/fallback';
import { dialRoomServer } from '@odradek/transport/to-the-edge';
import type { WebSocketClass } from '@odradek/transport/websocket-client';
import { onPageEvents } from '../tabs/page-cache.ts';

/** Completes a path with the page's origin. Throws RangeError. */
export function roomsUrlOf(address: unknown): string {
  // `origin` and not `location`, because that of a worker from a blob has no host.
  const url =
    typeof address === 'string' && /^\/(?!\/)/.test(address)
      ? globalThis.origin?.replace(/^http/, 'ws') + address
      : String(address);
  if (/^wss?:\/\/./.test(url) && URL.canParse?.(url) !== false) return url;
  throw new RangeError(
    `${JSON.stringify(withoutQuery(address))} is not an address of a room server: use /path or wss://host/path`,
  );
}

/** Throws RangeError for an invalid `transport`. */
export function dialerOfRooms(
  url: string,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  given: unknown = 'auto',
): Dialer {
  const transport = transportOf(given);
  const dialWebSocket = (signal?: AbortSignalLike): Promise<Connection> =>
    dialRoomServer(
      url,
      { WebSocket: WebSocket as WebSocketClass, clock, protocols: [SUBPROTOCOL] },
      signal,
    );
  return dialerWithFallback(url, { clock, random, transport, dialWebSocket });
}

/** Calls `wake` when the network is back, and when the user returns to the page. Returns a function that stops it. */
export const watchNetwork = (wake: () => void): (() => void) =>
  onPageEvents(['online', 'offline', 'visibilitychange'], wake);
