/** What users can do with the bytes of files. The handler of HTTP only translates it (files/protocol.ts). */
import type { ByteRange } from '@odradek/ports';
import type { FileStatus, StatusReply, StatusRequest } from '../../../files/protocol.ts';
import type { FileRef } from '../../../files/reference.ts';
import type { Identity } from '../../connections/api.ts';

/** `key` is a result of `fileKeyOf`. */
export interface FilePlace {
  readonly room: string;
  readonly key: string;
}

/** The file is ready when `offset` is its `size`. */
export interface UploadState {
  readonly size: number;
  readonly offset: number;
}

export interface ReadyFile {
  readonly file: FileRef;
  /** Call it at most once. The loop throws soon after the user has lost the right. */
  read(range?: ByteRange, check?: 'hashes' | 'lengths'): Promise<AsyncIterable<Uint8Array>>;
}

/** One request of one user. Each method rejects with a `FileError`, or with what `identify` has thrown. */
export interface FileVisit {
  readonly identity: Identity;
  status(request: StatusRequest): Promise<readonly FileStatus[]>;
  /** What the owner of an unknown file is also told. It takes an element of the request that `status` has answered. */
  useOf(place: FilePlace): Pick<StatusReply['files'][number], 'isUnused' | 'wasUsed' | 'mayReturn'>;
  /** For the rooms in which `status` has found a file that the user may have, and for the user's drafts in other rooms. */
  roomTags(): StatusReply['rooms'];
  /** Like `append`, it first ends an earlier request for the same upload, whose connection may be dead. */
  uploadOf(place: FilePlace): Promise<UploadState>;
  /** The caller disposes of what is left of `body`. */
  append(place: FilePlace, offset: number, body: AsyncIterable<Uint8Array>): Promise<UploadState>;
  open(place: FilePlace): Promise<ReadyFile>;
  /** Must be called. It ends whatever waits, and an upload keeps the bytes that it has got. */
  end(): void;
}

export interface RoomFiles {
  /** Needs `serving`. `identify` is called again after a recheck. */
  visit(identify: () => Promise<Identity | undefined>): Promise<FileVisit>;
  /** 32 secret bytes for encrypting tickets. All servers of the app have the same. */
  ticketKey(): Uint8Array;
}
