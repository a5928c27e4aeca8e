/**
 * Defines `Cryptography`, the interface through which authentication code computes hashes and derives keys, and
 * implements it with WebCrypto (`crypto.subtle`). Browsers provide `crypto.subtle` only to pages that were loaded over
 * https or from localhost.
 */
export type HashName = 'SHA-256' | 'SHA-512';

export interface Cryptography {
  digest(hash: HashName, bytes: Uint8Array): Promise<Uint8Array>;
  /** `key` must not be empty. */
  hmac(hash: HashName, key: Uint8Array, bytes: Uint8Array): Promise<Uint8Array>;
  /** Derives a key of the length of the hash from a password (RFC 8018). */
  pbkdf2(
    hash: HashName,
    password: Uint8Array,
    salt: Uint8Array,
    iterations: number,
  ): Promise<Uint8Array>;
}

/** The part of SubtleCrypto that is used here. The compiler settings of this package have no DOM types. */
export interface SubtleCryptoLike {
  digest(hash: string, bytes: Uint8Array<ArrayBuffer>): Promise<ArrayBuffer>;
  importKey(
    format: 'raw',
    key: Uint8Array<ArrayBuffer>,
    algorithm: { readonly name: string; readonly hash: string },
    isExtractable: boolean,
    uses: ('sign' | 'deriveBits')[],
  ): Promise<unknown>;
  sign(algorithm: string, key: never, bytes: Uint8Array<ArrayBuffer>): Promise<ArrayBuffer>;
  deriveBits(
    algorithm: {
      readonly name: string;
      readonly hash: string;
      readonly salt: Uint8Array<ArrayBuffer>;
      readonly iterations: number;
    },
    key: never,
    bits: number,
  ): Promise<ArrayBuffer>;
}

const BITS: Readonly<Record<HashName, number>> = { 'SHA-256': 256, 'SHA-512': 512 };

/** `subtleOf` is called with each use, because Node loads WebCrypto when a program first touches it. */
export function createWebCryptography(subtleOf: () => SubtleCryptoLike): Cryptography {
  return {
    digest: async (hash, bytes) => new Uint8Array(await subtleOf().digest(hash, unshared(bytes))),
    async hmac(hash, key, bytes) {
      const subtle = subtleOf();
      const imported = await subtle.importKey('raw', unshared(key), { name: 'HMAC', hash }, false, [
        'sign',
      ]);
      return new Uint8Array(await subtle.sign('HMAC', imported as never, unshared(bytes)));
    },
    async pbkdf2(hash, password, salt, iterations) {
      const subtle = subtleOf();
      const algorithm = { name: 'PBKDF2', hash };
      const key = await subtle.importKey('raw', unshared(password), algorithm, false, [
        'deriveBits',
      ]);
      const derivation = { ...algorithm, salt: unshared(salt), iterations };
      return new Uint8Array(await subtle.deriveBits(derivation, key as never, BITS[hash]));
    },
  };
}

/** Copies shared memory, because WebCrypto does not accept it. */
const unshared = (bytes: Uint8Array): Uint8Array<ArrayBuffer> =>
  bytes.buffer instanceof ArrayBuffer ? (bytes as Uint8Array<ArrayBuffer>) : bytes.slice();

/** What a broker stores of a SCRAM password, and the key with which a client proves that it has the password. */
export interface ScramKeys {
  readonly clientKey: Uint8Array;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

/** Derives the keys of RFC 5802 from the salted password. */
export async function deriveScramKeys(
  { digest, hmac }: Cryptography,
  hash: HashName,
  saltedPassword: Uint8Array,
): Promise<ScramKeys> {
  const [clientKey, serverKey] = await Promise.all([
    hmac(hash, saltedPassword, ascii('Client Key')),
    hmac(hash, saltedPassword, ascii('Server Key')),
  ]);
  return { clientKey, storedKey: await digest(hash, clientKey), serverKey };
}

const ascii = (text: string): Uint8Array =>
  Uint8Array.from(text, (character) => character.charCodeAt(0));
