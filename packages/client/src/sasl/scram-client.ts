/**
 * Implements the client side of SCRAM authentication (RFC 5802). The authentication is mutual: the broker must also
 * prove that it knows the user's credentials.
 */
import { createWebCryptography, deriveScramKeys } from '@odradek/ports/cryptography';
import type { Cryptography, HashName } from '@odradek/ports/cryptography';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import {
  bytesToBase64,
  formatClientFinal,
  formatClientFirst,
  parseServerFinal,
  parseServerFirst,
  withProof,
} from '@odradek/protocol/sasl';
import { AuthenticationFailed } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import type { SaslClient } from './sasl-client.ts';

const NONCE_BYTES = 18;
/** Fewer iterations would make the password easy to guess for a server that pretends to be the broker. */
const ITERATIONS_MIN = 4096;
/** A false broker could otherwise keep the client busy. */
const ITERATIONS_MAX = 1_000_000;

/** Throws AuthenticationFailed if the host has no WebCrypto. */
export function cryptographyOf({ subtleCrypto }: Pick<ClientHost, 'subtleCrypto'>): Cryptography {
  if (subtleCrypto !== undefined) return createWebCryptography(() => subtleCrypto);
  throw new AuthenticationFailed(
    'SCRAM needs WebCrypto, which browsers have only in pages that were loaded over https or from localhost',
  );
}

export class ScramClient implements SaslClient {
  readonly #hash: HashName;
  readonly #login: { readonly username: string; readonly password: string };
  readonly #broker: string;
  readonly #cryptography: Cryptography;
  readonly #nonce: string;
  #signature: Uint8Array | undefined;

  constructor(
    host: Pick<ClientHost, 'subtleCrypto' | 'random'>,
    hash: HashName,
    login: { readonly username: string; readonly password: string },
    broker: string,
  ) {
    this.#cryptography = cryptographyOf(host);
    this.#hash = hash;
    this.#login = login;
    this.#broker = broker;
    this.#nonce = bytesToBase64(host.random.bytes(NONCE_BYTES));
  }

  first(): Uint8Array {
    return utf8Encode(formatClientFirst(this.#login.username, this.#nonce).message);
  }

  async next(token: Uint8Array): Promise<Uint8Array | undefined> {
    const message = utf8Decode(token);
    if (this.#signature === undefined) return this.#prove(message);
    const signature = parseServerFinal(message);
    if (signature === undefined || !isEqual(signature, this.#signature))
      throw this.#violation('it did not prove that it knows the user');
    return undefined;
  }

  async #prove(serverFirst: string): Promise<Uint8Array> {
    const challenge = parseServerFirst(serverFirst);
    if (
      challenge === undefined ||
      !challenge.nonce.startsWith(this.#nonce) ||
      challenge.nonce === this.#nonce ||
      challenge.iterations < ITERATIONS_MIN ||
      challenge.iterations > ITERATIONS_MAX
    )
      throw this.#violation('its SCRAM challenge is invalid');
    const { nonce, salt, iterations } = challenge;
    const { username, password } = this.#login;
    const { hmac, pbkdf2 } = this.#cryptography;
    const salted = await pbkdf2(this.#hash, utf8Encode(password), salt, iterations);
    const keys = await deriveScramKeys(this.#cryptography, this.#hash, salted);
    const withoutProof = formatClientFinal(nonce);
    const { bare } = formatClientFirst(username, this.#nonce);
    const signed = utf8Encode(`${bare},${serverFirst},${withoutProof}`);
    const signature = await hmac(this.#hash, keys.storedKey, signed);
    this.#signature = await hmac(this.#hash, keys.serverKey, signed);
    const proof = keys.clientKey.map((byte, index) => byte ^ signature[index]!);
    return utf8Encode(withProof(withoutProof, proof));
  }

  #violation(reason: string): AuthenticationFailed {
    return new AuthenticationFailed(`${this.#broker} is not trusted: ${reason}`, {
      broker: this.#broker,
    });
  }
}

const isEqual = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, index) => byte === b[index]);
