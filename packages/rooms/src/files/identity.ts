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

const tagOf = (...parts: readonly unknown[]): string =>
  bytesToHex(sha256(utf8Encode(JSON.stringify(parts)))).slice(0, TAG_DIGITS);

/** All ids of an owner begin with this, and so do those of one in 4,096 others. A store finds a user's files by it. */
export const idPrefixOf = (owner: string | null): string =>
  FILE_ID_PREFIX + tagOf('group', owner).slice(0, GROUP_DIGITS);

const idOf = (nonce: string, owner: string | null): string =>
  idPrefixOf(owner) + nonce + tagOf('owner', nonce, owner);

/** The *owner* is the user who attaches the file, or null for server code. Nobody can make an id that fits two owners. */
export const newFileId = (random: Pick<Random, 'bytes'>, owner: string | null): string =>
  idOf(bytesToHex(random.bytes(NONCE_BYTES)).slice(GROUP_DIGITS), owner);

export const isOwnerOf = (owner: string | null, id: string): boolean =>
  id === idOf(id.slice(FILE_ID_PREFIX.length + GROUP_DIGITS, -TAG_DIGITS), owner);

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
