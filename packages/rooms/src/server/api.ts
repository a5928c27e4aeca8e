/** What a host needs to run a room server, and what the app's own server code can do with it. */
import type { Cluster } from '@odradek/client';
import type {
  AsyncContext,
  BlobStore,
  Connection,
  LocalBroker,
  Logger,
  RoomInspector,
} from '@odradek/ports';
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { App } from '../app/rules.ts';
import type { Stores } from '../store/open-stores.ts';
import type { BridgePort } from './bridges/api.ts';
import type { Pages } from './connections/pages.ts';
import type { ControlChannel } from './log/control-channel.ts';
import type { SavedPage } from './connections/saved-page.ts';
import type { AuthorErasure, EraseOptions } from './erasure/api.ts';
import type { BrokersCopies } from './log/brokers-copies.ts';
import type { ServerRoom } from './server-code/room-api.ts';
import type { ServerShares, SharesParts } from './peers/shares/server-shares.ts';
import type { RoomFiles } from './files/access/api.ts';
import type { RoomStreams } from './streams/api.ts';
import type { SavedDebts } from './users/accounts.ts';
import type { RoomBudgets } from './log/budgets.ts';
import type { PlaceOfStores } from './log/server-list.ts';
import type { RecheckOptions } from './rechecks/api.ts';
import type { ListedRoom } from './readers/api.ts';
import type { HandlerFailures } from './handlers/api.ts';
import type { EndOfTurn, Identify, SuspendedPage } from './connections/api.ts';
import type { PeerCallsParts } from './peers/calls/peer-calls.ts';
import type { forwardVisits } from './streams/forwarded-visit.ts';
import type { Calls } from './peers/calls/api.ts';
import type { BlobsPlace } from './files/labelled-store.ts';

export type { Identity, Identify, SuspendedPage } from './connections/api.ts';
export type { FailedWrite, HandlerFailures } from './handlers/api.ts';
export type { ListedRoom } from './readers/api.ts';
export type { RecheckOptions } from './rechecks/api.ts';
export type { RoomBudgets } from './log/budgets.ts';
export type * from './erasure/api.ts';
export type * from './server-code/file-api.ts';
export type * from './server-code/room-api.ts';

export interface RoomServerOptions {
  readonly app: App;
  /** Used only by this server, with the right to read, write, create and configure the app's topics. The server closes it. */
  readonly cluster: Cluster;
  /** The broker of `cluster` that runs in this process. The partitions that it leads need no requests. */
  readonly localBroker?: LocalBroker | undefined;
  /** Returns what a page is told about a room that no pattern matches, if it may know more than of a forbidden one. */
  readonly explainUnmatched?: ((room: string) => string | undefined) | undefined;
  /** Lists the folders of this host that may have records of the topics, and that no erasure reaches. */
  readonly copiesAside?: ((topics: readonly string[]) => Promise<readonly string[]>) | undefined;
  /** The same for the data folders of all brokers. */
  readonly copiesAtBrokers?: ((topics: readonly string[]) => Promise<BrokersCopies>) | undefined;
  /** The server closes them. */
  readonly stores: Stores;
  /** For the bytes of files. All servers of an app with files need the same one. */
  readonly blobs?: BlobStore | undefined;
  /** With it, the server uses `blobs` only if that is the store which the app has used so far. */
  readonly blobsPlace?: BlobsPlace | undefined;
  readonly logger: Logger;
  /** It tells which of several concurrent calls has called `refuse(…)` without `return`. By default stack traces do, less often. */
  readonly createAsyncContext?: (<Value>() => AsyncContext<Value> | undefined) | undefined;
  /** By it, erasures name this server while it is silent. Without it, a server that has crashed is named even after its restart. */
  readonly place?: PlaceOfStores | undefined;
  /** For the topics that the server creates. By default the cluster decides. */
  readonly replicationFactor?: number | undefined;
  /** No other server has this app, so this one needs no lease and writes nothing to the topic of the servers. */
  readonly isAlone?: boolean;
  /** The bytes of one page's writes that may wait. At least four of the largest records always may. Default: 4 MiB. */
  readonly unansweredBytes?: number;
  readonly budgets?: RoomBudgets | undefined;
  /** While it gives a reason, writes that store a value are refused. Deletions and erasures go on, so they need a reserve. */
  readonly whyFull?: (() => string | undefined) | undefined;
  /** From `sharingWith`. Without it, the server follows all partitions. */
  readonly peers?: Sharing | undefined;
}

/** Creates the parts that only a server with peers has. */
export interface Sharing {
  createPeers(parts: SharesParts & PeerCallsParts): { shares: ServerShares; calls: Calls };
  readonly forwardVisits: typeof forwardVisits;
  startRelay(pages: Pages, channel: ControlChannel): void;
}

