/** Signs with a key that only the servers of one app have, if they were given the same secret. */
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { joinedCopy } from '@odradek/ports/joined';
import { utf8Encode } from '@odradek/protocol/utf8';

export const SIGNATURE_BYTES = 32;

export class PeerKey {
  readonly #key: Uint8Array;

  constructor(secret: string, appId: string) {
    this.#key = hmac(sha256, utf8Encode(secret), utf8Encode(appId));
  }

  sign(purpose: string, bytes: Uint8Array): Uint8Array {
    return hmac(sha256, this.#key, joinedCopy([utf8Encode(`${purpose}\n`), bytes]));
  }

  /** Takes the same time wherever the signature differs. */
  hasSigned(purpose: string, bytes: Uint8Array, signature: Uint8Array): boolean {
    if (signature.length !== SIGNATURE_BYTES) return false;
    const expected = this.sign(purpose, bytes);
    return expected.reduce((bits, byte, at) => bits | (byte ^ signature[at]!), 0) === 0;
  }
}
