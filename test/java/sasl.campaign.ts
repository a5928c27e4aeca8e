/**
 * Tests SASL with Apache Kafka's own tools. The tools manage the SCRAM users of a broker, and log in with passwords and
 * tokens.
 */
import { Cluster } from '@odradek/client';
import { listUsers } from '@odradek/client/users';
import { createClientHost } from '@odradek/node';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { findKafka } from '../support/java.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';

const kafka = await findKafka();
const LOGIN_MODULES = 'org.apache.kafka.common.security';

describe('Apache Kafka', () => {
  let broker: InProcessBroker;
  let folder: TemporaryFolder;
  /** The address of a listener without SASL. */
  let open: string;
  beforeAll(async () => {
    folder = await temporaryFolder();
    open = `127.0.0.1:${await freePort()}`;
    broker = await startInProcess({
      config: {
        listeners: `SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://${open}`,
        'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
        'listener.name.sasl_plaintext.plain.sasl.jaas.config': `${LOGIN_MODULES}.plain.PlainLoginModule required user_alice="a secret";`,
        // This time is shorter than the run of the tool, so the tool has to authenticate again.
        'connections.max.reauth.ms': '1500',
      },
    });
  });
  afterAll(async () => {
    await broker.dispose();
    await folder[Symbol.asyncDispose]();
  });

  const users = async (...args: string[]) => {
    const all = ['--bootstrap-server', open, '--entity-type', 'users', ...args];
    const { code, stdout, stderr } = await kafka.run('kafka.admin.ConfigCommand', all);
    return { code, text: `${stdout}${stderr}` };
  };

  /** Writes the settings of a client to a file, and returns its path. */
  const settingsOf = async (mechanism: string, username: string, password: string) => {
    const module = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
    const file = join(folder.path, `${username}-${password}-${mechanism}.properties`);
    await writeFile(
      file,
      [
        `bootstrap.servers=${broker.bootstrap}`,
        'security.protocol=SASL_PLAINTEXT',
        `sasl.mechanism=${mechanism}`,
        `sasl.jaas.config=${LOGIN_MODULES}.${module} required username="${username}" password="${password}";`,
      ].join('\n'),
    );
    return file;
  };

  it('creates, describes and deletes users', async () => {
    const carol = ['--entity-name', 'carol'];
    const config = 'SCRAM-SHA-256=[iterations=8192,password=c]';
    expect(await users(...carol, '--alter', '--add-config', config)).toMatchObject({ code: 0 });
    const dave = ['--entity-name', 'dave'];
    await users(...dave, '--alter', '--add-config', 'SCRAM-SHA-512=[password=d]');
    expect((await users('--describe')).text).toContain(
      "SCRAM credential configs for user-principal 'carol' are SCRAM-SHA-256=iterations=8192",
    );
    const [host = '', port] = open.split(':');
    const cluster = new Cluster(createClientHost(), { bootstrap: [{ host, port: Number(port) }] });
    expect(await listUsers(cluster)).toEqual([
      { name: 'carol', mechanisms: [{ mechanism: 'SCRAM-SHA-256', iterations: 8192 }] },
      { name: 'dave', mechanisms: [{ mechanism: 'SCRAM-SHA-512', iterations: 4096 }] },
    ]);
    const deleted = await users(...dave, '--alter', '--delete-config', 'SCRAM-SHA-512');
    expect(deleted).toMatchObject({ code: 0 });
    expect((await listUsers(cluster)).map(({ name }) => name)).toEqual(['carol']);
    cluster.close();
  });

  it.each([
    ['PLAIN', 'alice', 'a secret'],
    ['SCRAM-SHA-256', 'carol', 'c'],
  ])('produces with %s, also when the session ends meanwhile', async (...login) => {
    const { code, stdout, stderr } = await kafka.run('org.apache.kafka.tools.ProducerPerformance', [
      ...['--topic', 'java', '--num-records', '400', '--record-size', '10', '--throughput', '100'],
      ...['--producer.config', await settingsOf(...login)],
    ]);
    expect([code, stderr, String(stdout)]).toEqual([
      0,
      '',
      expect.stringContaining('400 records sent'),
    ]);
  });

  it('reports a wrong password', async () => {
    const { stdout, stderr } = await kafka.run('org.apache.kafka.tools.TopicCommand', [
      ...['--bootstrap-server', broker.bootstrap, '--list'],
      ...['--command-config', await settingsOf('SCRAM-SHA-256', 'carol', 'x')],
    ]);
    expect(`${stdout}${stderr}`).toContain('SaslAuthenticationException');
  });
});
