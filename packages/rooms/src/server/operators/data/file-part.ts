/** Reads a part of a file for an operator, whose right to it comes from a record that refers to it. */
import { referencesIn } from '../../../files/find-references.ts';
import { fileKeyOf } from '../../../files/identity.ts';
import { BrowseError } from '../../../operator/data/api.ts';
import { FileError, FilePending } from '../../files/contents/errors.ts';
import { readFile } from '../../server-code/room-files.ts';
import { invalid, type ArgumentsOf } from './requests.ts';
import { findRecord, type RoomTable } from './room-table.ts';

const PART_BYTES = 2 ** 20;

export async function readFilePart(
  place: RoomTable,
  { id, file, start }: ArgumentsOf<'fileBytes'>,
): Promise<Uint8Array> {
  const { services, room } = place;
  if (services.files === undefined) throw invalid('The app has no files.');
  const record = await findRecord(place, id);
  const found = referencesIn(record?.value, file.id).find(({ key }) => key === fileKeyOf(file));
  if (found === undefined) throw invalid('The record does not refer to this file.');
  const { size } = found.file;
  if (start > size) throw invalid(`The file has only ${size} bytes.`);
  const range = { start, end: Math.min(size, start + PART_BYTES) };
  try {
    return await (await readFile(services, room, found.file, { range }, undefined)).bytes();
  } catch (error) {
    if (!(error instanceof FileError || error instanceof FilePending)) throw error;
    throw new BrowseError('Unavailable', `The file cannot be read: ${error.message}.`);
  }
}
