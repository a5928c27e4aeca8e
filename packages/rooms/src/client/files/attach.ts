/** Copies a blob to the device, and makes its reference. */
import { hashOfBlocks, newFileId } from '../../files/identity.ts';
import { fileTypeOf, type FileRef } from '../../files/reference.ts';
import { RoomError } from '../errors.ts';
import { BodyWriter, blocksOf } from './bodies.ts';
import type { FilesContext } from './context.ts';
import { storageError } from './failures.ts';
import { roomFileOf } from './format.ts';
import type { BlobLike } from './ports.ts';
import type { Space } from './space.ts';

export interface Attachment {
  readonly room: string;
  readonly name: string;
  readonly blob: BlobLike;
}

const UNSENT_FILES_MAX = 5_000;

export async function storeDraft(
  context: FilesContext,
  space: Space,
  { room, name, blob }: Attachment,
): Promise<FileRef> {
  const { catalog, blobs, random } = context;
  const owner = context.user();
  if (owner === undefined) {
    const reason =
      'a file needs an owner, and no server has named the user yet: pass the option `user`';
    throw new RoomError({ errorName: 'UserUnknown', reason }, room);
  }
  const writer = new BodyWriter(context, space);
  try {
    await catalog.loaded();
    if (catalog.unsent().length >= UNSENT_FILES_MAX) {
      const reason = `this device has ${UNSENT_FILES_MAX} files that are not uploaded`;
      throw new RoomError({ errorName: 'DeviceFull', reason }, room);
    }
    const digests: Uint8Array[] = [];
    let size = 0;
    for await (const block of blocksOf(blob)) {
      digests.push(await blobs.sha256(block));
      await writer.add(block);
      size += block.length;
    }
    const content = { type: fileTypeOf(blob.type), size, hash: hashOfBlocks(digests) };
    const ref = { id: newFileId(random, owner, { room, ...content }), name, ...content };
    const madeAt = await context.borrowed.madeAt();
    await writer.commit(roomFileOf(room, ref), {
      state: 'draft',
      isKept: false,
      ...(madeAt && { madeAt }),
    });
    return ref;
  } catch (error) {
    await writer.abandon();
    throw storageError(error, room);
  }
}
