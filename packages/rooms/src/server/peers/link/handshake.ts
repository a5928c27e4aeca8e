/**
 * Both ends send a nonce. The caller then signs the two, and the callee signs only if that was right, so a stranger
 * gets nothing to guess the secret from. The signatures name the callee, so they are of no use at another server.
 */
import type { Random } from '@odradek/ports';
import { joinedCopy } from '@odradek/ports/joined';
import { SIGNATURE_BYTES, type PeerKey } from './peer-key.ts';

/** Of a nonce and of a signature. */
export const HANDSHAKE_BYTES = SIGNATURE_BYTES;

export type Role = 'caller' | 'callee';

export class Handshake {
  readonly nonce: Uint8Array;
  readonly role: Role;
  isDone = false;
  readonly #key: PeerKey;
  readonly #calleeId: string;
  #nonces: Uint8Array | undefined;

  constructor(key: PeerKey, random: Random, role: Role, calleeId: string) {
    this.nonce = random.bytes(HANDSHAKE_BYTES);
    this.role = role;
    this.#key = key;
    this.#calleeId = calleeId;
  }

  /** Returns the answer, if one is due. Throws if the other end is no peer. */
  take(bytes: Uint8Array): Uint8Array | undefined {
    if (bytes.length !== HANDSHAKE_BYTES) throw new Error('the other end is no room server');
    const isCaller = this.role === 'caller';
    if (this.#nonces === undefined) {
      this.#nonces = joinedCopy(isCaller ? [this.nonce, bytes] : [bytes, this.nonce]);
      return isCaller ? this.#key.sign(this.#purposeOf('caller'), this.#nonces) : undefined;
    }
    if (!this.#key.hasSigned(this.#purposeOf(isCaller ? 'callee' : 'caller'), this.#nonces, bytes))
      throw new Error('the other end has another secret or app, or looks for another server');
    this.isDone = true;
    return isCaller ? undefined : this.#key.sign(this.#purposeOf('callee'), this.#nonces);
  }

  #purposeOf(role: Role): string {
    return `link ${role} ${this.#calleeId}`;
  }
}
