/**
 * Finds out how much work the decryption of a private key takes (PKCS #8, RFC 5958). The key itself says how often its
 * password is hashed, and Node does that without a limit and without a pause.
 */
import { DerError, Tag, childrenOf, readInteger, readNodes, readObjectIdentifier } from './der.ts';

export const PBES2 = '1.2.840.113549.1.5.13';
const PBKDF2 = '1.2.840.113549.1.5.12';
const SCRYPT = '1.3.6.1.4.1.11591.4.11';

/** A higher number comes from a damaged or a hostile file, and would keep the broker busy. */
export const ITERATIONS_MAX = 5_000_000;

/** Returns 0 for a key without encryption. Throws DerError if the key is damaged. */
export function iterationsOfKey(der: Uint8Array): number {
  const [algorithm] = childrenOf(readNodes(der)[0]);
  // Keys without encryption begin with their version.
  if (algorithm?.tag === Tag.INTEGER) return 0;
  const [scheme, parameters] = childrenOf(algorithm);
  // All older schemes have a salt and a count.
  if (readObjectIdentifier(scheme) !== PBES2) return readInteger(childrenOf(parameters)[1]);
  const [derivation, settings] = childrenOf(childrenOf(parameters)[0]);
  const [, count, blockSize, parallelism] = childrenOf(settings);
  switch (readObjectIdentifier(derivation)) {
    case PBKDF2:
      return readInteger(count);
    case SCRYPT:
      return readInteger(count) * readInteger(blockSize) * readInteger(parallelism);
    default:
      throw new DerError('has a key derivation that is not supported');
  }
}