/** For a host that stops its server while nothing happens, and keeps the pages' connections. All of it needs `serving`. */
export interface Suspension {
  /** When a page has last sent anything but a heartbeat, on the monotonic clock. */
  readonly usedMs: number;
  /** Whether the pages have everything that was written so far, and wait for nothing. */
  isIdle(): Promise<boolean>;
  /**
   * Lets go of the pages' connections without telling the pages. Pages that do not become idle within two seconds are
   * left out. Nothing else may write from this call on, and `close` must follow.
   */
  suspend(): Promise<ReadonlyMap<Connection, SavedPage>>;
  /** Takes all pages at once, before anything is written. A page that cannot be resumed is disconnected. */
  resume(pages: readonly SuspendedPage[]): void;
  /** What users have taken of their rates in advance. Without these two, each sleep would renew their bursts. */
  saveDebts(): SavedDebts;
  resumeDebts(debts: SavedDebts): void;
}

export interface RoomServer {
  readonly app: App;
  /**
   * Resolves when the topics exist and the server has read them to their end. It waits for a cluster that is starting.
   * Rejects if waiting cannot help, for example because a topic has the wrong `cleanup.policy`.
   */
  readonly ready: Promise<void>;
  /**
   * Resolves when the server takes pages and calls. That is before `ready` if a store needs long to catch up, and then
   * only the rooms of that store wait. Rejects as `ready` does.
   */
  readonly serving: Promise<void>;
  /** Comes before `serving`: the topics exist and fit the app, so `recheck` works. Rejects as `ready` does. */
  readonly hasTopics: Promise<unknown>;
  /**
   * Serves a page. The host has checked its origin. Pages that come before `serving` wait. From `request`,
   * `peers.identify` makes the same `identify` on other servers. With `endOfTurn`, the pages that say hello in one turn
   * are admitted together, and share their reads of the log.
   */
  accept(connection: Connection, identify: Identify, request?: string, endOfTurn?: EndOfTurn): void;
  /** Serves a connection to the address in `peers`. The other end has to prove the secret. */
  acceptPeer(connection: Connection): void;
  /** Disconnects these pages because their entrance closes, and spreads their return. */
  sendAway(isLeaving: (connection: Connection) => boolean): void;
  /** The rooms as streams, for the handler of HTTP. */
  readonly streams: RoomStreams;
  /** Uploads and downloads, for the handler of HTTP. Undefined in an app without files. */
  readonly files: RoomFiles | undefined;
  /** Throws RangeError for an invalid name. */
  room(name: string): ServerRoom;
  /**
   * Makes all servers ask the rules again. No record that is written after this has resolved reaches a user who has
   * lost the right, even on a server that is frozen or cut off. It takes half a second.
   */
  recheck(options?: RecheckOptions): Promise<void>;
  /** The rooms that have records in a topic, in no particular order. Pass `next` as `after` to get more. */
  listRooms(
    topic: string,
    options?: { readonly after?: string | undefined; readonly count?: number },
  ): Promise<{ readonly rooms: readonly ListedRoom[]; readonly next: string | undefined }>;
  /**
   * Erases a user's events and rows in all rooms, browsers and files. It reads all of the app's topics. If it is
   * interrupted, a server finishes it, unless `rows` has a function: then call it again. Rejects with
   * `UnclearOwnership`, before it changes anything, if a row may not be the user's alone and `rows` does not say what becomes of it.
   */
  eraseAuthor(author: string, options?: EraseOptions): Promise<AuthorErasure>;
  /** Throws RangeError if the app has no such handler. */
  failures(handler: string): HandlerFailures;
  /** For the bridge from a database. */
  bridgePort(): BridgePort;
  /** Answers the console's data browser. */
  readonly inspect: RoomInspector;
  metrics(): readonly MetricFamily[];
  /** Why a write could not be stored now. Empty if it could. Answers within two seconds, and never rejects. */
  writeProblems(): Promise<readonly string[]>;
  readonly suspension: Suspension;
  /** Whether the storage has no space for the store of the state topic. The start, and all that writes there, wait meanwhile. */
  isStateFull(): boolean;
  /** For that case. Erases a room from the logs alone, and waits a while for the space. An ordinary deletion has to follow. */
  makeSpace(room: string): Promise<void>;
  /** When a host that sleeps has to run again to remove unused files. It is in the past meanwhile. Undefined without files. */
  nextFileSweepMs(): number | undefined;
  /** Says goodbye to the pages, writes the stores, and closes the cluster. */
  close(): Promise<void>;
}
