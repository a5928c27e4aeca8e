/** All that the rest of the client knows about files. Every page downloads this module, and none of the others in this folder. */
import type { Connection, Random } from '@odradek/ports';
import type { ToFront } from '../link.ts';
import type { Addresses } from '../session/other-address.ts';
import { countRooms, readHead } from '../storage/format.ts';
import type { RoomStorage } from '../storage/storage.ts';
import type { Unsent } from '../unsent.ts';

/** Where a client sends and stores its files. Without `storageName` and `storage`, they stay in memory. */
export interface FileHome extends Pick<Addresses, 'dialAt'> {
  /** That of the WebSocket. */
  readonly address: string;
  /** Opens such a socket. Set only if the client may borrow the storage of another address. */
  readonly dial?: () => Promise<Connection>;
  readonly credentials?: (() => Promise<string>) | undefined;
  /** Replaces the global `fetch`, whose type this package does not know. */
  readonly fetch?: unknown;
  /** Whether the address is known to lead to the app that the storage belongs to. */
  readonly isOwnApp?: () => Promise<boolean>;
  /** The name of the user's data in this browser, which the tabs share. */
  readonly storageName?: string | undefined;
  /** Why this page cannot use that data, if it cannot. */
  readonly lack?: unknown;
  /** A storage of the app. Its first transaction creates it. */
  readonly storage?: RoomStorage & { exists(): Promise<boolean> };
}

export interface UnsentFiles {
  readonly pending: number;
  readonly refused: number;
}

export type DoubtedFiles = Pick<Unsent, 'unverified' | 'unchecked'>;

/** The files of a client, as its front sees them. */
export interface FilesPart {
  /** Gets each message of the session before the front applies it. */
  hear(message: ToFront): void;
  /** The outbox has met a full quota. */
  makeSpace(): void;
  flush(): Promise<void>;
  /**
   * Queues the user's files that a restore has lost, and gives up after some seconds. Counts the rooms that are left in doubt.
   *
   * @param isUnheard - the caller has already waited in vain for a round trip on this connection
   */
  verify(isUnheard?: boolean): Promise<DoubtedFiles>;
  /** It also works after `close`. */
  unsent(): UnsentFiles;
  close(): void;
}

export interface FilesHook {
  readonly home: FileHome | undefined;
  readonly random: Random;
  /** The storage with the writes. */
  readonly outbox: RoomStorage;
  /** Set when files are first used. */
  part?: FilesPart;
}

/** The table with the files that are not uploaded (format.ts). */
export const UNSENT = 'unsent';

/** The table with all other files. */
export const CACHED = 'cached';

/** Whether there are files to upload, or copies that an erasure would have to remove. */
export const needsFileCode = async (storage: RoomStorage): Promise<boolean> =>
  (await countUnsentFiles(storage)).pending > 0 ||
  (await storage.transact('read', (it) => it.list(CACHED, 1))).length > 0;

export async function countUnsentFiles(storage: RoomStorage): Promise<UnsentFiles> {
  return countEntries((await storage.transact('read', (it) => it.list(UNSENT))) as []);
}

export const hasResentWrites = async (outbox: RoomStorage): Promise<boolean> =>
  !!(await outbox.transact('read', readHead))?.resent;

/**
 * Stands in for `verify` where the code for files does not run. It cannot tell whose the files are. So it counts all after a
 * known loss, and otherwise those that were attached here.
 *
 * @param hasResent - the result of `hasResentWrites`
 */
export async function countDoubtedFiles(storage: RoomStorage, hasResent: boolean): Promise<Unsent> {
  const cached = (await storage.transact('read', (it) => it.list(CACHED))) as {
    room: string;
    hadRecord?: boolean;
  }[];
  const doubted = hasResent
    ? { unverified: countRooms(cached) }
    : { unchecked: countRooms(cached.filter((it) => it.hadRecord !== undefined)) };
  return { pending: 0, refused: 0, ...doubted };
}

export function countEntries(entries: readonly { readonly state: string }[]): UnsentFiles {
  const refused = entries.filter(({ state }) => state === 'failed').length;
  return { pending: entries.length - refused, refused };
}
