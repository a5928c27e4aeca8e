/** The functions of `odradek/files`. They check their arguments, and leave the rest to `DeviceFiles`. */
import type { WaitOptions } from '@odradek/client';
import { WAIT_OPTIONS } from '@odradek/client/retry';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { FrontRoom, LiveStore, Room } from '@odradek/rooms/client';
import { FILE_NAME_LENGTH_MAX, SMALL_BYTES_MAX, isFileRef } from '@odradek/rooms/client/files';
import { FileStore, UploadsStore, WeakValues, roomFileOf } from '@odradek/rooms/client/files';
import type { AttachOptions, FileCacheOptions, FileOptions } from '@odradek/rooms/client/files';
import type { FileRef, FileSnapshot, Uploads } from '@odradek/rooms/client/files';
import type { FrontContext } from '@odradek/rooms/client/files';
import { bindMedia, type MediaElementLike } from './playback.ts';
import { filesOf } from './start.ts';

export { LOADING } from '@odradek/rooms/client/files';

export const FILE_OPTIONS: OptionTable<FileOptions> = { stream: 'boolean' };
const ATTACH_OPTIONS: OptionTable<AttachOptions> = { name: 'string' };
const CACHE_OPTIONS: OptionTable<FileCacheOptions> = { maxBytes: 'number' };

const uploadStores = /*@__PURE__*/ new WeakMap<object, Uploads>();

function frontOf(call: string, room: Room | undefined): FrontContext {
  const front = (room as FrontRoom | undefined)?.front;
  // A client has a `front` too, of another kind.
  if (front?.mirror) return front;
  throw new RangeError(
    `\`${call}\` needs a room, such as \`rooms.room(name)\`: is an \`await\` missing?`,
  );
}

function checked(call: string, ref: FileRef): FileRef {
  if (isFileRef(ref)) return ref;
  throw new TypeError(`\`${call}\` needs a reference to a file, as \`attach\` resolves with`);
}

/**
 * Copies a blob to the device, and resolves with a reference for a write or a mutation in this room. It also works offline.
 * The upload begins when the server has a record with the reference.
 *
 * @throws RoomError with the `errorName` 'DeviceFull' when the device has no space, although the cache was evicted
 */
export async function attach(
  room: Room,
  blob: Blob,
  options: AttachOptions = {},
): Promise<FileRef> {
  checkOptions('attach', options, ATTACH_OPTIONS);
  const front = frontOf('attach', room);
  if (typeof blob?.arrayBuffer !== 'function' || !Number.isSafeInteger(blob.size))
    throw new TypeError('`attach` needs a Blob or a File: wrap bytes in `new Blob([bytes])`');
  const name = options.name ?? (blob as File).name ?? 'file';
  if (name.length > FILE_NAME_LENGTH_MAX)
    throw new RangeError(`the \`name\` of a file has at most ${FILE_NAME_LENGTH_MAX} characters`);
  return filesOf(front).attach({ room: room.name, name, blob });
}

/** A store with the URL and the state of a file. Equal arguments give the same store, so the call fits into a render. */
export function file(room: Room, ref: FileRef, options: FileOptions = {}): LiveStore<FileSnapshot> {
  checkOptions('file', options, FILE_OPTIONS);
  const front = frontOf('file', room);
  const { id, type, size, hash } = checked('file', ref);
  const purpose = (options.stream ?? size > SMALL_BYTES_MAX) ? 'stream' : 'show';
  const own = room as FrontRoom;
  const stores = own.storeOf(FileStore, 'files', () => new WeakValues<FileStore>());
  const key = [id, type, size, hash, purpose].join();
  const known = stores.get(key);
  if (known) return known;
  const store = new FileStore(
    own.presence.room,
    () => filesOf(front),
    roomFileOf(room.name, ref),
    purpose,
  );
  stores.set(key, store);
  return store;
}

/**
 * Makes a file the source of a `<video>` or an `<audio>`, which keeps its position when the file's URL changes. It does not start
 * the playback. Returns a function that takes the file out of the element.
 */
export function playFile(
  room: Room,
  ref: FileRef,
  element: MediaElementLike,
  options: FileOptions = {},
): () => void {
  checkOptions('playFile', options, FILE_OPTIONS);
  frontOf('playFile', room);
  if (typeof element?.play !== 'function')
    throw new TypeError('`playFile` needs a <video> or an <audio> element');
  return bindMedia(element, file(room, checked('playFile', ref), options) as FileStore);
}

/**
 * Resolves with the bytes of a file. It waits while the file is pending, and while the device is offline without a copy. A file
 * that could run code, such as HTML or SVG, has the type `application/octet-stream`.
 *
 * @throws RoomError when the file is missing or damaged
 */
export async function readFile(room: Room, ref: FileRef, options?: WaitOptions): Promise<Blob> {
  checkOptions('readFile', options, WAIT_OPTIONS);
  const files = filesOf(frontOf('readFile', room));
  return (await files.obtain(
    roomFileOf(room.name, checked('readFile', ref)),
    'read',
    options,
  )) as Blob;
}

/**
 * Fetches a file for offline use, and resolves when the device has it. It waits as `readFile` does. The file stays outside the
 * cache's budget until `discardFile`, or until the user may no longer read it.
 *
 * @throws RoomError when the file is missing or damaged, or the device is full
 */
export async function keepFile(room: Room, ref: FileRef, options?: WaitOptions): Promise<void> {
  checkOptions('keepFile', options, WAIT_OPTIONS);
  const files = filesOf(frontOf('keepFile', room));
  await files.obtain(roomFileOf(room.name, checked('keepFile', ref)), 'keep', options);
}

/**
 * Removes a file from this device: an attachment that was never sent, a failed upload, or a copy. It resolves with false and
 * changes nothing while a record, or a pending or refused write, waits for the upload.
 */
export async function discardFile(room: Room, ref: FileRef): Promise<boolean> {
  const files = filesOf(frontOf('discardFile', room));
  return files.discard(roomFileOf(room.name, checked('discardFile', ref)));
}

/** Sets the budget of the user's cache on this device. `client` is a result of `openRooms`, `openBus` or `connect`. */
export async function setFileCache(
  client: { room(name: string): Room },
  options: FileCacheOptions,
): Promise<void> {
  checkOptions('setFileCache', options, CACHE_OPTIONS);
  if (typeof options?.maxBytes !== 'number' || !(options.maxBytes >= 0))
    throw new RangeError('`maxBytes` must be 0 or more');
  return filesOf(frontOf('setFileCache', client?.room?.('any'))).space.setBudget(options.maxBytes);
}

/**
 * The files that were attached on this device, and that the server does not have. `of` is a room, or for all rooms a result of
 * `openRooms`, `openBus` or `connect`. The same argument gives the same store.
 */
export function uploads(of: Room | { room(name: string): Room }): Uploads {
  if (!uploadStores.has(of)) {
    const isClient = of instanceof Object && 'room' in of;
    const front = frontOf('uploads', isClient ? of.room('any') : of);
    uploadStores.set(of, new UploadsStore(front, () => filesOf(front), isClient ? undefined : of));
  }
  return uploadStores.get(of)!;
}
