/**
 * Tests listeners that use TLS. The tests connect with KafkaJS, with kcat and with Odradek's own client. They also
 * check TLS connections between brokers.
 */
import { copyFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import {
  connect,
  createWebSocketClientHost,
  type WebSocketHostOptions,
} from '../../packages/node/src/entries/index.ts';
import type { ClientTls } from '@odradek/transport/tcp';
import { ConfigResourceTypes, Kafka, logLevel, type Admin } from 'kafkajs';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import {
  createAuthority,
  type IssuedCertificate,
  type TestAuthority,
} from '../support/certificates.ts';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { run } from '../support/run.ts';
import { until } from '../support/until.ts';
import { runKcat } from '../support/kcat.ts';

let authority: TestAuthority;
let stranger: TestAuthority;
let server: IssuedCertificate;
let alice: IssuedCertificate;
let unknown: IssuedCertificate;

beforeAll(async () => {
  [authority, stranger] = await Promise.all([createAuthority(), createAuthority('Other CA')]);
  [server, alice, unknown] = await Promise.all([
    authority.issue('server', '/O=Example/CN=broker'),
    authority.issue('alice', '/O=Example/OU=shop/CN=alice'),
    stranger.issue('unknown', '/CN=unknown'),
  ]);
});
afterAll(async () => {
  await authority[Symbol.asyncDispose]();
  await stranger[Symbol.asyncDispose]();
});

const cleanup: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const undo of cleanup.splice(0).reverse()) await undo();
});

interface TlsBroker extends InProcessBroker {
  readonly log: ReturnType<typeof logRecorder>;
}

const start = async (config: Readonly<Record<string, string>> = {}): Promise<TlsBroker> => {
  const log = logRecorder();
  const broker = await startInProcess({
    memory: true,
    logger: log,
    config: {
      listeners: 'SSL://127.0.0.1:0,WSS://127.0.0.1:0',
      'ssl.keystore.location': server.store,
      ...config,
    },
  });
  cleanup.push(() => broker.dispose());
  return { ...broker, log };
};

const send = async (brokers: string, tls: boolean | ClientTls): Promise<void> => {
  const bus = await connect({ brokers, tls, producer: { mayCreateTopics: true } });
  try {
    await bus.send('greetings', { value: 'hello' });
  } finally {
    await bus.close();
  }
};

const connectAdmin = async ({ bootstrap }: TlsBroker): Promise<Admin> => {
  const admin = new Kafka({
    brokers: [bootstrap],
    ssl: { ca: [await readFile(authority.certificate, 'utf8')] },
    logLevel: logLevel.NOTHING,
  }).admin();
  await admin.connect();
  cleanup.push(() => admin.disconnect());
  return admin;
};

/** The messages of an error and of its causes. */
const reasonsOf = async (attempt: Promise<unknown>): Promise<string> => {
  const reasons: string[] = [];
  let error: unknown = await attempt.then(
    () => expect.unreachable('the client connected'),
    (cause: unknown) => cause,
  );
  for (; error instanceof Error; error = error.cause) reasons.push(error.message);
  return reasons.join('\n');
};

const filesOf = async ({ certificate, key }: IssuedCertificate): Promise<ClientTls> => ({
  ca: await readFile(authority.certificate),
  cert: await readFile(certificate),
  key: await readFile(key),
});

describe('an SSL listener', () => {
  it('serves this client, and explains why others fail', async () => {
    const broker = await start();
    const ca = await readFile(authority.certificate);
    await send(broker.bootstrap, { ca });
    await expect(send(broker.bootstrap, true)).rejects.toThrow(/not signed by a trusted authority/);
    await expect(send(broker.bootstrap, { ca, serverName: 'kafka.example' })).rejects.toThrow(
      /is for another host name/,
    );
    await expect(send(broker.bootstrap, false)).rejects.toThrow();
    await until(() => broker.log.problems.includes('the client does not use TLS'));
    expect(broker.log.problems).toContain("may not trust this broker's certificate");
  });

  it('is not confused with a plain one: the client and the broker report the difference', async () => {
    const broker = await start({ listeners: 'PLAINTEXT://127.0.0.1:0' });
    await expect(send(broker.bootstrap, true)).rejects.toThrow(/Check that its listener uses TLS/);
    await until(() => broker.log.problems.includes('the client uses TLS'));
  });

  it('serves kcat', async () => {
    const broker = await start();
    const kcat = (...args: string[]) =>
      runKcat(
        [
          '-b',
          broker.bootstrap,
          '-X',
          'security.protocol=SSL',
          '-X',
          `ssl.ca.location=${authority.certificate}`,
          ...args,
        ],
        { input: 'from kcat\n' },
      );
    expect((await kcat('-P', '-t', 'words')).stderr).toBe('');
    expect((await kcat('-C', '-t', 'words', '-e', '-q')).stdout.toString()).toBe('from kcat\n');
  });

  it('serves KafkaJS', async () => {
    const broker = await start({ 'ssl.enabled.protocols': 'TLSv1.2' });
    const kafka = new Kafka({
      brokers: [broker.bootstrap],
      ssl: { ca: [await readFile(authority.certificate, 'utf8')] },
      logLevel: logLevel.NOTHING,
    });
    const producer = kafka.producer();
    await producer.connect();
    const [sent] = await producer.send({ topic: 'words', messages: [{ value: 'from KafkaJS' }] });
    expect(sent?.errorCode).toBe(0);
    await producer.disconnect();
  });

  it('has a certificate that openssl verifies, and allows only the configured protocol and cipher suite', async () => {
    const broker = await start({
      'ssl.enabled.protocols': 'TLSv1.2',
      'ssl.cipher.suites': 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
    });
    const inspect = async (...args: string[]): Promise<string> => {
      const files = ['-CAfile', authority.certificate];
      const { stdout } = await run('openssl', [
        's_client',
        '-connect',
        broker.bootstrap,
        ...files,
        ...args,
      ]);
      return stdout.toString();
    };
    const seen = await inspect();
    expect(seen).toContain('Verify return code: 0 (ok)');
    expect(seen).toContain('Cipher is ECDHE-ECDSA-AES256-GCM-SHA384');
    expect(await inspect('-tls1_3')).toContain('no peer certificate available');
    expect(await inspect('-cipher', 'ECDHE-ECDSA-AES128-GCM-SHA256')).toContain('Cipher is (NONE)');
  });
});

