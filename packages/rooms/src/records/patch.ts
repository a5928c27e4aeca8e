/** Merges changed fields into a row's JSON. The other fields keep their text, also numbers that JavaScript would round. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';

/**
 * @param changed - a JSON object with the fields that replace or extend those of the row
 * @param removed - the names of the fields to remove
 * @throws SyntaxError when the row or `changed` is not a JSON object
 */
export function applyPatch(
  row: Uint8Array,
  changed: Uint8Array,
  removed: readonly string[],
): Uint8Array {
  const fields = new Map([...fieldsOf(row), ...fieldsOf(changed)]);
  for (const name of removed) fields.delete(name);
  return joinFields(fields);
}

/** The opposite of `fieldsOf`. */
export function joinFields(fields: Iterable<readonly [name: string, text: string]>): Uint8Array {
  const texts = Array.from(fields, ([name, text]) => `${JSON.stringify(name)}:${text}`);
  return utf8Encode(`{${texts.join(',')}}`);
}

/** As `applyPatch`, for a topic with `hasSets`. A row without fields does not exist: it is undefined or null. */
export function applySetPatch(
  row: Uint8Array | null | undefined,
  changed: Uint8Array,
  removed: readonly string[],
): Uint8Array | null {
  const empty = utf8Encode('{}');
  const patched = applyPatch(row ?? empty, changed, removed);
  return patched.length === empty.length ? null : patched;
}

/** The text of each field's value in a JSON object. Throws SyntaxError for anything else. */
export function fieldsOf(bytes: Uint8Array): Map<string, string> {
  const text = utf8Decode(bytes);
  const parsed: unknown = JSON.parse(text);
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
    throw new SyntaxError('only JSON objects have fields');
  const fields = new Map<string, string>();
  let depth = 0;
  let start = 0;
  let name: string | undefined;
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') for (at++; text[at] !== '"'; at++) at += Number(text[at] === '\\');
    else if (character === '{' || character === '[') {
      if (++depth === 1) start = at + 1;
    } else if (depth === 1 && character === ':') {
      name = JSON.parse(text.slice(start, at)) as string;
      start = at + 1;
    } else if (depth === 1 && (character === ',' || character === '}')) {
      if (name !== undefined) fields.set(name, text.slice(start, at).trim());
      start = at + 1;
    } else if (character === '}' || character === ']') depth--;
  }
  return fields;
}
