import type { Clock, Logger, Random, VerifyToken } from '@odradek/ports';
import type { RoomServer } from '@odradek/rooms/server';
import type { Exchange } from './front/exchange.ts';

export interface HttpHandlerOptions {
  readonly server: RoomServer;
  /** The path of the pages' WebSocket, such as '/bus'. The handler serves what is below it. */
  readonly path: string;
  /** Undefined if the configuration has no keys for tokens. */
  readonly verify: VerifyToken | undefined;
  /** Tells a server to which a page is relayed whose keys `verify` has. */
  readonly entrance?: string | undefined;
  /** The names under which pages without TLS count as the server's own. */
  readonly allowedHosts: readonly string[];
  /** The most bytes of requests and responses that the handler keeps in memory. Half as many may wait for pages. */
  readonly bufferBytes: number;
  /** The most requests that wait for records, and the most pages without a WebSocket. Default: 10,000. */
  readonly maxConnections?: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** What a `Request` does not tell. */
export interface HttpClient {
  readonly address?: string | undefined;
}

export interface HttpHandler {
  /** Never rejects. */
  fetch(request: Request, client?: HttpClient): Promise<Response>;
  /** As `fetch`, for a host with an adapter of its own. */
  serve(exchange: Exchange): void;
  /** Whether a request is open, or a page is connected without a WebSocket. */
  readonly isBusy: boolean;
  /** Ends the responses that wait. No timer is left. */
  close(): void;
}
