import { utf8Decode } from '@odradek/protocol/utf8';
import { FILE_ID_PREFIX } from '../../files/reference.ts';

/** Finds the ids of files in a write or a record, whatever its schema. */
export const idsIn = (bytes: Uint8Array | null | undefined): string[] =>
  (bytes && utf8Decode(bytes).match(new RegExp(`${FILE_ID_PREFIX}[\\da-f]{56}`, 'g'))) ?? [];
