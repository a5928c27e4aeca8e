/** Tests authentication with SASL. The clients are kcat, KafkaJS, @platformatic/kafka and Odradek's own client. */
import { fileURLToPath } from 'node:url';
import { Admin as PlatformaticAdmin } from '@platformatic/kafka';
import { AuthenticationFailed, connect, type SaslOptions } from '@odradek/client';
import { createClientHost, createWebSocketClientHost } from '@odradek/node';
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { run } from '../support/run.ts';
import { runKcat } from '../support/kcat.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));
const LOGIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';

let broker: InProcessBroker;
/** The address of a listener without SASL. */
let open: string;
beforeAll(async () => {
  open = `127.0.0.1:${await freePort()}`;
  broker = await startInProcess({
    config: {
      listeners: `SASL_PLAINTEXT://127.0.0.1:0,SASL_WS://127.0.0.1:0,PLAINTEXT://${open}`,
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      'sasl.jaas.config': `${LOGIN_MODULE} user_alice="a secret" user_bob="b;\\"=";`,
    },
  });
});
afterAll(() => broker.dispose());

/** Runs the command `odradek`. It connects to the listener without SASL. */
const odradek = async (args: string, input = '') => {
  const all = [COMMAND, ...args.split(' '), '--brokers', open];
  const { code, stdout, stderr } = await run(process.execPath, all, { input });
  return { code, out: String(stdout), err: stderr };
};

const kcat = (settings: Readonly<Record<string, string>>, args: readonly string[], input = '') => {
  const flags = Object.entries({ 'security.protocol': 'SASL_PLAINTEXT', ...settings });
  return runKcat(
    [
      '-b',
      broker.bootstrap,
      ...flags.flatMap(([key, value]) => ['-X', `${key}=${value}`]),
      ...args,
    ],
    { input },
  );
};

const login = (mechanism: string, username: string, password: string) => ({
  'sasl.mechanism': mechanism,
  'sasl.username': username,
  'sasl.password': password,
});

const kafkaJs = (sasl: SASLOptions) =>
  new Kafka({
    brokers: [broker.bootstrap],
    sasl,
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
  });

describe('with the mechanism PLAIN', () => {
  it('kcat produces and consumes', async () => {
    const alice = login('PLAIN', 'alice', 'a secret');
    const produced = await kcat(alice, ['-P', '-t', 'kcat'], 'one\ntwo\n');
    expect(produced).toMatchObject({ code: 0, stderr: '' });
    const consumed = await kcat(alice, ['-C', '-t', 'kcat', '-e', '-q']);
    expect(String(consumed.stdout)).toBe('one\ntwo\n');
  });

  it('kcat reports a wrong password', async () => {
    const { code, stderr } = await kcat(login('PLAIN', 'alice', 'wrong'), ['-L', '-m', '3']);
    expect(code).not.toBe(0);
    expect(stderr).toContain('Authentication failed');
  });

  it('KafkaJS lists topics, and reports a wrong password', async () => {
    const admin = kafkaJs({ mechanism: 'plain', username: 'bob', password: 'b;"=' }).admin();
    await admin.connect();
    expect(await admin.listTopics()).toContain('kcat');
    await admin.disconnect();
    const stranger = kafkaJs({ mechanism: 'plain', username: 'bob', password: 'no' }).admin();
    await expect(stranger.connect()).rejects.toThrow('Authentication failed');
  });
});

describe('with SCRAM', () => {
  it('the command manages users', async () => {
    expect(await odradek('user list')).toMatchObject({
      code: 0,
      out: '',
      err: expect.stringContaining('no users') as string,
    });
    expect(await odradek('user add carol', 'first\n')).toMatchObject({ code: 0, out: '' });
    expect(await odradek('user password carol', 'pa,ss=wörd\n')).toMatchObject({ code: 0 });
    expect(await odradek('user add carol', 'x\n')).toMatchObject({ code: 2 });
    expect(await odradek('user add dave --mechanism SCRAM-SHA-512', 'd')).toMatchObject({
      code: 0,
    });
    expect((await odradek('user list')).out).toBe(
      'USER   MECHANISMS                   ITERATIONS\ncarol  SCRAM-SHA-256,SCRAM-SHA-512  4096\ndave   SCRAM-SHA-512                4096\n',
    );
  });

  it.each(['SCRAM-SHA-256', 'SCRAM-SHA-512'])(
    'kcat produces and consumes with %s',
    async (name) => {
      const carol = login(name, 'carol', 'pa,ss=wörd');
      expect(await kcat(carol, ['-P', '-t', name], 'one\n')).toMatchObject({ code: 0, stderr: '' });
      const consumed = await kcat(carol, ['-C', '-t', name, '-e', '-q']);
      expect(String(consumed.stdout)).toBe('one\n');
    },
  );

  it('KafkaJS and @platformatic/kafka connect', async () => {
    const admin = kafkaJs({ mechanism: 'scram-sha-512', username: 'dave', password: 'd' }).admin();
    await admin.connect();
    expect(await admin.listTopics()).toContain('SCRAM-SHA-256');
    await admin.disconnect();
    for (const mechanism of ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const) {
      const [username, password] =
        mechanism === 'PLAIN' ? ['alice', 'a secret'] : ['carol', 'pa,ss=wörd'];
      const platformatic = new PlatformaticAdmin({
        clientId: 'test',
        bootstrapBrokers: [broker.bootstrap],
        sasl: { mechanism, username, password },
      });
      expect(await platformatic.listTopics()).toContain('SCRAM-SHA-256');
      await platformatic.close();
    }
  });
});

describe.each(['TCP', 'WebSocket'])('our client over %s', (transport) => {
  const connectWith = async (sasl: SaslOptions | undefined) => {
    const isTcp = transport === 'TCP';
    return connect({
      host: isTcp ? createClientHost() : await createWebSocketClientHost(),
      brokers: isTcp ? broker.bootstrap : new URL(broker.addresses.websocket!).host,
      ...(sasl && { sasl }),
    });
  };

  it.each<SaslOptions>([
    { mechanism: 'plain', username: 'alice', password: 'a secret' },
    { mechanism: 'scram-sha-256', username: 'carol', password: 'pa,ss=wörd' },
    { mechanism: 'scram-sha-512', username: 'dave', password: 'd' },
  ])('authenticates with $mechanism', async (sasl) => {
    const bus = await connectWith(sasl);
    expect(await bus.send('kcat', { value: 'hello' })).toMatchObject({ topic: 'kcat' });
    await bus.close();
  });

  it.each<[SaslOptions, RegExp]>([
    [{ mechanism: 'plain', username: 'alice', password: 'x' }, /rejected the credentials/],
    [{ mechanism: 'scram-sha-256', username: 'carol', password: 'x' }, /rejected the credentials/],
    [{ mechanism: 'scram-sha-256', username: 'nobody', password: 'x' }, /rejected the credentials/],
    [{ mechanism: 'scram-sha-256', username: 'dave', password: 'd' }, /rejected the credentials/],
    [{ mechanism: 'oauthbearer', token: async () => 'x' }, /does not offer OAUTHBEARER, but PLAIN/],
  ])('reports a failed authentication: %j', async (sasl, message) => {
    const failure = await connectWith(sasl).catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(AuthenticationFailed);
    expect(failure).toMatchObject({ message, retriable: false });
  });
});
