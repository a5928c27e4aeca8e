/** Finds the references in a stored value without its schema, which an export does not have. */
import { FILE_ID_PREFIX, isFileRef, type FileRef } from '@odradek/rooms/operator/files';

export function referencesIn(value: Uint8Array | null): FileRef[] {
  const bytes = value && Buffer.from(value.buffer, value.byteOffset, value.length);
  if (!bytes?.includes(FILE_ID_PREFIX)) return [];
  const found: FileRef[] = [];
  const open = [parsed(bytes.toString())];
  while (open.length > 0) {
    const item = open.pop();
    if (isFileRef(item)) found.push(item);
    if (typeof item === 'object' && item !== null)
      for (const inner of Object.values(item)) open.push(inner);
  }
  return found;
}

/** Only topics of JSON have files. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
