import type { OptionTable } from '@odradek/ports/options';
import type { User } from '@odradek/rooms/app';
import type { RoomClient } from '@odradek/rooms/client';
import type {
  AuthorErasure,
  EraseOptions,
  HandlerFailures,
  RecheckOptions,
  RoomServer,
  ServerRoom,
} from '@odradek/rooms/server';

/** A server of `node:http` or `node:https`, or a secure one of `node:http2` with `allowHTTP1`. */
export interface AttachableServer {
  readonly listening: boolean;
  close(): unknown;
  listenerCount(event: string): number;
}

export interface AttachOptions {
  /**
   * The path of the WebSocket.
   *
   * @defaultValue '/bus'
   */
  readonly path?: string;
}

export const ATTACH_OPTIONS: OptionTable<AttachOptions> = { path: 'string' };

export interface FetchOptions extends AttachOptions {
  /** The client's address, for the log. */
  readonly remoteAddress?: string | undefined;
}

/** The address only goes to the log, and Bun and Deno give it as an object. */
export const FETCH_OPTIONS: OptionTable<FetchOptions> = {
  path: 'string',
  remoteAddress: ['string', 'object', 'list'],
};

/** What the app's server code can do with its rooms, on a broker or a gateway. */
export interface HostedRooms {
  /**
   * Serves pages and streams on the port of the app's HTTP server: the WebSocket at `/bus`, and the requests below
   * `/bus/streams/`, `/bus/pages/`, `/bus/files/` and `/bus/backend/`. Other requests and WebSockets are left to the app. Closing the server
   * disconnects the pages, and so does the returned function, which undoes the call.
   *
   * @throws TypeError when `server` is not a server of Node, but for example an Express app
   * @throws RangeError when the path is invalid or taken
   */
  attach(server: AttachableServer, options?: AttachOptions): () => void;
  /**
   * Answers a request below `/bus/streams/`, `/bus/pages/`, `/bus/files/` or `/bus/backend/`, in a server that has `Request` and `Response`: that of Bun,
   * Deno, Hono or Next.js. Other paths get a 404. It opens no WebSocket, so pages use HTTP.
   *
   * @throws RangeError when `options.path` is invalid
   */
  fetch(request: Request, options?: FetchOptions): Promise<Response>;
  /**
   * Connects a client within this process, to test the app's rules. They get `user` as if `authenticate` had returned
   * it. Stopping the broker closes the client. Peers get a structured clone of `user`.
   */
  connectAs<U extends User>(user: U): Promise<RoomClient>;
  /** Reads, writes and deletes a room. No rule applies. Throws RangeError for an invalid name. */
  room(name: string): ServerRoom;
  /** What `odradek/postgres` uses. It may change between releases. */
  bridgePort(): ReturnType<RoomServer['bridgePort']>;
  /**
   * Makes all servers ask the rules again. Call it after a change of membership or a sign-out. No record that is written
   * after it has resolved reaches a user who has lost the right.
   */
  recheck(options?: RecheckOptions): Promise<void>;
  /**
   * Erases a user's events and rows in all rooms, browsers and files. It reads all of the app's topics. If it is
   * interrupted, a server finishes it, unless `rows` has a function: then call it again. Rejects with
   * `UnclearOwnership`, before it changes anything, if a row may not be the user's alone and `rows` does not say what becomes of it.
   */
  eraseAuthor(author: string, options?: EraseOptions): Promise<AuthorErasure>;
  /** The writes that a handler has given up. Throws RangeError if the app has no such handler. */
  failures(handler: string): HandlerFailures;
  /** Lists the rooms that have records in a topic, in no particular order. Pass `next` as `after` to get more. */
  listRooms(
    topic: string,
    options?: { readonly after?: string | undefined; readonly count?: number },
  ): ReturnType<RoomServer['listRooms']>;
}
