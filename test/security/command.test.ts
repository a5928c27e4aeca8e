/**
 * Tests the command `odradek` with brokers that require TLS or a login. Like Kafka's tools, the command can read its
 * security settings from a properties file. The settings can also come from options such as --user.
 */
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startInProcess } from '../support/in-process-broker.ts';
import { run } from '../support/run.ts';
import {
  LOGIN_MODULE,
  PASSWORD,
  startSecureBroker,
  type SecureBroker,
} from '../support/secure-broker.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));

let broker: SecureBroker;
beforeAll(async () => {
  broker = await startSecureBroker();
});
afterAll(() => broker.dispose());

interface Call {
  readonly input?: string;
  readonly environment?: Readonly<Record<string, string>>;
}

const odradek = async (args: string, { input = '', environment = {} }: Call = {}) => {
  const env = { ...process.env, ODRADEK_BROKERS: broker.bootstrap, ...environment };
  const all = [COMMAND, ...args.split(' ').filter((it) => it !== '')];
  const { code, stdout, stderr } = await run(process.execPath, all, { input, env });
  return { code, out: String(stdout), err: stderr };
};

/** Writes a file with settings of Kafka's clients, and returns its path. */
const settingsFile = async (
  name: string,
  settings: Readonly<Record<string, string>>,
): Promise<string> => {
  const path = join(broker.authority.folder, `${name}.properties`);
  const all = { 'ssl.truststore.type': 'PEM', ...settings };
  await writeFile(
    path,
    Object.entries(all)
      .map(([key, value]) => `${key}=${value.replaceAll('\\', '\\\\')}\n`)
      .join(''),
  );
  return path;
};

const login = `username="alice" password="${PASSWORD.replaceAll('"', '\\"')}";`;
const scram = `org.apache.kafka.common.security.scram.ScramLoginModule required ${login}`;
const bearer = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required';

describe('with a file for Kafka’s tools', () => {
  it.each([
    ['PLAIN', `${LOGIN_MODULE} ${login}`],
    ['SCRAM-SHA-256', scram],
    ['SCRAM-SHA-512', scram],
    ['OAUTHBEARER', `${bearer};`],
  ])('the command logs in with %s over TLS', async (mechanism, jaas) => {
    const token = join(broker.authority.folder, 'token');
    await writeFile(token, `${await broker.token()}\n`);
    const file = await settingsFile(mechanism, {
      'security.protocol': 'SASL_SSL',
      'ssl.truststore.location': broker.authority.certificate,
      'sasl.mechanism': mechanism,
      'sasl.jaas.config': jaas,
      'sasl.oauthbearer.token.endpoint.url': `file://${token}`,
      acks: 'all',
      'client.dns.lookup': 'use_all_dns_ips',
    });
    const options = `--command-config ${file}`;
    const produced = await odradek(`produce ${mechanism} ${options}`, { input: 'one\ntwo\n' });
    expect(produced).toMatchObject({ code: 0, out: '' });
    const read = await odradek(`tail ${mechanism} -o earliest -e ${options}`);
    expect(read).toMatchObject({ code: 0, out: 'one\ntwo\n' });
  });

  it('the command sends its certificate, and checks the host name of the broker', async () => {
    const { authority } = broker;
    const server = await authority.issue('elsewhere', '/CN=broker', 'DNS:elsewhere.example');
    const client = await authority.issue('client', '/CN=alice');
    const truststore = join(authority.folder, 'truststore.p12');
    await authority.openssl(
      ...['pkcs12', '-export', '-nokeys', '-in', authority.certificate, '-out', truststore],
      ...['-passout', 'pass:changeit'],
    );
    const other = await startInProcess({
      memory: true,
      config: {
        listeners: 'SSL://127.0.0.1:0',
        'ssl.keystore.location': server.store,
        'ssl.client.auth': 'required',
        'ssl.truststore.location': authority.certificate,
      },
    });
    const settings = {
      'security.protocol': 'SSL',
      'ssl.truststore.location': truststore,
      'ssl.truststore.type': 'PKCS12',
      'ssl.truststore.password': 'changeit',
    };
    const certificate = { 'ssl.keystore.location': client.store, 'ssl.keystore.type': 'PEM' };
    const anyHost = { 'ssl.endpoint.identification.algorithm': '' };
    const list = async (name: string, more: Readonly<Record<string, string>>) => {
      const file = await settingsFile(name, { ...settings, ...more });
      return odradek(`topic list --command-config ${file} --brokers ${other.bootstrap}`);
    };
    expect(await list('certificate', { ...certificate, ...anyHost })).toMatchObject({ code: 0 });
    expect((await list('host', certificate)).err).toContain('is for another host name');
    expect((await list('none', anyHost)).err).toContain(
      'ssl.keystore.location in the file of --command-config if it demands a certificate',
    );
    await other.dispose();
  });

  it('the command gets a token from an identity provider', async () => {
    const requests: unknown[] = [];
    const provider = createServer((request, response) => {
      let body = '';
      request.on('data', (chunk) => (body += String(chunk)));
      request.on('end', async () => {
        requests.push([request.headers.authorization, body]);
        response.end(JSON.stringify({ access_token: await broker.token() }));
      });
    });
    await new Promise<void>((resolve) => provider.listen(0, '127.0.0.1', resolve));
    const { port } = provider.address() as AddressInfo;
    const file = await settingsFile('provider', {
      'security.protocol': 'SASL_SSL',
      'ssl.truststore.location': broker.authority.certificate,
      'sasl.mechanism': 'OAUTHBEARER',
      'sasl.jaas.config': `${bearer} clientId="shop" clientSecret="s" scope="orders";`,
      'sasl.oauthbearer.token.endpoint.url': `http://127.0.0.1:${port}/token`,
    });
    expect(await odradek(`topic list --command-config ${file}`)).toMatchObject({ code: 0 });
    provider.close();
    const basic = `Basic ${Buffer.from('shop:s').toString('base64')}`;
    expect(requests[0]).toEqual([basic, 'grant_type=client_credentials&scope=orders']);
  });
});

