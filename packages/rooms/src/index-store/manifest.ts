/** The file that says which runs make up an index: a version, a checksum, and JSON. Other files in its folder are garbage. */
import type { Crc32c } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { bytesOf, wordsOf } from './entries.ts';
import type { HashKey } from './keyed-hash.ts';
import { DamagedIndex } from './partition-index.ts';
import type { RunSummary } from './run-file.ts';

/** It has the machine's byte order, as the runs have. So a machine with the other order rebuilds the index. */
const VERSION = 1;
const HEADER_BYTES = 8;

/** What was known at a call of `advance`. */
export interface Progress {
  readonly checkpoint: unknown;
  readonly logStart: number;
  readonly hasRows: boolean;
}

export interface Manifest extends Progress {
  readonly hashKey: HashKey;
  /** Oldest first. */
  readonly runs: readonly RunSummary[];
}

export function encodeManifest(manifest: Manifest, crc32c: Crc32c): Uint8Array {
  const json = utf8Encode(JSON.stringify(manifest));
  const bytes = new Uint8Array(HEADER_BYTES + json.length);
  bytes.set(bytesOf(Uint32Array.of(VERSION, crc32c(json))));
  bytes.set(json, HEADER_BYTES);
  return bytes;
}

export function decodeManifest(bytes: Uint8Array, crc32c: Crc32c): Manifest {
  const [version, checksum] = wordsOf(bytes.subarray(0, HEADER_BYTES));
  const json = bytes.subarray(HEADER_BYTES);
  if (version !== VERSION) throw new DamagedIndex(`the version ${version} is unknown`);
  if (checksum !== crc32c(json)) throw new DamagedIndex('the manifest has a wrong checksum');
  return JSON.parse(utf8Decode(json)) as Manifest;
}
