/** Finds the references in a stored value, whatever its schema and its version. */
import { utf8Decode } from '@odradek/protocol/utf8';
import { fileKeyOf } from './identity.ts';
import { FILE_ID_PREFIX, isFileRef, type FileRef } from './reference.ts';

export interface FoundReference {
  readonly file: FileRef;
  /** A result of `fileKeyOf`. */
  readonly key: string;
  /** Where it is, written as in a topic's `files`. */
  readonly path: string;
}

const NONE: readonly never[] = [];
/** A file system gives even an empty file a block. */
const QUOTA_BYTES_MIN = 4096;

/** What a file counts for in a quota. */
export const quotaBytesOf = ({ size }: Pick<FileRef, 'size'>): number =>
  Math.max(size, QUOTA_BYTES_MIN);

/** `rareAt` is the position of a character of the ASCII text that few values have. */
function includesText(bytes: Uint8Array, text: string, rareAt: number): boolean {
  const rare = text.charCodeAt(rareAt);
  for (let at = bytes.indexOf(rare, rareAt); at >= 0; at = bytes.indexOf(rare, at + 1)) {
    let equal = 0;
    while (equal < text.length && bytes[at - rareAt + equal] === text.charCodeAt(equal)) equal++;
    if (equal === text.length) return true;
  }
  return false;
}

/** It parses nothing. JSON can also spell the prefix with escapes, which the next merge of the row would resolve. */
export const mayHaveReferences = (bytes: Uint8Array | null | undefined): bytes is Uint8Array =>
  !!bytes &&
  (includesText(bytes, FILE_ID_PREFIX, FILE_ID_PREFIX.length - 1) ||
    includesText(bytes, '\\u00', 0));

/** Undefined if the bytes are no JSON. */
export function jsonIn(bytes: Uint8Array | null | undefined): unknown {
  try {
    return bytes ? JSON.parse(utf8Decode(bytes)) : undefined;
  } catch {
    return undefined;
  }
}

/** A name that looks like a path is quoted, so that no field can pass for another. */
function pathTo(parent: string, name: string): string {
  if (!/^[^.[\]]+$/.test(name)) return `${parent}[${JSON.stringify(name)}]`;
  return parent === '' ? name : `${parent}.${name}`;
}

/** An object with an id, which may be a reference. */
type Candidate = readonly [value: { readonly id: unknown }, path: string];

const candidatesById = /*@__PURE__*/ new WeakMap<Uint8Array, Map<unknown, Candidate[]>>();

/** @param onlyId - leaves out other files. Further calls with an id and the same `bytes` object parse nothing. */
export function referencesIn(
  bytes: Uint8Array | null | undefined,
  onlyId?: string,
): readonly FoundReference[] {
  if (!bytes) return NONE;
  const candidates = onlyId === undefined ? candidatesIn(bytes) : candidatesWith(onlyId, bytes);
  if (candidates.length === 0) return NONE;
  return candidates.flatMap(([value, path]) => {
    if (!isFileRef(value)) return NONE;
    const { id, name, type, size, hash } = value;
    return { file: { id, name, type, size, hash }, key: fileKeyOf(value), path };
  });
}

function candidatesWith(id: string, bytes: Uint8Array): readonly Candidate[] {
  let byId = candidatesById.get(bytes);
  if (byId === undefined) {
    byId = new Map();
    for (const candidate of candidatesIn(bytes)) {
      const same = byId.get(candidate[0].id) ?? [];
      same.push(candidate);
      byId.set(candidate[0].id, same);
    }
    candidatesById.set(bytes, byId);
  }
  return byId.get(id) ?? NONE;
}

function candidatesIn(bytes: Uint8Array): readonly Candidate[] {
  if (!mayHaveReferences(bytes)) return NONE;
  const found: Candidate[] = [];
  // A Kafka program can nest its JSON more deeply than a recursion could follow.
  const waiting: [value: unknown, path: string][] = [[jsonIn(bytes), '']];
  for (const [value, path] of waiting) {
    if (typeof value !== 'object' || value === null) continue;
    if ('id' in value) found.push([value, path]);
    for (const [name, inner] of Object.entries(value))
      if (typeof inner === 'object')
        waiting.push([inner, Array.isArray(value) ? `${path}[]` : pathTo(path, name)]);
  }
  return found;
}
