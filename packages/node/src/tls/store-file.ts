/** Reads the keystores and truststores that are configured with ssl.keystore.* and ssl.truststore.*. */
import { readFile } from 'node:fs/promises';
import { DerError, WrongPassword, readPem, readPkcs12 } from '@odradek/transport/tls';
import { messageOf } from '@odradek/ports/errors';
import { BrokerConfigError } from '../running-broker.ts';

export interface StoreContent {
  /** The private key in PEM. A key from a PEM file may be encrypted. */
  readonly key: string | undefined;
  readonly certificates: readonly string[];
}

export interface StoreFile {
  readonly path: string;
  /** PEM, PKCS12 or JKS, or null to recognize the format. */
  readonly type: string | null;
  readonly password: string | null;
  readonly keyPassword: string | null;
  /** The beginning of the configuration keys, for messages: "ssl.keystore". */
  readonly keys: 'ssl.keystore' | 'ssl.truststore';
}

/** @throws BrokerConfigError with a message that says what to do */
export async function readStore(file: StoreFile): Promise<StoreContent> {
  const { path, keys, password, keyPassword } = file;
  const setting = `${keys}.location=${path}`;
  const bytes = await readFile(path).catch((cause: unknown) => {
    throw new BrokerConfigError(`${setting}: ${explainUnreadable(cause)}`, { cause });
  });
  const format = formatOf(bytes);
  const expected = file.type?.toUpperCase().replace('JKS', 'PKCS12') ?? format;
  if (format === 'JKS')
    throw new BrokerConfigError(
      `${setting}: files in the format JKS are not supported. Convert the file: keytool -importkeystore -srckeystore ${path} -srcstoretype JKS -destkeystore ${path}.p12 -deststoretype PKCS12`,
    );
  if (format !== expected)
    throw new BrokerConfigError(
      `${setting}: the file has the format ${format}, but ${keys}.type is ${file.type}. Correct ${keys}.type`,
    );
  if (format === 'PEM') return parsePemStore(bytes.toString('latin1'));
  try {
    return readPkcs12(bytes, password ?? undefined, keyPassword ?? password ?? undefined);
  } catch (cause) {
    if (cause instanceof WrongPassword)
      throw new BrokerConfigError(
        `${setting}: ${cause.message}. Correct ${keys}.password${keys === 'ssl.keystore' ? ' or ssl.key.password' : ''}`,
        { cause },
      );
    if (cause instanceof DerError)
      throw new BrokerConfigError(`${setting}: the file ${cause.message}`, { cause });
    throw cause;
  }
}

export function parsePemStore(text: string): StoreContent {
  const blocks = readPem(text);
  return {
    key: blocks.find(({ label }) => label.endsWith('PRIVATE KEY'))?.text,
    certificates: blocks.filter(({ label }) => label === 'CERTIFICATE').map((it) => it.text),
  };
}

const JKS_MAGIC = 0xfeedfeed;
const JCEKS_MAGIC = 0xcececece;

function formatOf(bytes: Buffer): 'PEM' | 'PKCS12' | 'JKS' {
  const magic = bytes.length < 4 ? 0 : bytes.readUInt32BE();
  if (magic === JKS_MAGIC || magic === JCEKS_MAGIC) return 'JKS';
  return bytes.includes('-----BEGIN ') ? 'PEM' : 'PKCS12';
}

function explainUnreadable(cause: unknown): string {
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  if (code === 'ENOENT') return 'the file does not exist. Correct the path';
  if (code === 'EACCES' || code === 'EPERM')
    return 'the user of this process has no permission to read the file';
  return `the file cannot be read: ${messageOf(cause)}`;
}
