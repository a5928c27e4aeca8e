/** Finds the references in a stored value without its schema, which an export does not have. */
import { utf8Decode } from '@odradek/protocol/core';
import { FILE_ID_PREFIX, isFileRef, type FileRef } from '../../files/reference.ts';

export function referencesIn(value: Uint8Array | null): FileRef[] {
  const text = value === null ? '' : utf8Decode(value);
  if (!text.includes(FILE_ID_PREFIX)) return [];
  const found: FileRef[] = [];
  const open = [parsed(text)];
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