describe('with its own options', () => {
  const options = (): string => `--ca ${broker.authority.certificate} --user alice`;

  it('the command takes the password from the environment or stdin', async () => {
    const environment = { ODRADEK_PASSWORD: PASSWORD };
    expect(await odradek(`topic create mine ${options()}`, { environment })).toMatchObject({
      code: 0,
    });
    const input = `${PASSWORD}\none\n`;
    expect(await odradek(`produce mine ${options()} --password-stdin`, { input })).toMatchObject({
      code: 0,
    });
    const all = {
      ODRADEK_USER: 'alice',
      ODRADEK_CA: broker.authority.certificate,
      ODRADEK_SASL_MECHANISM: 'PLAIN',
      ...environment,
    };
    const read = await odradek('tail mine -o earliest -e', { environment: all });
    expect(read).toMatchObject({ code: 0, out: 'one\n' });
    const websocket = { ...all, ODRADEK_BROKERS: broker.addresses.websocket! };
    expect(await odradek('topic list', { environment: websocket })).toMatchObject({ code: 0 });
  });

  const wrong = { ODRADEK_PASSWORD: 'wrong-secret' };
  const right = { ODRADEK_PASSWORD: PASSWORD };
  it.each<[string, string, Readonly<Record<string, string>>, RegExp]>([
    ['a wrong password', 'CA --user alice', wrong, /rejected the credentials/],
    ['a missing password', 'CA --user alice', {}, /no password for alice: set ODRADEK_PASSWORD/],
    ['a missing authority', '--tls --user alice', right, /Name its authority with --ca/],
    ['a port with TLS', '--user alice', right, /Add --ca or --tls if its listener uses TLS$/],
    ['a port with a login', 'CA', {}, /Add --user if it demands a login, or ssl\.keystore/],
    ['a port with both', '', {}, /Add --ca or --tls .*, or --user if it demands a login$/],
    ['a port without TLS', 'CA OPEN', {}, /does not use TLS, leave out --tls and --ca/],
    ['a port without a login', '--user alice OPEN', right, /leave out --user/],
    ['another mechanism', '--user alice --sasl-mechanism GSSAPI', right, /use PLAIN, SCRAM/],
  ])('the command explains %s', async (_, args, environment, message) => {
    const all = args
      .replace('CA', `--ca ${broker.authority.certificate}`)
      .replace('OPEN', `--brokers ${broker.open}`);
    const { code, out, err } = await odradek(`topic list ${all} --timeout 3`, { environment });
    expect(code).not.toBe(0);
    expect(err.trim()).toMatch(message);
    expect(out + err).not.toMatch(/secret/);
  });

  it('doctor checks a broker with TLS and a login', async () => {
    const port = new URL(broker.addresses.websocket!).port;
    const args = `doctor ${options()} --http-port ${port} --data-dir ${broker.dataDirectory}`;
    const { code, out } = await odradek(args, { environment: right });
    expect(out).toContain('browsers can connect to the broker');
    expect(out).toContain('authentication: other machines cannot connect without a login');
    // The warning about a slow disk is ignored, because the machine may be busy.
    const warnings = out.split('\n').filter((line) => /warning/.test(line) && !/ ms/.test(line));
    expect([code, warnings]).toEqual([0, []]);
  });
});
