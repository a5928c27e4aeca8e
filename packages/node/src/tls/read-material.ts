/** Converts a listener's ssl.* settings to Node's TLS options. If a setting is wrong, the error says what to change. */
import { X509Certificate, createPrivateKey, type KeyObject } from 'node:crypto';
import { stat } from 'node:fs/promises';
import type { BrokerConfig } from '@odradek/broker';
import {
  DerError,
  ITERATIONS_MAX,
  iterationsOfKey,
  type TlsMaterial,
} from '@odradek/transport/tls';
import { BrokerConfigError } from '../running-broker.ts';
import { opensslCipher } from './cipher-suites.ts';
import { parsePemStore, readStore, type StoreContent } from './store-file.ts';

/** The keys that name stores. Clients have the same ones as brokers. */
export type StoreConfig = Pick<
  BrokerConfig,
  | 'ssl.keystore.location'
  | 'ssl.keystore.type'
  | 'ssl.keystore.password'
  | 'ssl.keystore.key'
  | 'ssl.keystore.certificate.chain'
  | 'ssl.key.password'
  | 'ssl.truststore.location'
  | 'ssl.truststore.type'
  | 'ssl.truststore.password'
  | 'ssl.truststore.certificates'
>;

const STORE_BYTES_MAX = 16 * 1024 * 1024;
/** Real chains have two to four certificates. Each further one takes a search through the whole keystore. */
const CHAIN_LENGTH_MAX = 32;

/** The files whose content is part of the material. */
export const filesOf = (config: BrokerConfig): readonly string[] =>
  [config['ssl.keystore.location'], config['ssl.truststore.location']].filter((it) => it !== null);

/** @throws BrokerConfigError with a message that says what to do */
export async function readMaterial(config: BrokerConfig): Promise<TlsMaterial> {
  await Promise.all(filesOf(config).map(checkFile));
  const identity = await readIdentity(config);
  const authorities = await readTruststore(config);
  const protocols = config['ssl.enabled.protocols'];
  return {
    ...identity,
    // Set even if it is empty, because without `ca` Node trusts its own list of public authorities.
    ca: [...authorities],
    ...ciphersOf(config),
    minVersion: protocols.includes('TLSv1.2') ? 'TLSv1.2' : 'TLSv1.3',
    maxVersion: protocols.includes('TLSv1.3') ? 'TLSv1.3' : 'TLSv1.2',
  };
}

/** An admin client can set these paths. A device or a pipe could be read without end. */
async function checkFile(path: string): Promise<void> {
  // The read explains why a file is missing.
  const found = await stat(path).catch(() => undefined);
  if (found !== undefined && (!found.isFile() || found.size > STORE_BYTES_MAX))
    throw new BrokerConfigError(
      `${path} cannot be a keystore or a truststore: use a regular file of at most ${STORE_BYTES_MAX} bytes`,
    );
}

/** The private key and its certificates. */
export const readIdentity = async (
  config: StoreConfig,
): Promise<Pick<TlsMaterial, 'key' | 'cert'>> =>
  identityFrom(await readKeystore(config), config['ssl.key.password']);

async function readKeystore(config: StoreConfig): Promise<StoreContent> {
  const path = config['ssl.keystore.location'];
  const key = config['ssl.keystore.key'];
  const chain = config['ssl.keystore.certificate.chain'];
  if (path !== null) {
    if (key !== null || chain !== null)
      throw new BrokerConfigError(
        'ssl.keystore.location and ssl.keystore.key are both set: remove one of them',
      );
    return readStore({
      path,
      type: config['ssl.keystore.type'],
      password: config['ssl.keystore.password'],
      keyPassword: config['ssl.key.password'],
      keys: 'ssl.keystore',
    });
  }
  if (key === null || chain === null)
    throw new BrokerConfigError(
      'TLS needs a certificate: set ssl.keystore.location, or ssl.keystore.key and ssl.keystore.certificate.chain',
    );
  return {
    key: parsePemStore(key).key,
    certificates: parsePemStore(chain).certificates,
  };
}

