/** The keys of a file's objects. docs/internals/files-storage.md describes them. */
import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { BLOCK_BYTES, fileKeyOf } from '../../../files/identity.ts';
import { isFileId, type FileRef } from '../../../files/reference.ts';

export const PART_BYTES: number = 4 * BLOCK_BYTES;
export const DIGEST_BYTES = 32;

/** Has the bytes from `start` to `end`, followed by the digests of their blocks, and since format 2 by their checksums. */
export interface Part {
  readonly kind: 'part';
  readonly tag: string;
  readonly attempt: number;
  readonly start: number;
  readonly end: number;
  /** It is in the key, so writing a part again never changes the file's bytes. */
  readonly hash: string;
}

/** An object of a file. The *tag* keeps apart references that have one id, but describe different contents. */
export type Entry =
  | Part
  | { readonly kind: 'gone' }
  | { readonly kind: 'manifest'; readonly tag: string }
  | { readonly kind: 'rejected'; readonly tag: string; readonly attempt: number }
  | { readonly kind: 'retired'; readonly tag: string }
  | { readonly kind: 'unused'; readonly sinceMs: number };

/** The parts that server code writes are stored before their tag is known. */
export const WRITTEN: Pick<Part, 'tag' | 'attempt'> = { tag: 'written', attempt: 0 };

export const GONE: Entry = { kind: 'gone' };

export const tagOf = (file: FileRef): string => fileKeyOf(file).slice(file.id.length + 1);

export function nameOf(entry: Entry): string {
  switch (entry.kind) {
    case 'gone':
      return 'gone';
    case 'manifest':
      return `manifest-${entry.tag}`;
    case 'part':
      return `part-${entry.tag}-${entry.attempt}-${entry.start}-${entry.end}-${entry.hash}`;
    case 'rejected':
      return `rejected-${entry.tag}-${entry.attempt}`;
    case 'retired':
      return `retired-${entry.tag}`;
    case 'unused':
      return `unused-${entry.sinceMs}`;
  }
}

/** Undefined for a name that this version does not write. */
export function entryOf(name: string): Entry | undefined {
  const [kind = '', tag = '', attempt, start, end, hash = ''] = name.split('-');
  const candidates: readonly Entry[] = [
    GONE,
    { kind: 'manifest', tag },
    { kind: 'part', tag, attempt: Number(attempt), start: Number(start), end: Number(end), hash },
    { kind: 'rejected', tag, attempt: Number(attempt) },
    { kind: 'retired', tag },
    { kind: 'unused', sinceMs: Number(tag) },
  ];
  return candidates.find((entry) => entry.kind === kind && nameOf(entry) === name);
}

/** All keys of an app's files begin with this. */
export const prefixOfApp = (appName: string): string => `app-${appName}/`;

/** File systems limit the length of a name, so a long one goes on in a further folder. */
const CONTINUED = '-/';
const KEY = /^((?:[\da-f]{128}-\/)*(?:[\da-f]{2})+)\/([^/]+)\/([^/]+)$/;

export function prefixOfRoom(appName: string, room: string): string {
  const pieces = bytesToHex(utf8Encode(room)).match(/.{1,128}/g);
  if (pieces === null) throw new RangeError('the name of a room cannot be empty');
  return `${prefixOfApp(appName)}${pieces.join(CONTINUED)}/`;
}

export function prefixOfFile(appName: string, room: string, id: string): string {
  if (!isFileId(id)) throw new RangeError('this is not the id of a file');
  return `${prefixOfRoom(appName, room)}${id}/`;
}

/** Undefined if the object belongs to no file. */
export function parseKey(
  appName: string,
  key: string,
): { readonly room: string; readonly id: string; readonly entry: Entry | undefined } | undefined {
  const [, digits = '', id, name = ''] = KEY.exec(key.slice(prefixOfApp(appName).length)) ?? [];
  if (!isFileId(id)) return undefined;
  const room = utf8Decode(hexToBytes(digits.replaceAll(CONTINUED, '')));
  return { room, id, entry: entryOf(name) };
}
