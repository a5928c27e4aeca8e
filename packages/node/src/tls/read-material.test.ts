import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseBrokerConfig } from '@odradek/broker';
import type { TlsMaterial } from '@odradek/transport/tls';
import { afterAll, describe, expect, it } from 'vitest';
import { readMaterial } from './read-material.ts';

const folder = mkdtempSync(join(tmpdir(), 'odradek-tls-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const openssl = (args: string, input?: string | Buffer): Buffer =>
  execFileSync('openssl', args.split(' '), { input, stdio: ['pipe', 'pipe', 'ignore'] });
const file = (name: string, content: string | Buffer): string => {
  const path = join(folder, name);
  writeFileSync(path, content);
  return path;
};
const createPair = (name: string): { readonly key: string; readonly certificate: string } => {
  const pem = openssl(
    `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout - -out - -days 2 -subj /CN=${name}`,
  ).toString();
  const at = pem.indexOf('-----BEGIN CERTIFICATE');
  return { key: pem.slice(0, at), certificate: pem.slice(at) };
};

const own = createPair('own');
const other = createPair('other');
const pem = file('own.pem', own.key + own.certificate);
const p12 = file(
  'own.p12',
  openssl('pkcs12 -export -passout pass:secret', own.key + own.certificate),
);
const encryptedKey = openssl('pkcs8 -topk8 -passout pass:secret', own.key).toString();

const read = (config: Readonly<Record<string, string>>): Promise<TlsMaterial> => {
  const entries = Object.entries(config).map(([key, value]) => ({ key, value, origin: 'test' }));
  const { config: parsed, problems } = parseBrokerConfig(entries);
  expect(problems).toEqual([]);
  return readMaterial(parsed);
};

describe('the certificate of a listener', () => {
  it.each([
    [{ 'ssl.keystore.location': pem }],
    [{ 'ssl.keystore.location': pem, 'ssl.keystore.type': 'PEM' }],
    [{ 'ssl.keystore.location': p12, 'ssl.keystore.password': 'secret' }],
    // Java reads PKCS #12 files with this type, too.
    [
      {
        'ssl.keystore.location': p12,
        'ssl.keystore.password': 'secret',
        'ssl.keystore.type': 'JKS',
      },
    ],
    [{ 'ssl.keystore.key': own.key, 'ssl.keystore.certificate.chain': own.certificate }],
    [
      {
        'ssl.keystore.key': encryptedKey.replaceAll('\n', ' '),
        'ssl.key.password': 'secret',
        'ssl.keystore.certificate.chain': own.certificate.replaceAll('\n', ' '),
      },
    ],
    // Only the certificates of the chain are sent, whatever else the file contains.
    [{ 'ssl.keystore.location': file('more.pem', other.certificate + own.certificate + own.key) }],
  ])('is read with %j', async (config: Readonly<Record<string, string>>) => {
    expect(await read(config)).toMatchObject({ cert: own.certificate, ca: [] });
  });

  it.each([
    [{}, /^TLS needs a certificate: set ssl.keystore.location/],
    [{ 'ssl.keystore.location': '/no/such.pem' }, /the file does not exist. Correct the path/],
    [
      { 'ssl.keystore.location': p12, 'ssl.keystore.password': 'x' },
      /Correct ssl.keystore.password/,
    ],
    [{ 'ssl.keystore.location': p12 }, /needs a password. Correct ssl.keystore.password/],
    [{ 'ssl.keystore.location': pem, 'ssl.keystore.type': 'PKCS12' }, /has the format PEM, but/],
    [
      { 'ssl.keystore.location': file('old.jks', Buffer.from('feedfeed00000002', 'hex')) },
      /keytool -importkeystore -srckeystore .*old.jks -srcstoretype JKS -destkeystore/,
    ],
    [
      { 'ssl.keystore.key': other.key, 'ssl.keystore.certificate.chain': own.certificate },
      /does not fit its certificate/,
    ],
    [
      { 'ssl.keystore.key': encryptedKey, 'ssl.keystore.certificate.chain': own.certificate },
      /is encrypted: set ssl.key.password/,
    ],
    [{ 'ssl.keystore.location': file('key.pem', own.key) }, /has no certificate/],
    [
      { 'ssl.keystore.location': pem, 'ssl.truststore.location': file('empty.pem', own.key) },
      /empty.pem: there is no certificate in it/,
    ],
    [{ 'ssl.keystore.location': '/dev/null' }, /use a regular file/],
    [{ 'ssl.keystore.location': pem, 'ssl.cipher.suites': 'TLS_X' }, /has no cipher suite TLS_X/],
  ])('is refused with %j', async (config: Readonly<Record<string, string>>, message) => {
    const error = await read(config).catch((it: Error) => it);
    expect(error).toMatchObject({ message: expect.stringMatching(message) });
    expect((error as Error).message).not.toContain('BEGIN');
  });

  it('is read together with the TLS versions and cipher suites', async () => {
    const material = await read({
      'ssl.keystore.location': pem,
      'ssl.enabled.protocols': 'TLSv1.2',
      'ssl.cipher.suites':
        'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_RSA_WITH_AES_256_CBC_SHA,TLS_AES_128_GCM_SHA256',
    });
    expect(material).toMatchObject({
      minVersion: 'TLSv1.2',
      maxVersion: 'TLSv1.2',
      ciphers:
        'ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-CHACHA20-POLY1305:AES256-SHA:TLS_AES_128_GCM_SHA256',
    });
  });
});