/** The trusted authorities. Empty without a truststore. */
export async function readTruststore(config: StoreConfig): Promise<readonly string[]> {
  const path = config['ssl.truststore.location'];
  const text = config['ssl.truststore.certificates'];
  if (path === null && text === null) return [];
  if (path !== null && text !== null)
    throw new BrokerConfigError(
      'ssl.truststore.location and ssl.truststore.certificates are both set: remove one of them',
    );
  const { certificates } =
    path === null
      ? parsePemStore(text!)
      : await readStore({
          path,
          type: config['ssl.truststore.type'],
          password: config['ssl.truststore.password'],
          keyPassword: null,
          keys: 'ssl.truststore',
        });
  const name = path === null ? 'ssl.truststore.certificates' : `ssl.truststore.location=${path}`;
  if (certificates.length === 0)
    throw new BrokerConfigError(`${name}: there is no certificate in it`);
  for (const it of certificates) parseCertificate(it, name);
  return certificates;
}

/** Checks that the key fits the certificate, and puts the chain in the order in which TLS sends it. */
function identityFrom(
  { key, certificates }: StoreContent,
  password: string | null,
): Pick<TlsMaterial, 'key' | 'cert'> {
  if (key === undefined || certificates.length === 0)
    throw new BrokerConfigError(
      `the keystore has no ${key === undefined ? 'private key' : 'certificate'}: it needs both`,
    );
  const privateKey = parseKey(key, password);
  const parsed = certificates.map((it) => parseCertificate(it, 'the keystore'));
  const own = parsed.find((it) => it.checkPrivateKey(privateKey));
  if (own === undefined)
    throw new BrokerConfigError(
      'the private key in the keystore does not fit its certificate: use the key with which the certificate was requested',
    );
  const chain = [own];
  for (let next: X509Certificate | undefined = own; next !== undefined;) {
    if (chain.length > CHAIN_LENGTH_MAX)
      throw new BrokerConfigError(
        `the keystore has a chain of more than ${CHAIN_LENGTH_MAX} certificates`,
      );
    const last: X509Certificate = next;
    next = parsed.find((it) => !chain.includes(it) && last.checkIssued(it));
    if (next !== undefined) chain.push(next);
  }
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    cert: chain.map((it) => it.toString()).join(''),
  };
}

/** @throws BrokerConfigError if the decryption of the private key in this PEM text would take too long */
export function checkKeyCost(text: string, iterationsMax: number): void {
  const [, body] = parsePemStore(text).key?.split(/-----(?:BEGIN|END) [A-Z0-9 ]+-----/) ?? [];
  if (body === undefined) return;
  try {
    // With header lines, OpenSSL would read other bytes than this check.
    if (!/^[\w+/=\s]*$/.test(body)) throw new DerError('is not base64');
    if (iterationsOfKey(Buffer.from(body, 'base64')) <= iterationsMax) return;
  } catch (cause) {
    throw new BrokerConfigError(UNREADABLE_KEY, { cause });
  }
  throw new BrokerConfigError(
    `the private key is encrypted with more than ${iterationsMax} iterations: encrypt it again with fewer, or remove its encryption`,
  );
}

const UNREADABLE_KEY =
  'the private key in the keystore cannot be read: check ssl.key.password, and that the key is in the format PKCS #8';

function parseKey(key: string, password: string | null): KeyObject {
  checkKeyCost(key, ITERATIONS_MAX);
  try {
    return createPrivateKey({ key, ...(password !== null && { passphrase: password }) });
  } catch (cause) {
    throw new BrokerConfigError(
      password === null && key.includes('ENCRYPTED')
        ? 'the private key in the keystore is encrypted: set ssl.key.password'
        : UNREADABLE_KEY,
      { cause },
    );
  }
}

function parseCertificate(pem: string, where: string): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch (cause) {
    throw new BrokerConfigError(`${where}: a certificate in it is damaged`, { cause });
  }
}

function ciphersOf(config: BrokerConfig): Pick<TlsMaterial, 'ciphers'> {
  const names = config['ssl.cipher.suites'];
  if (names === null || names.length === 0) return {};
  const ciphers = names.map((name) => {
    const cipher = opensslCipher(name);
    if (cipher === undefined)
      throw new BrokerConfigError(
        `ssl.cipher.suites: this Node.js has no cipher suite ${name}. A usual one is TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384`,
      );
    return cipher;
  });
  return { ciphers: ciphers.join(':') };
}
