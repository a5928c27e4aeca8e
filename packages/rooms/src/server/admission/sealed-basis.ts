/**
 * A page keeps the basis of a write as the write's proof. The basis can name hidden rows, so it is encrypted, and its length
 * does not depend on their number. The signature comes first, and is also the nonce of the cipher.
 */
import { expand } from '@noble/hashes/hkdf.js';
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, concatBytes, hexToBytes } from '@noble/hashes/utils.js';
import { base64ToBytes, bytesToBase64 } from '@odradek/protocol/base64';
import { utf8Encode } from '@odradek/protocol/utf8';
import { TAG_BYTES } from '../log/row-versions.ts';
import { DIGEST_BYTES, type Basis, type ListedVersion } from './basis.ts';
import { isSameSignature, type Prover } from './proofs.ts';
import type { SentWrite } from './validate-form.ts';

const SIGNATURE_BYTES = 12;
const OFFSET_BYTES = 7;
const HEAD_BYTES = 1 + 2 * DIGEST_BYTES;
const VERSION_BYTES = 1 + OFFSET_BYTES + TAG_BYTES;

const [HAS_MORE, IS_GUARDED, TAKES_KEY] = [1, 2, 4];
const [IS_LISTED, IS_ANCESTOR, IS_RESENDABLE] = [1, 2, 4];

type Name = Pick<SentWrite, 'topic' | 'room' | 'sequence'>;

const keyOf = ({ services, writer }: Prover, { topic, room, sequence }: Name): Uint8Array =>
  sha256(
    utf8Encode(JSON.stringify(['basis', services.logs.secret, topic, room, writer.key, sequence])),
  );

const signatureOf = (key: Uint8Array, plain: Uint8Array): Uint8Array =>
  hmac(sha256, key, plain).subarray(0, SIGNATURE_BYTES);

/** Encrypts and decrypts. */
const ciphered = (key: Uint8Array, nonce: Uint8Array, bytes: Uint8Array): Uint8Array =>
  expand(sha256, key, nonce, bytes.length).map((byte, at) => byte ^ bytes[at]!);

export function sealBasis(prover: Prover, write: Name, basis: Basis, listedMax: number): string {
  const plain = new Uint8Array(HEAD_BYTES + listedMax * VERSION_BYTES);
  plain[0] =
    (basis.hasMore ? HAS_MORE : 0) |
    (basis.isGuarded ? IS_GUARDED : 0) |
    (basis.takesKey ? TAKES_KEY : 0);
  plain.set(hexToBytes(basis.written + basis.versions), 1);
  for (const [index, { offset, tag, isAncestor, isResendable }] of basis.listed.entries()) {
    const at = HEAD_BYTES + index * VERSION_BYTES;
    plain[at] = IS_LISTED | (isAncestor ? IS_ANCESTOR : 0) | (isResendable ? IS_RESENDABLE : 0);
    plain.set(hexToBytes(offset.toString(16).padStart(2 * OFFSET_BYTES, '0') + tag), at + 1);
  }
  const key = keyOf(prover, write);
  const signature = signatureOf(key, plain);
  return bytesToBase64(concatBytes(signature, ciphered(key, signature, plain)));
}

/** Undefined unless a server of this app has sealed it for this write. */
export function openBasis(prover: Prover, write: Name, proof: string): Basis | undefined {
  const sealed = base64ToBytes(proof);
  if (sealed === undefined || sealed.length < SIGNATURE_BYTES + HEAD_BYTES) return undefined;
  const key = keyOf(prover, write);
  const signature = sealed.subarray(0, SIGNATURE_BYTES);
  const plain = ciphered(key, signature, sealed.subarray(SIGNATURE_BYTES));
  if (!isSameSignature(bytesToHex(signatureOf(key, plain)), bytesToHex(signature)))
    return undefined;
  const hexAt = (at: number, length: number): string => bytesToHex(plain.subarray(at, at + length));
  const has = (at: number, flag: number): boolean => ((plain[at] ?? 0) & flag) !== 0;
  const listed: ListedVersion[] = [];
  for (let at = HEAD_BYTES; has(at, IS_LISTED); at += VERSION_BYTES)
    listed.push({
      offset: Number.parseInt(hexAt(at + 1, OFFSET_BYTES), 16),
      tag: hexAt(at + 1 + OFFSET_BYTES, TAG_BYTES),
      isAncestor: has(at, IS_ANCESTOR),
      isResendable: has(at, IS_RESENDABLE),
    });
  return {
    written: hexAt(1, DIGEST_BYTES),
    versions: hexAt(1 + DIGEST_BYTES, DIGEST_BYTES),
    listed,
    hasMore: has(0, HAS_MORE),
    isGuarded: has(0, IS_GUARDED),
    ...(has(0, TAKES_KEY) && { takesKey: true }),
  };
}
