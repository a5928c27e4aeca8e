/**
 * Tests that a program written for KafkaJS can use TLS and log in with SASL. The same program runs with KafkaJS and
 * with `odradek/kafkajs`, which is Odradek's replacement for KafkaJS.
 */
import { readFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import * as odradek from '@odradek/node/kafkajs';
import * as kafkajs from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PASSWORD, startSecureBroker, type SecureBroker } from '../support/secure-broker.ts';

const SESSION_MS = 3000;
const SEND_INTERVAL_MS = 30;
let broker: SecureBroker;
let ca: string;
beforeAll(async () => {
  broker = await startSecureBroker({ config: { 'connections.max.reauth.ms': String(SESSION_MS) } });
  ca = await readFile(broker.authority.certificate, 'utf8');
});
afterAll(() => broker.dispose());

const login = { username: 'alice', password: PASSWORD };
const logins: readonly kafkajs.SASLOptions[] = [
  { mechanism: 'plain', ...login },
  { mechanism: 'scram-sha-256', ...login },
  { mechanism: 'scram-sha-512', ...login },
  {
    mechanism: 'oauthbearer',
    oauthBearerProvider: async () => ({ value: await broker.token() }),
  },
];

describe.each([
  ['KafkaJS', kafkajs.Kafka],
  ['the module', odradek.Kafka as unknown as typeof kafkajs.Kafka],
])('with %s', (library, Kafka) => {
  const connect = (options: Partial<kafkajs.KafkaConfig>) =>
    new Kafka({
      brokers: [broker.bootstrap],
      ssl: { ca: [ca] },
      reauthenticationThreshold: 1000,
      logLevel: kafkajs.logLevel.NOTHING,
      retry: { retries: 0 },
      ...options,
    });

  it.each(logins)('a program sends and reads messages: $mechanism', async (sasl) => {
    const kafka = connect({ sasl, retry: { retries: 5 } });
    const topic = `${library.replace(' ', '-')}-${sasl.mechanism}`;
    const admin = kafka.admin();
    await admin.connect();
    await admin.createTopics({ topics: [{ topic }], waitForLeaders: true });
    const producer = kafka.producer();
    await producer.connect();
    const consumer = kafka.consumer({ groupId: topic });
    await consumer.subscribe({ topic, fromBeginning: true });
    const read: string[] = [];
    await consumer.run({ eachMessage: async ({ message }) => void read.push(`${message.value}`) });
    // The producer sends until its first session has ended. So it has to authenticate again.
    const sent: string[] = [];
    for (const beganMs = performance.now(); performance.now() - beganMs < SESSION_MS * 1.2;) {
      const value = String(sent.length);
      await producer.send({ topic, messages: [{ value }] });
      sent.push(value);
      await pause(SEND_INTERVAL_MS);
    }
    await expect.poll(() => read).toEqual(sent);
    await Promise.all([admin.disconnect(), producer.disconnect(), consumer.disconnect()]);
  });

  it('a wrong password is a KafkaJSSASLAuthenticationError', async () => {
    for (const mechanism of ['plain', 'scram-sha-256'] as const) {
      const sasl = { mechanism, username: 'alice', password: 'wrong' } as kafkajs.SASLOptions;
      const admin = connect({ sasl }).admin();
      const failure = await admin.connect().catch((error: unknown) => error);
      expect(failure).toMatchObject({ name: 'KafkaJSSASLAuthenticationError', retriable: false });
      expect(String(failure)).not.toContain('wrong');
    }
  });

  it('an unknown authority is a connection error, unless the program accepts it', async () => {
    const sasl = logins[0]!;
    await expect(connect({ ssl: true, sasl }).admin().connect()).rejects.toMatchObject({
      cause: { name: 'KafkaJSConnectionError' },
    });
    const admin = connect({ ssl: { rejectUnauthorized: false }, sasl }).admin();
    await admin.connect();
    await admin.disconnect();
  });
});
