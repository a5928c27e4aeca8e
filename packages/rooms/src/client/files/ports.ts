/** What the files of a client need from their host. */
import type { AbortSignalLike } from '@odradek/ports';
import type { StatusReply, StatusRequest } from '../../files/protocol.ts';
import type { RoomStorage } from '../storage/storage.ts';
import type { EntryEvent } from './entry.machine.ts';
import type { Discard, RoomFile } from './format.ts';

export interface BlobLike {
  readonly size: number;
  readonly type: string;
  slice(start: number, end: number): BlobLike;
  arrayBuffer(): Promise<ArrayBuffer>;
}

export interface Blobs {
  sha256(bytes: Uint8Array): Promise<Uint8Array>;
  /** Copies the bytes. A browser keeps a blob outside the page's heap. */
  join(parts: readonly (Uint8Array | BlobLike)[], type?: string): BlobLike;
  objectUrlOf(blob: BlobLike): string;
  dataUrlOf(blob: BlobLike, type: string): Promise<string>;
  /** Takes both kinds of URL. */
  revoke(url: string): void;
}

export interface UploadSource {
  /** The body of the next request. The server has all bytes before `offset`. Undefined ends the attempt. */
  next(offset: number): Promise<Uint8Array | undefined>;
}

/** The routes of files/protocol.ts. Each call rejects if the link stalls, and with `HttpFailure` for a status that is no success. */
export interface FileServer {
  /** False if the request of a `<video>` has the login anyway. Its URL then never changes. */
  readonly needsTickets: boolean;
  status(request: StatusRequest, signal: AbortSignalLike): Promise<StatusReply>;
  /** Goes on at the server's offset. Resolves with whether the server has the whole file. */
  upload(file: RoomFile, source: UploadSource, signal: AbortSignalLike): Promise<boolean>;
  download(file: RoomFile, offset: number, signal: AbortSignalLike): AsyncIterable<Uint8Array>;
  /** Rejects if the server would not serve the file for this ticket. */
  tryTicket(file: RoomFile, ticket: string, signal: AbortSignalLike): Promise<void>;
  streamUrlOf(file: RoomFile, ticket: string | undefined): string;
}

export interface UploadProgress {
  readonly offset: number;
  /** Why the last attempt has failed. */
  readonly problem?: string | undefined;
}

/** What a tab tells all tabs, itself included. A tab ignores the types that it does not know. */
export type News =
  /** The entry has changed in the storage. */
  | { readonly type: 'entry'; readonly path: string; readonly event?: EntryEvent | undefined }
  | { readonly type: 'progress'; readonly path: string; readonly progress: UploadProgress }
  /** Records that refer to these files have reached the server. */
  | { readonly type: 'referred'; readonly ids: readonly string[] }
  /** A record refers to a file whose only copy was removed. */
  | ({ readonly type: 'discarded' } & Discard)
  /** A tab uses a cached copy without having asked the server. */
  | { readonly type: 'opened'; readonly path: string }
  /** A full device could not store this change of an entry. */
  | { readonly type: 'withheld'; readonly path: string; readonly isWithheld: boolean }
  /** The room may have lost records. */
  | { readonly type: 'doubt'; readonly room: string };

export interface TabListener {
  onNews(news: News): void;
  onLead(isLeading: boolean): void;
  /** The page is about to be frozen, or continues. */
  onSuspended(isSuspended: boolean): void;
  /** News may have been lost. */
  onMissed(): void;
  /** The browser has closed the storage, probably to delete it. */
  onCleared(): void;
}

/** The tabs that share the storage, and that have the code of files. */
export interface Tabs {
  /** Reaches the other tabs. */
  post(news: News): void;
  /** Enters or leaves the election of the tab that uploads. */
  setCandidate(isCandidate: boolean): void;
  /** Lets the next candidate lead, if there is one. */
  resign(): void;
  /** Runs `work` when no other tab works under this name, or when such a tab has taken too long. */
  inTurn<T>(name: string, signal: AbortSignalLike, work: () => Promise<T>): Promise<T>;
  close(): void;
}

export interface FilePorts {
  readonly blobs: Blobs;
  readonly server: FileServer;
  /** Undefined keeps the files in memory. */
  readonly storage: RoomStorage | undefined;
  /** Whether the outbox has the same quota, and gets the space that `storage` frees. */
  readonly sharesQuota?: boolean;
  /** Undefined if nobody shares the storage. */
  readonly joinTabs: ((listener: TabListener) => Tabs) | undefined;
}
