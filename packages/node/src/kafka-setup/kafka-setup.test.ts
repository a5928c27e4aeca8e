import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { configOfListener, formatListener, parseBrokerConfig, parseJaas } from '@odradek/broker';
import { entrancesOf } from '@odradek/broker/entrances';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readConfigEntries } from '../config-file.ts';
import { applyKafkaSetup } from './kafka-setup.ts';

const IMAGE = [join(import.meta.dirname, '../../../../docs/operating/container/server.properties')];

async function configured(environment: Readonly<Record<string, string>>, files = IMAGE) {
  const entries = await readConfigEntries({ files, environment });
  const parsed = parseBrokerConfig(await applyKafkaSetup(entries, environment));
  return {
    parsed,
    errors: parsed.problems.flatMap((it) => (it.severity === 'error' ? it.message : [])),
    listeners: parsed.listeners.map(
      (it) =>
        `${it.protocol} ${it.host}:${it.port} ${it.advertised ? formatListener(it.advertised) : '-'}`,
    ),
  };
}

describe('voters at the ports of controller listeners', () => {
  const node = {
    KAFKA_NODE_ID: '2',
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@a:9093,2@b:9093,3@c:9093',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'INNER',
    KAFKA_LISTENERS: 'INNER://:19092,CONTROLLER://:9093',
    KAFKA_ADVERTISED_LISTENERS: 'INNER://b:19092',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,INNER:PLAINTEXT',
  };

  it.each([
    ['a voter', {}],
    [
      'a broker without a vote',
      { KAFKA_NODE_ID: '4', KAFKA_PROCESS_ROLES: 'broker', KAFKA_LISTENERS: 'INNER://:19092' },
    ],
  ])('%s accepts brokers at that port, and no clients', async (_, changed) => {
    const { parsed, errors, listeners } = await configured({ ...node, ...changed });
    expect(errors).toEqual([]);
    expect(listeners).toEqual(['PLAINTEXT :19092 INNER://b:19092', 'WS :9093 WS://b:9093']);
    const entrances = entrancesOf(parsed, 'broker').filter(({ port }) => port === 9093);
    expect(entrances.map(({ name }) => name)).toEqual(['peer', 'peerTicket', 'health']);
  });

  it('a single node does not open the port', async () => {
    const { listeners } = await configured({ ...node, KAFKA_CONTROLLER_QUORUM_VOTERS: '2@b:9093' });
    expect(listeners).toEqual(['PLAINTEXT :19092 INNER://b:19092']);
  });

  it('a controller listener with SSL keeps TLS and its own settings', async () => {
    const { parsed, listeners } = await configured({
      ...node,
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:SSL,INNER:SSL',
      KAFKA_LISTENER_NAME_CONTROLLER_SSL_KEYSTORE_LOCATION: 'own.p12',
    });
    expect(listeners[1]).toBe('WSS :9093 WSS://b:9093');
    const own = configOfListener(parsed.config, parsed.listenerEntries, 'WSS');
    expect(own['ssl.keystore.location']).toBe('own.p12');
  });

  it.each([
    'CONTROLLER:PLAINTEXT,INNER:SSL',
    'CONTROLLER:PLAINTEXT,INNER:SASL_PLAINTEXT',
    'CONTROLLER:SASL_PLAINTEXT,INNER:PLAINTEXT',
    'CONTROLLER:SSL,INNER:SASL_SSL',
  ])('%s is refused, because the brokers could not honour it', async (map) => {
    await expect(
      configured({ ...node, KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: map }),
    ).rejects.toThrow('Give both listeners the protocol SSL');
  });
});

