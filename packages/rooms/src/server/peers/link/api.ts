/** How the servers of an app reach each other. */
import type { Connection } from '@odradek/ports';

/** The most bytes of one `send` on a channel. A larger message closes its channel with an error. */
export const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;

/** Another server. It is the same object for as long as that server is in the map. */
export interface Peer {
  readonly address: string;
  /**
   * Opens a channel, which can send at once. Each `send` arrives as one owned chunk. If the peer cannot be reached,
   * falls silent or lacks the service, the channel closes with a cause.
   *
   * @param header - JSON of at most 256 KiB
   */
  open(service: string, header: unknown): Connection;
}

/** If it throws, the channel closes with a cause. */
export type Service = (channel: Connection, header: unknown) => void;