describe('a WSS listener', () => {
  it('serves the health page over HTTPS', async () => {
    const broker = await start();
    const { port } = broker.addresses.http!;
    const { stdout } = await run('curl', [
      '-s',
      '--cacert',
      authority.certificate,
      `https://localhost:${port}/healthz`,
    ]);
    expect(stdout.toString()).toBe('ok\n');
    expect(broker.addresses.websocket).toBe(`wss://127.0.0.1:${port}/kafka`);
  });

  it('gives an embedded broker an HTTPS address', async () => {
    const listeners = 'SSL://127.0.0.1:0,WSS://127.0.0.1:0';
    await using broker = await startBroker({
      httpPort: 0,
      config: { listeners, 'ssl.keystore.location': server.store },
    });
    expect(broker.url).toMatch(/^https:/);
  });

  it('serves this client over WebSocket', async () => {
    const broker = await start();
    const { host, port } = broker.addresses.http!;
    const tls = { ca: await readFile(authority.certificate) };
    const connectTo = async (options: WebSocketHostOptions): Promise<void> => {
      const environment = await createWebSocketClientHost({ secure: true, ...options });
      await (await connect({ brokers: `${host}:${port}`, host: environment })).close();
    };
    await connectTo({ tls });
    await expect(connectTo({})).rejects.toThrow(/certificate/);
    await expect(connectTo({ tls: { ...tls, serverName: 'kafka.example' } })).rejects.toThrow(
      /kafka.example/,
    );
  });
});

describe('ssl.client.auth', () => {
  it('required refuses clients without a trusted certificate', async () => {
    const broker = await start({
      'ssl.client.auth': 'required',
      'ssl.truststore.location': authority.certificate,
    });
    await send(broker.bootstrap, await filesOf(alice));
    const ca = await readFile(authority.certificate);
    expect(await reasonsOf(send(broker.bootstrap, { ca }))).toContain(
      'demands a certificate of the client',
    );
    expect(await reasonsOf(send(broker.bootstrap, await filesOf(unknown)))).toContain(
      'may not trust the certificate of this client',
    );
    await until(() => broker.log.problems.includes('the truststore does not verify'));
    expect(broker.log.problems).toContain('the client has sent no certificate');
  });

  it('requested accepts clients without a certificate, but none with an untrusted one', async () => {
    const broker = await start({
      'ssl.client.auth': 'requested',
      'ssl.truststore.location': authority.certificate,
    });
    await send(broker.bootstrap, await filesOf(alice));
    await send(broker.bootstrap, { ca: await readFile(authority.certificate) });
    await expect(send(broker.bootstrap, await filesOf(unknown))).rejects.toThrow();
  });

  it('makes the subject of the certificate the user, to whom access rules apply', async () => {
    const broker = await start({
      'ssl.client.auth': 'requested',
      'ssl.truststore.location': authority.certificate,
      'ssl.principal.mapping.rules': 'RULE:^CN=([^,]+),.*$/$1/U,DEFAULT',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ALICE',
    });
    await send(broker.bootstrap, await filesOf(alice));
    await expect(send(broker.bootstrap, await filesOf(server))).rejects.toThrow();
    const ca = await readFile(authority.certificate);
    await expect(send(broker.bootstrap, { ca })).rejects.toThrow();
    const refused = broker.log.lines.flatMap(({ fields }) => fields['principal'] ?? []);
    expect(new Set(refused)).toEqual(new Set(['User:BROKER', 'User:ANONYMOUS']));
  });
});

