/**
 * Reads keys and certificates from PKCS #12 files (RFC 7292), as written by Java's keytool and OpenSSL.
 *
 * This module is used instead of Node's TLS option `pfx`, which has two problems. It cannot read a file that has no
 * private key. And when a server verifies clients, `pfx` makes it trust every certificate in the file as a CA.
 */
import {
  createDecipheriv,
  createHash,
  createHmac,
  createPrivateKey,
  getCipherInfo,
  pbkdf2Sync,
  timingSafeEqual,
} from 'node:crypto';
import {
  DerError,
  Tag,
  childrenOf,
  present,
  readInteger,
  readNodes,
  readObjectIdentifier,
  type DerNode,
} from './der.ts';
import { ITERATIONS_MAX, PBES2, iterationsOfKey } from './key-cost.ts';
import { toPem } from './pem.ts';

export interface Pkcs12Content {
  /** The private key in PEM, without encryption. Undefined in a truststore. */
  readonly key: string | undefined;
  /** All certificates in PEM, in the order of the file. */
  readonly certificates: readonly string[];
}

/** The password of the file or of the key in it is wrong. */
export class WrongPassword extends Error {
  override readonly name = 'WrongPassword';
}

const DATA = '1.2.840.113549.1.7.1';
const ENCRYPTED_DATA = '1.2.840.113549.1.7.6';
const KEY_BAG = '1.2.840.113549.1.12.10.1.1';
const SHROUDED_KEY_BAG = '1.2.840.113549.1.12.10.1.2';
const CERTIFICATE_BAG = '1.2.840.113549.1.12.10.1.3';
const SHA1_AND_3DES = '1.2.840.113549.1.12.1.3';

const HASHES: Readonly<Record<string, string>> = {
  '1.3.14.3.2.26': 'sha1',
  '2.16.840.1.101.3.4.2.1': 'sha256',
  '2.16.840.1.101.3.4.2.2': 'sha384',
  '2.16.840.1.101.3.4.2.3': 'sha512',
};
const HMACS: Readonly<Record<string, string>> = {
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
};
const CIPHERS: Readonly<Record<string, { readonly name: string; readonly keyBytes: number }>> = {
  '1.2.840.113549.3.7': { name: 'des-ede3-cbc', keyBytes: 24 },
  '2.16.840.1.101.3.4.1.2': { name: 'aes-128-cbc', keyBytes: 16 },
  '2.16.840.1.101.3.4.1.22': { name: 'aes-192-cbc', keyBytes: 24 },
  '2.16.840.1.101.3.4.1.42': { name: 'aes-256-cbc', keyBytes: 32 },
};

/** A file derives a key for its checksum, one for its certificates and one for its private key. */
const DERIVATIONS_OF_A_FILE = 3;
/** Writers put the parts of a long octet string side by side, and not into each other. */
const OCTET_DEPTH_MAX = 8;

/** Charges one derivation of a key to the limit of the file, and returns its iterations. */
type Charge = (iterations: number) => number;

/** A file can have any number of encrypted parts, so their sum has a limit, too. */
function chargeUpTo(iterationsMax: number): Charge {
  let left = DERIVATIONS_OF_A_FILE * iterationsMax;
  return (iterations) => {
    left -= iterations;
    if (iterations < 1 || iterations > iterationsMax || left < 0)
      throw new DerError('has an invalid number of iterations');
    return iterations;
  };
}

/**
 * `keyPassword` is for files whose key has a password of its own. Throws WrongPassword or DerError.
 *
 * Without a password the integrity of the file is not checked, as in Java.
 */
