/** Makes the id and the hash of a file. A device does both offline, and a server checks both. */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import type { Random } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol/core';
import { FILE_ID_PREFIX, isFileId, type FileRef } from './reference.ts';

/** A hash over blocks lets each host use its native SHA-256, which takes no stream in a browser, and lets an upload go on elsewhere. */
export const BLOCK_BYTES: number = 2 ** 20;

const NONCE_BYTES = 12;
const TAG_DIGITS = 32;
const GROUP_DIGITS = 3;
const CHECK_DIGITS = 5;
/** The first digit of a nonce tells whether it ends with check digits, or is of a file that server code has attached. */
const CHECKED = 'c';
const UNCHECKED = '0';
const FROM_SERVER_CODE = '5';

const tagOf = (...parts: readonly unknown[]): string =>
  bytesToHex(sha256(utf8Encode(JSON.stringify(parts)))).slice(0, TAG_DIGITS);

/** All ids of an owner begin with this, and so do those of one in 4,096 others. A store finds a user's files by it. */
export const idPrefixOf = (owner: string | null): string =>
  FILE_ID_PREFIX + tagOf('group', owner).slice(0, GROUP_DIGITS);

const idOf = (nonce: string, owner: string | null): string =>
  idPrefixOf(owner) + nonce + tagOf('owner', nonce, owner);

const nonceOf = (id: string): string => id.slice(FILE_ID_PREFIX.length + GROUP_DIGITS, -TAG_DIGITS);

/** What a device has attached, and where. */
export interface Attached extends Pick<FileRef, 'type' | 'size' | 'hash'> {
  readonly room: string;
}

function withCheckDigits(nonce: string, { room, type, size, hash }: Attached): string {
  const start = CHECKED + nonce.slice(1, -CHECK_DIGITS);
  return start + tagOf('check', start, room, type, size, hash).slice(0, CHECK_DIGITS);
}

/**
 * The *owner* is the user who attaches the file, or null for server code. Nobody can make an id that fits two owners.
 * With `attached`, the id gets check digits for `isAsAttached`.
 */
export function newFileId(
  random: Pick<Random, 'bytes'>,
  owner: string | null,
  attached?: Attached,
): string {
  const nonce = UNCHECKED + bytesToHex(random.bytes(NONCE_BYTES)).slice(GROUP_DIGITS + 1);
  return idOf(attached ? withCheckDigits(nonce, attached) : nonce, owner);
}

export const newServerFileId = (random: Pick<Random, 'bytes'>, owner: string | null): string =>
  idOf(FROM_SERVER_CODE + nonceOf(newFileId(random, owner)).slice(1), owner);

/** Such a file was complete before it had a reference, so no upload is to be expected. */
export const isFromServerCode = (id: string): boolean =>
  nonceOf(id).startsWith(FROM_SERVER_CODE) || isOwnerOf(null, id);

export const isOwnerOf = (owner: string | null, id: string): boolean =>
  id === idOf(nonceOf(id), owner);

/** False if the reference was changed, or taken to another room. No device would ever upload such a file. */
export function isAsAttached(room: string, file: FileRef): boolean {
  const nonce = nonceOf(file.id);
  return !nonce.startsWith(CHECKED) || nonce === withCheckDigits(nonce, { ...file, room });
}

/** Takes the SHA-256 of each block. An empty file has no block. */
export function hashOfBlocks(digests: Iterable<Uint8Array>): string {
  const hash = sha256.create();
  for (const digest of digests) hash.update(digest);
  return bytesToHex(hash.digest());
}

/** The *key* of a file is its id with a digest of its content's description. Two references name one file if their keys are equal. */
export const fileKeyOf = ({ id, type, size, hash }: Omit<FileRef, 'name'>): string =>
  `${id}-${tagOf('content', type, size, hash)}`;

export const idInFileKey = (key: string): string => key.slice(0, -TAG_DIGITS - 1);

export const isFileKey = (text: string): boolean =>
  isFileId(idInFileKey(text)) && /-[\da-f]{32}$/.test(text);
