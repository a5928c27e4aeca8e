/** Finds the reference through which a user may read a file, or upload it. */
import { idInFileKey, isFileKey, isOwnerOf } from '../../../files/identity.ts';
import type { FileRef } from '../../../files/reference.ts';
import { problemOfRoom } from '../../../records/keys.ts';
import { FileError } from '../contents/errors.ts';
import type { FilePlace } from './api.ts';
import type { Visitor } from './visitor.ts';

const isValid = ({ room, key }: FilePlace): boolean =>
  problemOfRoom(room) === undefined && isFileKey(key);

export const isOwn = ({ user }: Visitor, place: FilePlace): boolean =>
  isValid(place) && isOwnerOf(user.id, idInFileKey(place.key));

/** The same whether the file does not exist or is forbidden. */
export const noSuchFile = (): FileError =>
  new FileError('Missing', 'no record that you can see refers to this file');

export async function visibleFile(
  { parts, user }: Visitor,
  place: FilePlace,
): Promise<FileRef | undefined> {
  return isValid(place) ? parts.references.visibleTo(user, place.room, place.key) : undefined;
}

/** An owner need not see the record, as when a form goes to a table that only the staff reads. */
export async function ownFile(visitor: Visitor, place: FilePlace): Promise<FileRef | undefined> {
  return isOwn(visitor, place) ? visitor.parts.references.find(place.room, place.key) : undefined;
}

export async function required(found: Promise<FileRef | undefined>): Promise<FileRef> {
  const file = await found;
  if (file === undefined) throw noSuchFile();
  return file;
}
