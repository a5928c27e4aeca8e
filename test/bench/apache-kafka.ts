/**
 * Starts a real Apache Kafka with its default configuration. The broker and the controller run in one process, as in
 * Kafka's quickstart. This module needs Java 25 and Maven, and fails with a message if they are missing.
 */
import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { apiVersionsRequest, apiVersionsResponse } from '@odradek/protocol';
import type { Context } from './measurement.ts';
import { freePort, spawnPinned, type Child, type Core } from './processes.ts';
import { ask, type Target } from './wire.ts';

export interface ApacheKafka extends Child<true> {
  readonly target: Target;
  /** The listener with TLS. */
  readonly encrypted?: Target;
  /** When the broker's process was started, after the data folder had been formatted. */
  readonly spawnedAt: number;
}

const VERSION = '4.3.1';

/**
 * `keystore` is a PEM file. If it is given, there is a second listener, which uses TLS. `settings` are further keys of
 * the configuration.
 */
export const startKafka = async (
  { root, folder, progress, serverCore }: Context,
  keystore?: string,
  settings: Readonly<Record<string, string>> = {},
): Promise<ApacheKafka> => {
  const jars = fetchJars(root, progress);
  const [port, controllerPort, tlsPort] = [await freePort(), await freePort(), await freePort()];
  const tlsListener = keystore === undefined ? '' : `,SSL://127.0.0.1:${tlsPort}`;
  const directory = mkdtempSync(join(folder, 'kafka-'));
  const properties = join(directory, 'server.properties');
  writeFileSync(
    properties,
    [
      'process.roles=broker,controller',
      'node.id=1',
      `controller.quorum.bootstrap.servers=127.0.0.1:${controllerPort}`,
      `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}${tlsListener}`,
      `advertised.listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}${tlsListener}`,
      'controller.listener.names=CONTROLLER',
      'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL',
      ...(keystore === undefined
        ? []
        : ['ssl.keystore.type=PEM', `ssl.keystore.location=${keystore}`]),
      'inter.broker.listener.name=PLAINTEXT',
      `log.dirs=${join(directory, 'logs')}`,
      'offsets.topic.replication.factor=1',
      'transaction.state.log.replication.factor=1',
      'transaction.state.log.min.isr=1',
      'share.coordinator.state.topic.replication.factor=1',
      'share.coordinator.state.topic.min.isr=1',
      ...Object.entries(settings).map(([key, value]) => `${key}=${value}`),
      '',
    ].join('\n'),
  );
  const classpath = `${jars}/*`;
  execFileSync(
    'java',
    [
      '-cp',
      classpath,
      'kafka.tools.StorageTool',
      'format',
      '--standalone',
      '-t',
      'MkU3OEVBNTcwNTJENDM2Qg',
      '-c',
      properties,
    ],
    {
      stdio: 'ignore',
    },
  );
  const started = await startUntilReady(
    classpath,
    properties,
    { host: '127.0.0.1', port },
    serverCore,
  );
  const encrypted = { host: '127.0.0.1', port: tlsPort, tls: true };
  return { ...started, ...(keystore !== undefined && { encrypted }) };
};

/** Starts the process, and waits until it answers a request. */
const startUntilReady = async (
  classpath: string,
  properties: string,
  target: Target,
  core: Core,
): Promise<ApacheKafka> => {
  const spawnedAt = performance.now();
  const child = spawnPinned(core, 'java', [
    '-Xms1G',
    '-Xmx1G',
    '-XX:+UseG1GC',
    '-cp',
    classpath,
    'kafka.Kafka',
    properties,
  ]);
  for (;;) {
    try {
      await ask(target, { request: apiVersionsRequest, response: apiVersionsResponse }, 0, {});
      break;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }
  return { ...child, ready: true, target, spawnedAt };
};

/** Runs one of Kafka's own tools, and returns what it prints. */
export const runKafkaTool = async (
  { root, progress }: Context,
  mainClass: string,
  args: readonly string[],
): Promise<string> => {
  const jars = fetchJars(root, progress);
  const { stdout } = await promisify(execFile)('java', ['-cp', `${jars}/*`, mainClass, ...args], {
    maxBuffer: 64 * 1024 * 1024,
  });
  return stdout;
};

const fetchJars = (root: string, progress: (line: string) => void): string => {
  const directory = join(root, '.cache', `bench-kafka-${VERSION}`);
  const jars = join(directory, 'lib');
  if (existsSync(jars)) return jars;
  progress(`   downloading Apache Kafka ${VERSION} with Maven`);
  mkdirSync(directory, { recursive: true });
  const dependency = (artifact: string, version = VERSION, group = 'org.apache.kafka'): string =>
    `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`;
  writeFileSync(
    join(directory, 'pom.xml'),
    `<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion><groupId>peer</groupId><artifactId>peer</artifactId><version>1</version><dependencies>${dependency('kafka_2.13')}${dependency('kafka-tools')}${dependency('slf4j-nop', '1.7.36', 'org.slf4j')}</dependencies></project>`,
  );
  try {
    execFileSync('mvn', ['-q', 'dependency:copy-dependencies', `-DoutputDirectory=${jars}`], {
      cwd: directory,
      stdio: 'ignore',
    });
  } catch (cause) {
    throw new Error(
      'Apache Kafka could not be downloaded. --peer kafka needs Java 25, Maven and access to a Maven repository',
      { cause },
    );
  }
  return jars;
};