describe('a certificate', () => {
  const subjectOf = async (address: string): Promise<string> => {
    const { stdout } = await run('openssl', ['s_client', '-connect', address]);
    // Earlier versions of OpenSSL print spaces around the equals signs.
    return /subject=(.*)/.exec(stdout.toString())?.[1]?.replaceAll(' = ', '=') ?? '';
  };

  it('is exchanged without a restart, unless the new file is broken', async () => {
    const store = join(authority.folder, 'renewed.pem');
    await copyFile(server.store, store);
    const broker = await start({ 'ssl.keystore.location': store });
    const { http } = broker.addresses;
    expect(await subjectOf(broker.bootstrap)).toContain('CN=broker');

    await copyFile(authority.certificate, store);
    await until(() => broker.log.problems.includes('the previous one stays in use'));
    expect(await subjectOf(broker.bootstrap)).toContain('CN=broker');

    await copyFile((await authority.issue('next', '/CN=next')).store, store);
    await until(async () => (await subjectOf(broker.bootstrap)).includes('CN=next'));
    await until(async () => (await subjectOf(`127.0.0.1:${http!.port}`)).includes('CN=next'));
  });

  it('can be changed for one listener with AlterConfigs', async () => {
    const broker = await start();
    const admin = await connectAdmin(broker);
    const resource = { type: ConfigResourceTypes.BROKER, name: '1' };
    const key = 'listener.name.ssl.ssl.keystore.location';
    const { store } = await authority.issue('altered', '/CN=altered');
    const change = (name: string, value: string) =>
      admin.alterConfigs({
        validateOnly: false,
        resources: [{ ...resource, configEntries: [{ name, value }] }],
      });
    await change(key, store);
    await until(async () => (await subjectOf(broker.bootstrap)).includes('CN=altered'));
    expect(await subjectOf(`127.0.0.1:${broker.addresses.http!.port}`)).toContain('CN=broker');
    const described = await admin.describeConfigs({
      includeSynonyms: false,
      resources: [{ ...resource, configNames: [key, 'ssl.keystore.password'] }],
    });
    expect(described.resources[0]!.configEntries).toMatchObject([
      { configName: 'ssl.keystore.password', configValue: null, isSensitive: true },
      { configName: key, configValue: store },
    ]);
    await expect(change('listener.name.ssl.ssl.client.auth', 'required')).rejects.toMatchObject({
      type: 'INVALID_REQUEST',
    });
  });
});

describe('a cluster with encrypted links', () => {
  it('replicates, and lets only brokers join', async () => {
    const nodes = [1, 2, 3];
    const ports = await Promise.all(nodes.map(() => freePort()));
    const voters = nodes.map((id, index) => `${id}@localhost:${ports[index]}`).join();
    const brokers = await Promise.all(
      nodes.map(async (id, index) => {
        // The certificate of the third broker has another subject, so it must be a super user.
        const subject = id === 3 ? '/O=Example/CN=third' : '/O=Example/CN=broker';
        const { store } = await authority.issue(`broker-${id}`, subject);
        return start({
          'node.id': String(id),
          'controller.quorum.voters': voters,
          listeners: `SSL://127.0.0.1:0,WSS://127.0.0.1:${ports[index]}`,
          'ssl.keystore.location': store,
          'ssl.truststore.location': authority.certificate,
          'super.users': 'User:CN=third,O=Example;User:CN=broker,O=Example',
        });
      }),
    );
    await send(brokers[0]!.bootstrap, { ca: await readFile(authority.certificate) });
    const admin = await connectAdmin(brokers[0]!);
    await until(async () => {
      const { topics } = await admin.fetchTopicMetadata({ topics: ['greetings'] });
      return topics[0]?.partitions[0]?.isr.length === 3;
    });

    const join = async (certificate?: IssuedCertificate): Promise<string> => {
      const identity = certificate
        ? ['--cert', certificate.certificate, '--key', certificate.key]
        : [];
      const upgrade = ['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13'];
      const headers = [...upgrade, 'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=='];
      const { stdout } = await run('curl', [
        ...['-s', '-i', '--http1.1', '--max-time', '2', '--cacert', authority.certificate],
        ...identity,
        ...headers.flatMap((it) => ['-H', it]),
        `https://localhost:${ports[0]}/peer`,
      ]);
      return stdout.toString();
    };
    expect(await join()).toMatch(/403 Forbidden[^]*the client has sent no certificate/);
    expect(await join(alice)).toMatch(
      /403 Forbidden[^]*CN=alice,OU=shop,O=Example is not a broker/,
    );
    expect(await join(unknown)).toMatch(/403 Forbidden[^]*the truststore does not verify/);
    expect(await join(server)).toContain('101 Switching Protocols');
  });

  it('needs a truststore', async () => {
    const voters = { 'controller.quorum.voters': '1@localhost:1,2@localhost:2,3@localhost:3' };
    await expect(start(voters)).rejects.toThrow(/set ssl.truststore.location/);
  });
});
