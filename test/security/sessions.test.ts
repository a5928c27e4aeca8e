/**
 * Tests logins with tokens from an identity provider (OAUTHBEARER). Also tests re-authentication (KIP-368), in which a
 * client must log in again before its SASL session reaches the broker's time limit.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Admin as PlatformaticAdmin } from '@platformatic/kafka';
import { AuthenticationFailed, connect, type SaslOptions } from '@odradek/client';
import { createClientHost, createWebSocketClientHost } from '@odradek/node';
import {
  metadataRequest,
  metadataResponse,
  saslAuthenticateRequest,
  saslAuthenticateResponse,
  saslHandshakeRequest,
  saslHandshakeResponse,
} from '@odradek/protocol';
import { SignJWT, exportJWK, generateKeyPair, type CryptoKey } from 'jose';
import { Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ALONE } from '../support/alone.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { WireClient } from '../support/wire-client.ts';

const SESSION_MS = 2_000;
/** Long enough for two new sessions. */
const TEST_MS = 2.5 * SESSION_MS;

let folder: TemporaryFolder;
let broker: InProcessBroker;
let key: CryptoKey;
const log = logRecorder();
beforeAll(async () => {
  folder = await temporaryFolder();
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  key = privateKey;
  const jwks = join(folder.path, 'jwks.json');
  await writeFile(jwks, JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid: '1' }] }));
  broker = await startInProcess({
    logger: log,
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0,SASL_WS://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'OAUTHBEARER,PLAIN',
      'sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="a";',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(jwks).href,
      'sasl.oauthbearer.expected.audience': 'odradek',
      'connections.max.reauth.ms': String(SESSION_MS),
    },
  });
});
afterAll(async () => {
  await broker.dispose();
  await folder[Symbol.asyncDispose]();
});

const newToken = (audience = 'odradek', lifetime = '1 minute'): Promise<string> =>
  new SignJWT({ sub: 'carol', aud: audience })
    .setProtectedHeader({ alg: 'ES256', kid: '1' })
    .setIssuedAt()
    .setExpirationTime(lifetime)
    .sign(key);

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

const kafkaJs = () =>
  new Kafka({
    brokers: [broker.bootstrap],
    sasl: {
      mechanism: 'oauthbearer',
      oauthBearerProvider: async () => ({ value: await newToken() }),
    },
    // KafkaJS authenticates again when the session has only this time left. It must not do this too early, because
    // brokers refuse it in the first second of a session.
    reauthenticationThreshold: SESSION_MS / 4,
    logLevel: logLevel.NOTHING,
  });

describe.concurrent.each(['TCP', 'WebSocket'])('our client over %s', (transport) => {
  const connectWith = async (sasl: SaslOptions) => {
    const isTcp = transport === 'TCP';
    const host = isTcp ? createClientHost() : await createWebSocketClientHost();
    let dials = 0;
    const bus = await connect({
      host: { ...host, dial: (...args) => ((dials += 1), host.dial(...args)) },
      brokers: isTcp ? broker.bootstrap : new URL(broker.addresses.websocket!).host,
      producer: { mayCreateTopics: true },
      sasl,
    });
    return { bus, dials: () => dials };
  };

  it.for<SaslOptions>([
    { mechanism: 'oauthbearer', token: newToken },
    { mechanism: 'plain', username: 'alice', password: 'a' },
  ])('keeps its connections with $mechanism when sessions end', ALONE, async (sasl, { expect }) => {
    const { bus, dials } = await connectWith(sasl);
    const topic = `${transport}-${sasl.mechanism}`;
    const read: unknown[] = [];
    let sent = 0;
    await bus.send(topic, { value: String(sent++) });
    const reading = bus.consume(topic, { from: 'earliest' }).each(({ value }) => {
      read.push(value);
    });
    await pause(200);
    const before = dials();
    for (const end = performance.now() + TEST_MS; performance.now() < end; await pause(5))
      await bus.send(topic, { value: String(sent++) });
    await expect.poll(() => read.length).toBe(sent);
    expect(read).toEqual(Array.from({ length: sent }, (_, index) => String(index)));
    expect(dials()).toBe(before);
    expect(log.problems).not.toContain('session has ended');
    await bus.close();
    await reading;
  });

  it('reports a token for another audience', async ({ expect }) => {
    const failure = connectWith({ mechanism: 'oauthbearer', token: () => newToken('shop') });
    await expect(failure).rejects.toBeInstanceOf(AuthenticationFailed);
  });
});

it('KafkaJS and @platformatic/kafka connect with tokens', ALONE, async () => {
  const admin = kafkaJs().admin();
  await admin.connect();
  expect(await admin.createTopics({ topics: [{ topic: 'known' }] })).toBe(true);
  await pause(1.2 * SESSION_MS);
  expect(await admin.listTopics()).toContain('known');
  await admin.disconnect();
  const platformatic = new PlatformaticAdmin({
    clientId: 'test',
    bootstrapBrokers: [broker.bootstrap],
    sasl: { mechanism: 'OAUTHBEARER', token: newToken },
  });
  expect(await platformatic.listTopics()).toContain('known');
  await platformatic.close();
});

it(
  'a client that does not authenticate again is disconnected at its next request',
  ALONE,
  async () => {
    const client = await WireClient.connect(broker.addresses.kafka!);
    const handshake = { request: saslHandshakeRequest, response: saslHandshakeResponse };
    const login = { request: saslAuthenticateRequest, response: saslAuthenticateResponse };
    const metadata = { request: metadataRequest, response: metadataResponse };
    await client.request(handshake, 1, { mechanism: 'PLAIN' });
    const { sessionLifetimeMs } = await client.request(login, 2, {
      authBytes: new TextEncoder().encode('\0alice\0a'),
    });
    expect(sessionLifetimeMs).toBe(SESSION_MS);
    await client.request(metadata, 12, { topics: [] });
    await pause(SESSION_MS + 100);
    expect(client.isClosed).toBe(false);
    await expect(client.request(metadata, 12, { topics: [] })).rejects.toThrow('closed');
    expect(log.problems).toContain('session has ended');
  },
);