export function readPkcs12(
  file: Uint8Array,
  password: string | undefined,
  keyPassword: string | undefined = password,
  iterationsMax: number = ITERATIONS_MAX,
): Pkcs12Content {
  const charge = chargeUpTo(iterationsMax);
  const [, authSafe, mac] = childrenOf(readNodes(file)[0]);
  const content = contentOf(authSafe, DATA);
  if (mac !== undefined && password !== undefined) checkMac(mac, content, password, charge);
  let key: string | undefined;
  const certificates: string[] = [];
  for (const part of childrenOf(readNodes(content)[0])) {
    for (const bag of childrenOf(readNodes(openPart(part, password, charge))[0])) {
      const [type, value] = childrenOf(bag);
      const [inner] = childrenOf(value);
      switch (readObjectIdentifier(type)) {
        case KEY_BAG:
          key ??= toPem('PRIVATE KEY', present(inner).whole);
          break;
        case SHROUDED_KEY_BAG:
          key ??= openKey(present(inner), keyPassword, charge);
          break;
        case CERTIFICATE_BAG: {
          const [octets] = childrenOf(childrenOf(inner)[1]);
          certificates.push(toPem('CERTIFICATE', present(octets, Tag.OCTET_STRING).content));
          break;
        }
      }
    }
  }
  return { key, certificates };
}

function openPart(part: DerNode, password: string | undefined, charge: Charge): Uint8Array {
  const [type] = childrenOf(part);
  if (readObjectIdentifier(type) !== ENCRYPTED_DATA) return contentOf(part, DATA);
  const [, encrypted] = childrenOf(childrenOf(childrenOf(part)[1])[0]);
  const [, algorithm, data] = childrenOf(encrypted);
  if (password === undefined) throw new WrongPassword('the file needs a password');
  // The data has an implicit tag in place of the tag for octet strings.
  return decrypt(cipherOf(present(algorithm), password, charge), octetsOf(present(data)));
}

/** Returns the octets in a ContentInfo of this type. */
function contentOf(info: DerNode | undefined, type: string): Uint8Array {
  const [contentType, content] = childrenOf(info);
  if (readObjectIdentifier(contentType) !== type)
    throw new DerError('is signed or encrypted with a certificate, which is not supported');
  return octetsOf(present(childrenOf(content)[0]));
}

/** Long octet strings may consist of several parts. */
function octetsOf(node: DerNode, depth = 0): Uint8Array {
  if ((node.tag & 0x20) === 0) return node.content;
  if (depth === OCTET_DEPTH_MAX) throw new DerError('is nested too deeply');
  return Buffer.concat(childrenOf(node).map((part) => octetsOf(part, depth + 1)));
}

/** Node can decrypt the key, because it has the structure of an encrypted PKCS #8 key. */
function openKey(encrypted: DerNode, password: string | undefined, charge: Charge): string {
  if (password === undefined) throw new WrongPassword('the private key needs a password');
  charge(iterationsOfKey(encrypted.whole));
  try {
    return createPrivateKey({
      key: Buffer.from(encrypted.whole),
      format: 'der',
      type: 'pkcs8',
      passphrase: password,
    })
      .export({ type: 'pkcs8', format: 'pem' })
      .toString();
  } catch (cause) {
    throw new WrongPassword('the private key cannot be decrypted', { cause });
  }
}

function decrypt({ name, key, iv }: Cipher, data: Uint8Array): Uint8Array {
  if (iv.length !== getCipherInfo(name)?.ivLength)
    throw new DerError('has an unexpected structure');
  const decipher = createDecipheriv(name, key, iv);
  try {
    return Buffer.concat([decipher.update(data), decipher.final()]);
  } catch (cause) {
    throw new WrongPassword('the certificates cannot be decrypted', { cause });
  }
}

interface Cipher {
  readonly name: string;
  readonly key: Uint8Array;
  readonly iv: Uint8Array;
}

