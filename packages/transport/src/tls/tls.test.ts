/** Tests connections over TLS. Also tests how certificates and keys are read from PKCS #12 and PEM files. */
import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import type { Connection } from '@odradek/ports';
import { connectionContract, type ConnectedPair } from '@odradek/ports/testing';
import { createTcpDial, listenTcp } from '../tcp/index.ts';
import { ServerTls, WrongPassword, readPem, readPkcs12 } from './index.ts';

const openssl = (args: string, input?: string): Buffer =>
  execFileSync('openssl', args.split(' '), { input, stdio: ['pipe', 'pipe', 'ignore'] });

/** A self-signed certificate for this machine, and its key. */
const pem = openssl(
  'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout - -out - -days 2 -subj /CN=test -addext subjectAltName=IP:127.0.0.1',
).toString();
const [key = '', certificate = ''] = readPem(pem).map(({ text }) => text);

connectionContract('TLS over TCP', async () => {
  const opened: Connection[] = [];
  const accepted: ((connection: Connection) => void)[] = [];
  const listener = await listenTcp({
    host: '127.0.0.1',
    port: 0,
    tls: new ServerTls({ key, cert: certificate, ca: certificate }, 'requested'),
    onConnection: (connection) => accepted.shift()!(connection),
    onError: (error) => expect.unreachable(error.message),
  });
  const dial = createTcpDial({ tls: { ca: certificate } });
  return {
    async connect(): Promise<ConnectedPair> {
      const far = new Promise<Connection>((resolve) => accepted.push(resolve));
      const pair = { near: await dial(listener.address), far: await far };
      opened.push(pair.near, pair.far);
      return pair;
    },
    async dispose() {
      for (const connection of opened) connection.destroy();
      await listener.close();
    },
  };
});

describe('a PKCS #12 file', () => {
  it.each([
    ['with a current encryption', ''],
    ['with the encryption of older programs', ' -descert -legacy'],
    ['with another checksum', ' -macalg sha512'],
    ['without encryption', ' -keypbe NONE -certpbe NONE'],
  ])('%s is read', (_, options) => {
    const file = openssl(`pkcs12 -export -passout pass:gehëim${options}`, pem);
    const content = readPkcs12(file, 'gehëim');
    expect(content.certificates).toEqual([certificate]);
    expect(readPem(content.key!)[0]!.label).toBe('PRIVATE KEY');
    expect(() => readPkcs12(file, 'other')).toThrow(WrongPassword);
  });

  it('may have no key, as a truststore', () => {
    const file = openssl('pkcs12 -export -nokeys -passout pass:secret', certificate);
    expect(readPkcs12(file, 'secret')).toEqual({ key: undefined, certificates: [certificate] });
  });

  it('that is cut off or damaged is refused with an error', () => {
    const file = openssl('pkcs12 -export -passout pass:secret', pem);
    for (let length = 0; length < file.length; length += 7)
      expect(() => readPkcs12(file.subarray(0, length), 'secret')).toThrow();
  });
});

describe('a key in PEM', () => {
  it('may be on one line, as in a .properties file', () => {
    expect(readPem(certificate.replaceAll('\n', ' '))[0]!.text).toBe(certificate);
  });
});
