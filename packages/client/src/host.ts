/** Defines what the client needs from Node or the browser, for example connections, a clock and random numbers. */
import type { Clock, Compression, Crc32c, Dial, Random, SubtleCryptoLike } from '@odradek/ports';

/**
 * What the client needs from the environment in which it runs. To get such an object, call `createClientHost()` of the
 * package `odradek`. The package has one version of that function for Node, and another for browsers and workers.
 */
export interface ClientHost {
  /** Opens a connection to a broker: over TCP, or over WebSocket. */
  readonly dial: Dial;
  readonly clock: Clock;
  readonly random: Random;
  readonly compression: Compression;
  /** The checksum of record batches. */
  readonly crc32c: Crc32c;
  /**
   * `crypto.subtle`, which SCRAM needs. Browsers have it only in pages that were loaded over https or from localhost.
   */
  readonly subtleCrypto?: SubtleCryptoLike;
  /**
   * Shows an error for which the application has set no `onError`. Without this function, such an error becomes a
   * rejected promise that nobody handles. A browser shows that in its console, but Node would end the process.
   */
  readonly reportError?: (error: unknown) => void;
}