function cipherOf(algorithm: DerNode, password: string, charge: Charge): Cipher {
  const [type, parameters] = childrenOf(algorithm);
  const identifier = readObjectIdentifier(type);
  if (identifier === SHA1_AND_3DES) {
    const [salt, count] = childrenOf(parameters);
    const rounds = charge(readInteger(count));
    const derive = (purpose: number, length: number): Uint8Array =>
      deriveKey('sha1', password, present(salt).content, rounds, purpose, length);
    return { name: 'des-ede3-cbc', key: derive(1, 24), iv: derive(2, 8) };
  }
  const [derivation, encryption] = identifier === PBES2 ? childrenOf(parameters) : [];
  const [cipherType, iv] = encryption === undefined ? [] : childrenOf(encryption);
  const cipher = cipherType && CIPHERS[readObjectIdentifier(cipherType)];
  if (cipher === undefined)
    throw new DerError(
      'has an old encryption that is not supported: write the file again with a current keytool or openssl',
    );
  const [salt, count, ...rest] = childrenOf(childrenOf(derivation)[1]);
  const pseudoRandom = rest.find((it) => it.tag === Tag.SEQUENCE);
  const hash =
    pseudoRandom === undefined ? 'sha1' : HMACS[readObjectIdentifier(childrenOf(pseudoRandom)[0])];
  if (hash === undefined) throw new DerError('has a key derivation that is not supported');
  return {
    name: cipher.name,
    key: pbkdf2Sync(
      password,
      present(salt).content,
      charge(readInteger(count)),
      cipher.keyBytes,
      hash,
    ),
    iv: present(iv).content,
  };
}

function checkMac(mac: DerNode, content: Uint8Array, password: string, charge: Charge): void {
  const [digestInfo, salt, count] = childrenOf(mac);
  const [algorithm, digest] = childrenOf(digestInfo);
  const hash = HASHES[readObjectIdentifier(childrenOf(algorithm)[0])];
  if (hash === undefined) throw new DerError('has a checksum that is not supported');
  const expected = present(digest, Tag.OCTET_STRING).content;
  // The work for the key grows with this length.
  if (expected.length !== createHash(hash).digest().length)
    throw new DerError('has a checksum of the wrong length');
  const rounds = charge(count === undefined ? 1 : readInteger(count));
  const key = deriveKey(hash, password, present(salt).content, rounds, 3, expected.length);
  const actual = createHmac(hash, key).update(content).digest();
  if (!timingSafeEqual(actual, expected))
    throw new WrongPassword('the password does not fit the file');
}

/** RFC 7292, appendix B.2. `purpose` is 1 for a key, 2 for an initialization vector and 3 for a MAC. */
function deriveKey(
  hash: string,
  password: string,
  salt: Uint8Array,
  rounds: number,
  purpose: number,
  length: number,
): Uint8Array {
  const blockBytes = hash === 'sha384' || hash === 'sha512' ? 128 : 64;
  const secret = Buffer.from(`${password}\0`, 'utf16le').swap16();
  const input = Buffer.concat([fill(salt, blockBytes), fill(secret, blockBytes)]);
  const output: Uint8Array[] = [];
  for (let bytes = 0; bytes < length;) {
    let digest = createHash(hash).update(Buffer.alloc(blockBytes, purpose)).update(input).digest();
    for (let round = 1; round < rounds; round += 1)
      digest = createHash(hash).update(digest).digest();
    output.push(digest);
    bytes += digest.length;
    const step = fill(digest, blockBytes).subarray(0, blockBytes);
    for (let at = 0; at < input.length; at += blockBytes)
      addOne(input.subarray(at, at + blockBytes), step);
  }
  return Buffer.concat(output).subarray(0, length);
}

/** Repeats the bytes up to a multiple of the block size. */
const fill = (bytes: Uint8Array, blockBytes: number): Buffer =>
  bytes.length === 0
    ? Buffer.alloc(0)
    : Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes);

/** block = block + step + 1, as numbers with the highest byte first. */
function addOne(block: Uint8Array, step: Uint8Array): void {
  let carry = 1;
  for (let at = block.length - 1; at >= 0; at -= 1) {
    carry += block[at]! + step[at]!;
    block[at] = carry & 0xff;
    carry >>= 8;
  }
}
