/**
 * Tests that a broker and the command `odradek` never reveal the passwords and private keys in their configuration.
 * These secrets must not appear in logs, in other output, or in responses.
 */
import { spawn } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { brokerKeys, type ConfigKey } from '@odradek/broker';
import { ConfigResourceTypes, Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { bundleApp } from '../streams/servers.ts';
import { killOnExit } from '../support/broker-process.ts';
import { createAuthority, type TestAuthority } from '../support/certificates.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { run } from '../support/run.ts';
import { freePort } from '../support/free-port.ts';
import { LOGIN_MODULE } from '../support/secure-broker.ts';
import { until } from '../support/until.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));
const passwordKeys = Object.entries(brokerKeys as Readonly<Record<string, ConfigKey>>)
  .filter(([, { type }]) => type === 'password')
  .map(([key]) => key);
/** Has the form of a SHA-1 hash in Base64. */
const SUPER_HASH = 'hashOfTheSuperUsersPassword=';

let authority: TestAuthority;
beforeAll(async () => {
  authority = await createAuthority();
});
afterAll(() => authority[Symbol.asyncDispose]());

/** Returns one line of a PEM text. Without spaces and line ends, it is easy to find in any output. */
const lineOf = (pem: string): string => pem.split('\n')[1]!;

const properties = (settings: Readonly<Record<string, string>>): string =>
  Object.entries(settings)
    .map(([key, value]) => `${key}=${value.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n`)
    .join('');

it('a running broker does not reveal the passwords and keys of its configuration', async () => {
  const { certificate, key, store } = await authority.issue('server', '/CN=broker');
  const at = (file: string): string => join(authority.folder, file);
  await authority.openssl(
    ...[
      'pkcs12',
      '-export',
      '-in',
      store,
      '-out',
      at('server.p12'),
      '-passout',
      'pass:store-secret',
    ],
  );
  await authority.openssl(
    ...['pkcs12', '-export', '-nokeys', '-in', authority.certificate, '-out', at('ca.p12')],
    ...['-passout', 'pass:trust-secret'],
  );
  const [keyText, chain, ca] = await Promise.all(
    [key, certificate, authority.certificate].map((path) => readFile(path, 'utf8')),
  );
  const values: Readonly<Record<string, string>> = {
    'sasl.jaas.config': `${LOGIN_MODULE} username="broker" password="own-secret" user_alice="alice-secret" user_bob=bob-secret;`,
    'ssl.keystore.password': 'store-secret',
    'ssl.key.password': 'store-secret',
    'ssl.truststore.password': 'trust-secret',
    'ssl.keystore.key': keyText!,
    'ssl.keystore.certificate.chain': chain!,
    'ssl.truststore.certificates': ca!,
    'zookeeper.super.digest': `super:${SUPER_HASH}`,
    'odradek.schema.registry.token': 'registry-secret',
    'odradek.schema.registry.url': `http://127.0.0.1:${await freePort()}/address-secret`,
    'odradek.rooms.peers.secret': 'peers-secret'.repeat(3),
    'odradek.files.s3.access.key.id': 'bucket-id-secret',
    'odradek.files.s3.secret.access.key': 'bucket-secret',
  };
  // If you add a configuration key of the type `password`, add a value for it here.
  expect(Object.keys(values).sort()).toEqual([...passwordKeys].sort());
  const isText = (name: string): boolean => /\.(key|chain|certificates)$/.test(name);
  const config: Record<string, string> = {
    listeners: 'OPEN://127.0.0.1:0,STORE://127.0.0.1:0,TEXT://127.0.0.1:0,WS://127.0.0.1:0',
    'listener.security.protocol.map': 'OPEN:PLAINTEXT,STORE:SSL,TEXT:SASL_SSL,WS:WS',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.store.ssl.keystore.location': at('server.p12'),
    'listener.name.store.ssl.truststore.location': at('ca.p12'),
    'log.dirs': at('data'),
    'zookeeper.port': '0',
    'odradek.rooms.peers.port': '0',
    'odradek.websocket.rooms.only': 'false',
  };
  for (const [name, value] of Object.entries(values))
    config[
      !name.startsWith('ssl') ? name : `listener.name.${isText(name) ? 'text' : 'store'}.${name}`
    ] = value;
  await writeFile(at('server.properties'), properties(config));
  const args = ['up', '--json', '--config', at('server.properties'), '--log-level', 'debug'];
  const child = spawn(process.execPath, [
    COMMAND,
    ...args,
    '--app',
    await bundleApp(authority.folder),
  ]);
  killOnExit(child);
  let [out, log] = ['', ''];
  child.stdout.on('data', (chunk) => (out += String(chunk)));
  child.stderr.on('data', (chunk) => (log += String(chunk)));
  await until(() => out.includes('\n') || child.exitCode !== null);
  expect(`${out}${log}`).toContain('"kafka"');
  const { kafka, http } = JSON.parse(out) as { readonly kafka: string; readonly http: string };

  const admin = new Kafka({ brokers: [kafka], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  const resources = [{ type: ConfigResourceTypes.BROKER, name: '1' }];
  const described = JSON.stringify(
    await admin.describeConfigs({ includeSynonyms: true, resources }),
  );
  // The broker refuses invalid values. It stores the last one, because it accepts unknown keys.
  const errors: string[] = [];
  for (const [name, value] of [
    ['sasl.jaas.config', 'own-secret'],
    ['listener.name.store.ssl.keystore.password', 'alice-secret'],
    ['ssl.keystore.pasword', 'store-secret'],
  ] as const)
    await admin
      .alterConfigs({
        validateOnly: false,
        resources: [{ ...resources[0]!, configEntries: [{ name, value }] }],
      })
      .catch((error: Error) => errors.push(error.message));
  const after = JSON.stringify(await admin.describeConfigs({ includeSynonyms: true, resources }));
  await admin.disconnect();

  const printed = await run(process.execPath, [
    ...[COMMAND, 'config', 'print', '--broker', '1', '--all', '--origin', '--brokers', kafka],
  ]);
  const metrics = await (await fetch(`${http}/metrics`)).text();
  child.kill();
  await new Promise((resolve) => child.on('close', resolve));

  const places = { out, log, described, errors, after, metrics, printed: String(printed.stdout) };
  expect(places.printed).toContain('sasl.jaas.config');
  expect(metrics).toContain('kafka_requests_total');
  const secrets = [
    ...['own-secret', 'alice-secret', 'bob-secret', 'store-secret', 'trust-secret', SUPER_HASH],
    ...['registry-secret', 'address-secret', 'peers-secret'],
    ...[keyText!, chain!, ca!].map(lineOf),
  ];
  const leaks = Object.entries(places).flatMap(([place, text]) =>
    secrets.filter((secret) => String(text).includes(secret)).map((secret) => [place, secret]),
  );
  expect(leaks).toEqual([]);
});

it.each([...passwordKeys, 'password.encoder.secret', 'ssl.keystore.pasword'])(
  'the error for an invalid %s does not contain the value',
  async (key) => {
    const { certificate } = await authority.issue('other', '/CN=broker');
    const log = logRecorder();
    const config = {
      listeners: 'SASL_SSL://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'ssl.keystore.location': certificate,
      [key]: 'an open-secret',
    };
    const failure = await startInProcess({ memory: true, logger: log, config }).then(
      (broker) => broker.dispose(),
      (error: unknown) => error,
    );
    const messages: string[] = [log.problems];
    for (let error = failure; error instanceof Error; error = error.cause)
      messages.push(String(error.stack));
    expect(messages.length).toBeGreaterThan(1);
    expect(messages.join('\n')).not.toContain('open-secret');
  },
);

it('the command does not print the passwords and keys of its own settings', async () => {
  const file = join(authority.folder, 'client.properties');
  const settings = {
    'security.protocol': 'SASL_SSL',
    'sasl.jaas.config': `${LOGIN_MODULE} username="a" password="my-secret";`,
    'ssl.truststore.password': 'my-secret',
    'ssl.keystore.password': 'my-secret',
    'ssl.key.password': 'my-secret',
    'ssl.keystore.key': 'my-secret',
    'sasl.oauthbearer.client.credentials.client.secret': 'my-secret',
  };
  await writeFile(file, properties(settings));
  const env = { ...process.env, ODRADEK_PASSWORD: 'my-secret' };
  const all = [COMMAND, 'config', 'print', '--command-config', file, '--user', 'bob'];
  for (const format of ['--origin', '--json']) {
    const { code, stdout, stderr } = await run(process.execPath, [...all, format], { env });
    expect([code, stderr]).toEqual([0, '']);
    for (const key of Object.keys(settings)) expect(String(stdout)).toContain(key);
    expect(String(stdout)).toContain('bob');
    expect(String(stdout)).not.toContain('my-secret');
  }
});
