/** The options and the result of `openRooms`. */
import type {
  DebugLog,
  LiveStore,
  RoomClient,
  RoomsSnapshot,
  StorageAdapter,
} from '@odradek/rooms/client';
import type { Credentials } from '../credentials/token-source.ts';
import type { ClosedReason } from '../users/register.ts';
import type { SignOutOptions, SignedOut } from '../users/sign-out.ts';

/** The options that `openRooms` and `openBus` share. */
export interface PageOptions {
  /** Names the app's data in this browser. Tabs with the same name share it. */
  readonly name: string;
  /**
   * The user of the page. Each user has data of their own in this browser, also offline. With `credentials`, this must
   * be the user of the tokens. Without this option, the page learns the user from the tokens or from the server.
   */
  readonly user?: string | undefined;
  /**
   * Returns a token for the user of the page, for a server that requires a login. It is called again before the token
   * expires. While the server rejects the tokens, `unauthenticated` in the status has the reason, and writes wait.
   * If the user's session has ended, throw an error with the name `AuthenticationFailed`, which has the same effect.
   */
  readonly credentials?: Credentials;
  /**
   * Returns the user of a token, or undefined if the token does not tell.
   *
   * @defaultValue the claim `sub` of a JSON Web Token
   */
  readonly userOfToken?: (token: string) => string | undefined;
  /**
   * What carries the connection to the room server. 'auto' uses plain HTTP where WebSockets are blocked. 'websocket'
   * forbids that, and 'http' forces it.
   *
   * @defaultValue 'auto'
   */
  readonly transport?: 'auto' | 'websocket' | 'http';
  /** Gets the errors of rooms that no call can reject with. By default they are written to the console. */
  readonly onError?: (error: unknown) => void;
  /**
   * Asks the browser not to delete the data when it needs space. Some browsers ask the user.
   *
   * @defaultValue false
   */
  readonly persist?: boolean;
  /** Logs the frames and decisions of rooms: the result of `debugLog()` of `odradek/debug`. */
  readonly debug?: DebugLog | undefined;
}

/** A result of `fileStorage` or `defineStorage` of `odradek/storage`. */
export interface DeviceStorage extends StorageAdapter {
  readonly isDeviceStorage: true;
}

/** The options of `openRooms`. */
export interface OpenRoomsOptions extends PageOptions {
  /**
   * The address of the room server: a path on the page's origin, or "wss://host/path".
   *
   * @defaultValue '/bus'
   */
  readonly url?: string;
  /** Takes the place of IndexedDB. No tabs share it, and `transport` is then 'websocket' by default. */
  readonly storage?: DeviceStorage | undefined;
  /** Only in Node: HTTP headers of the request that opens the WebSocket, such as `cookie`. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** The state of a page's rooms. */
export interface PageSnapshot extends RoomsSnapshot {
  /** False if the browser gives the page no storage. Writes then do not survive a reload. `storageProblem` says why. */
  readonly isDurable: boolean;
  /**
   * Why it has closed by itself. Undefined while it is open, and after `close`.
   *
   * - `signedOut`: the user has signed out, in any tab. The data is deleted.
   * - `otherUser`: another user has signed in. The data waits for its user. Open again for the new user.
   */
  readonly closed: ClosedReason | undefined;
  /** `storageProblem`, the latest losses of data, what a sign-out has deleted unchecked, and why the rooms are `closed`, as texts. */
  readonly problems: readonly string[];
}

/** The rooms of a page. `openRooms` returns them. */
export interface Rooms
  extends
    LiveStore<PageSnapshot>,
    Pick<RoomClient, 'room' | 'onRefused' | 'flush' | 'resume'>,
    AsyncDisposable {
  /** The option `name`. */
  readonly name: string;
  /**
   * Closes the rooms in all tabs, and deletes all that is stored under this name for this user. It also works offline.
   * It does not count the records in the outbox of an `openBus` with `upstream`: sign out with that bus.
   * It first waits up to 5 seconds for the server to confirm that no restore has lost an accepted write. If it cannot ask, the
   * result has `unchecked`.
   *
   * @throws UnsentRecords when more writes are pending or refused than `discardUnsent` allows. A room counts as one if a
   * connected server has not answered about it, or if it is unchecked since a known restore. Nothing has changed then.
   */
  signOut(options?: SignOutOptions): Promise<SignedOut>;
  /** Other tabs continue. Pending writes are sent by one of them, or after the next start. */
  close(): Promise<void>;
}
