/**
 * What a device and a server say about files, over HTTP below `PATH/files/`. PATH is that of the pages' WebSocket, ROOM is the
 * room's name as one percent-encoded part, and KEY is a result of `fileKeyOf`. Requests carry the login as those of streams do.
 *
 * - `POST status` takes a `StatusRequest`, and gives a `StatusReply`.
 * - `HEAD` and `PATCH uploads/ROOM/KEY` are the core of tus 1.0.0. The upload exists, for the file's owner, as soon as a record
 *   refers to the file. Until then the status is 404. Bytes that do not fit the hash get 460, and the upload begins again.
 * - `GET` and `HEAD content/ROOM/KEY` serve the bytes, also in ranges. The status is 404 without a visible reference, 409 while
 *   the file is pending, 404 while it is lost, and 410 if it is gone. `?download` asks for an attachment.
 */

/**
 * - ready: the server has all bytes, and has verified them.
 * - pending: its owner has yet to upload it.
 * - lost: the server lacks its bytes, and expects none. Its owner can still upload it.
 * - gone: it was erased, although a record still refers to it. It cannot be uploaded again.
 * - unknown: the user sees no record that refers to it.
 */
export type FileStatus = 'ready' | 'pending' | 'lost' | 'gone' | 'unknown';

export const STATUS_FILES_MAX = 200;
export const STATUS_WAIT_MS_MAX = 20_000;

export interface StatusRequest {
  readonly files: readonly {
    readonly room: string;
    readonly key: string;
    /** What the device has last heard. */
    readonly status?: FileStatus | undefined;
    readonly wantsTicket?: boolean | undefined;
  }[];
  /** The server may wait so long for a status to differ. A host that sleeps answers sooner, so the device paces its requests. */
  readonly waitMs?: number | undefined;
}

export interface StatusReply {
  /** The id of the user for whom the server has answered. A cookie may be another user's by now. */
  readonly user: string;
  /** The rooms of the request in which the user has a file. With `tag`, a page subscribes to their erasures, or to that of one draft. Earlier servers send none. */
  readonly rooms?: readonly { readonly room: string; readonly tag: string }[] | undefined;
  /** In the order of the request. */
  readonly files: readonly {
    readonly status: FileStatus;
    /** Only for the owner of an 'unknown' file: the room knows of no record that has referred to it. Earlier servers never send it. */
    readonly isUnused?: true | undefined;
    /** Only for the owner of an 'unknown' file: a record has referred to it, and none does any more. Earlier servers never send it. */
    readonly wasUsed?: true | undefined;
    /** Only with `isUnused`: rows of the app follow a database, so a record that a restore has lost can return at any time. */
    readonly mayReturn?: true | undefined;
    /** As `?ticket=`, it stands in for the token of this request, for this file alone. A `<video>` cannot send a header. */
    readonly ticket?:
      | {
          readonly text: string;
          readonly validMs: number;
          /** Set if the ticket may end earlier. The page then tries it at this interval. */
          readonly checkMs?: number;
        }
      | undefined;
  }[];
}

/** Each request may name the user whose storage makes it, percent-encoded. The status is 401 if another user is signed in. */
export const USER_HEADER = 'odradek-user';

const PASSIVE_TYPE =
  /^(?:image\/(?:png|apng|jpeg|gif|webp|avif|heic|heif|bmp)|(?:video|audio)\/[\w.-]+|application\/pdf|text\/plain)$/;

/** Whether a browser can open a file of this type without running code in the origin of its URL. That includes a `blob:` URL. */
export const isPassiveType = (type: string): boolean => PASSIVE_TYPE.test(type);
