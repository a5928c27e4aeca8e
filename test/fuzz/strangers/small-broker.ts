/** Starts a broker with a heap of 256 MB and all its protocols on loopback. All tests in one file share this broker. */
import { generateKeyPairSync } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll } from 'vitest';
import { BrokerProcess } from '../../support/broker-process.ts';
import { freePort } from '../../support/free-port.ts';
import { temporaryFolder, type TemporaryFolder } from '../../support/temporary-folder.ts';
import { awaitCoordinator } from './kafka.ts';
import { Stranger, type Ports } from './stranger.ts';
import { attachSender, frame } from '../inputs/amqp-1.ts';

export interface SmallBroker {
  ports(): Ports;
  pid(): number;
  /** The broker's exit, and the errors in its log. An invalid input causes only a warning. */
  defects(): readonly string[];
}

export function useSmallBroker(): SmallBroker {
  let folder: TemporaryFolder;
  let broker: BrokerProcess;
  let ports: Ports;
  beforeAll(async () => {
    folder = await temporaryFolder();
    const sasl = await freePort();
    const keys = join(folder.path, 'jwks.json');
    const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    await writeFile(keys, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }));
    broker = await BrokerProcess.start({
      dataDirectory: join(folder.path, 'data'),
      nodeFlags: ['--max-old-space-size=256'],
      config: {
        listeners: `PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:${sasl}`,
        'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
        'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(keys).href,
        'sasl.oauthbearer.expected.audience': 'odradek',
        'listener.name.sasl_plaintext.plain.sasl.jaas.config':
          'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
        'amqp.port': '0',
        'zookeeper.port': '0',
        'zookeeper.min.session.timeout.ms': '600000',
        'zookeeper.max.session.timeout.ms': '600000',
        'offsets.topic.num.partitions': '2',
        'share.coordinator.state.topic.num.partitions': '2',
      },
    });
    const portOf = (address: string): number => Number(address.split(':').at(-1));
    ports = {
      kafka: broker.kafka.port,
      sasl,
      amqp: portOf(broker.amqp),
      zookeeper: portOf(broker.zookeeper),
    };
    await awaitCoordinator(ports);
    await Stranger.ofAmqp1(ports)
      .send(frame(attachSender(0, 'fuzz')))
      .closeAmqp1();
  });
  afterAll(async () => {
    await broker.kill();
    await folder[Symbol.asyncDispose]();
  });
  return {
    ports: () => ports,
    pid: () => broker.pid,
    defects: () => [
      ...(broker.hasExited ? ['the broker has exited'] : []),
      ...new Set(
        broker.log
          .filter(({ level }) => level === 'error' || level === 'raw')
          .map(({ msg }) => msg),
      ),
    ],
  };
}