describe('KAFKA_ADVERTISED_LISTENERS without KAFKA_LISTENERS', () => {
  const two = {
    KAFKA_ADVERTISED_LISTENERS: 'SSL://kafka:29092,HOST://localhost:9092',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'HOST:SSL',
  };

  it("replaces the image's listeners", async () => {
    expect(await configured(two)).toMatchObject({
      errors: [],
      listeners: ['SSL 0.0.0.0:29092 SSL://kafka:29092', 'SSL 0.0.0.0:9092 HOST://localhost:9092'],
    });
  });

  it('opens nothing to other machines outside the image', async () => {
    const { parsed } = await configured(two, []);
    expect(parsed.listeners.map(({ host }) => host)).toEqual(['127.0.0.1', '127.0.0.1']);
  });

  it('opens the advertised port of PLAINTEXT beside the usual one', async () => {
    const { errors, parsed } = await configured({
      KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:29092',
    });
    expect(errors).toEqual([]);
    expect(parsed.listeners.map(({ port, advertised }) => [port, advertised?.port])).toEqual([
      [9092, 29092],
      [9094, undefined],
      [29092, 29092],
    ]);
  });

  it('does not change listeners that a variable sets', async () => {
    const { errors } = await configured({ ...two, KAFKA_LISTENERS: 'SSL://:29092' });
    expect(errors).toEqual(['advertised.listeners: HOST is not one of the listeners']);
  });
});

describe('a JAAS file in KAFKA_OPTS', () => {
  const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
  const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required;';
  let folder: string;
  beforeAll(async () => void (folder = await mkdtemp(join(tmpdir(), 'odradek-jaas-'))));
  afterAll(() => rm(folder, { recursive: true }));

  async function withFile(text: string | undefined, more: Readonly<Record<string, string>> = {}) {
    const path = join(folder, text === undefined ? 'missing' : 'jaas.conf');
    if (text !== undefined) await writeFile(path, text);
    const { parsed, errors } = await configured({
      KAFKA_LISTENERS: 'A://:1,B://:2',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'A:SASL_PLAINTEXT,B:SASL_PLAINTEXT',
      KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN',
      KAFKA_OPTS: `-Xmx1g -Djava.security.auth.login.config=${path} -Dother=1`,
      ...more,
    });
    const options = ['A', 'B'].map((name) => {
      const config = configOfListener(parsed.config, parsed.listenerEntries, name, 'PLAIN');
      const jaas = parseJaas(config['sasl.jaas.config'] ?? '');
      return jaas.ok ? Object.fromEntries(jaas.value.options) : undefined;
    });
    return { errors, options };
  }

  it('gives each listener the users of its section, or else those of KafkaServer', async () => {
    const text = `// A comment; with "signs" {
      KafkaServer { ${SCRAM} ${PLAIN} /* user_old="gone" */
        user_ann="a//b;}"; };
      b.KafkaServer { ${PLAIN} user_bob="b"; };
      Client { com.example.Other required; };`;
    expect(await withFile(text)).toEqual({
      errors: [],
      options: [{ user_ann: 'a//b;}' }, { user_bob: 'b' }],
    });
    const own = { KAFKA_LISTENER_NAME_B_PLAIN_SASL_JAAS_CONFIG: `${PLAIN} user_cy="c";` };
    expect((await withFile(text, own)).options[1]).toEqual({ user_cy: 'c' });
  });

  it('does not give the users of KafkaServer to a listener whose section has none', async () => {
    const text = `KafkaServer { ${PLAIN} user_ann="a"; }; b.KafkaServer { ${SCRAM} };`;
    expect((await withFile(text)).errors).toEqual([
      expect.stringContaining('listener B has no users'),
    ]);
  });

  it.each([
    [undefined, 'ENOENT'],
    ['KafkaServer { com.example.Ldap required key="secret"; };', 'com.example.Ldap'],
    [`KafkaServer { ${PLAIN} user_ann="\${secret}"; };`, 'system property'],
    [`KafkaServer { ${PLAIN} user_ann="secret" };`, 'must end with'],
    [`KafkaServer { ${PLAIN} user_ann="secret; };`, 'must end with'],
    [`KafkaServer { ${PLAIN} user_a="secret"; ${PLAIN} user_b="secret"; };`, 'twice'],
  ])('refuses %s without showing a password', async (text, reason) => {
    const failure = withFile(text);
    await expect(failure).rejects.toThrow(reason);
    await expect(failure).rejects.not.toThrow('secret');
  });

  it('needs no file if no listener asks for a login', async () => {
    expect((await withFile(undefined, { KAFKA_LISTENERS: 'PLAINTEXT://:1' })).errors).toEqual([]);
  });
});
