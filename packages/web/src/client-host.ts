/**
 * Provides what a client needs to run in a browser: WebSocket connections, a clock, random numbers, compression and
 * checksums.
 */
import type { ClientHost } from '@odradek/client';
import type { Crc32c } from '@odradek/ports';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { crc32cJs } from '@odradek/protocol/basics';
import { createWebSocketDial } from '@odradek/transport/websocket-client';
import type { WebSocketClass } from '@odradek/transport/websocket-client';
import { createLazyCompression } from './compression.ts';
import { createBrowserClock, createBrowserRandom } from './host.ts';

export interface BrowserClientHostOptions {
  /**
   * Whether to connect to brokers with TLS (`wss:`). The default is the protocol of the page: a page that was loaded
   * over https can only use `wss:`.
   */
  readonly secure?: boolean;
  /**
   * The path at which all brokers accept WebSockets.
   *
   * @defaultValue '/kafka'
   */
  readonly path?: string;
  /**
   * The address of `zstd.wasm` from the package `@bokuweb/zstd-wasm`. It is loaded when zstd is first needed, by
   * default from the files of this program.
   */
  readonly zstdWasm?: string | URL;
  /**
   * Calculates CRC-32C. The default is written in JavaScript. At one GB per second it is ten times as fast as a
   * WebSocket, so a page does not need a faster one.
   */
  readonly crc32c?: Crc32c;
}

const HOST_OPTIONS: OptionTable<BrowserClientHostOptions> = {
  secure: 'truthy',
  path: 'string',
  zstdWasm: 'url',
  crc32c: 'function',
};

/**
 * Returns the environment of a client in a page or a worker: WebSocket connections, the clock, random numbers,
 * compression and checksums. `connect` of `odradek` uses it by default.
 */
export function createBrowserClientHost(options: BrowserClientHostOptions = {}): ClientHost {
  checkOptions('createClientHost', options, HOST_OPTIONS);
  const clock = createBrowserClock();
  return {
    dial: createWebSocketDial({
      // A broker at the edge never dials, and also starts where this class is missing.
      WebSocket: globalThis.WebSocket as WebSocketClass,
      clock,
      // `origin` and not `location`, because a worker that was created from a blob has the origin of its creator, but
      // not its protocol.
      secure: options.secure ?? origin.startsWith('https:'),
      ...(options.path !== undefined && { path: options.path }),
    }),
    clock,
    random: createBrowserRandom(),
    compression: createLazyCompression(options.zstdWasm),
    crc32c: options.crc32c ?? crc32cJs,
    // Pages without HTTPS do not have it.
    ...(crypto.subtle && { subtleCrypto: crypto.subtle }),
  };
}
