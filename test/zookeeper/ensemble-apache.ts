/**
 * Starts three servers of Apache ZooKeeper, to compare Odradek with them. Maven downloads the jars once into .cache/.
 * The servers have the settings of ZooKeeper's sample configuration file, but listen only on the loopback address.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { killOnExit } from '../support/broker-process.ts';
import { freePort } from '../support/free-port.ts';
import { fetchJars } from '../support/java.ts';
import { HOST, MEMBER_IDS, ROOT, served, type Ensemble, type Member } from './ensemble.ts';

const POM = join(ROOT, 'test/zookeeper/ensemble-jars.xml');
const LOG_CHARACTERS_MAX = 64 * 1024;
/** With these flags a JVM starts faster and needs less memory. They do not suit measurements. */
export const SMALL_JVM = ['-Xmx192m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'] as const;

export interface ApacheOptions {
  readonly javaFlags?: readonly string[];
  /** Further lines of the configuration file. */
  readonly settings?: readonly string[];
  /** Paths of PEM files. If they are given, each server has a second port, which uses TLS. */
  readonly tls?: { readonly keyStore: string; readonly trustStore: string };
}

export const apacheVersion = (): string =>
  /<artifactId>zookeeper<\/artifactId>\s*<version>([^<]+)</.exec(readFileSync(POM, 'utf8'))![1]!;

export const startApacheEnsemble = async (
  folder: string,
  { javaFlags = SMALL_JVM, settings = [], tls }: ApacheOptions = {},
): Promise<Ensemble> => {
  const jars = join(ROOT, '.cache', `zookeeper-server-${apacheVersion()}`);
  const problem = existsSync(jars) ? undefined : await fetchJars(POM, jars);
  if (problem !== undefined) throw new Error(`Apache ZooKeeper is missing: ${problem}`);
  const shared = ['tickTime=2000', 'initLimit=10', 'syncLimit=5', 'admin.enableServer=false'];
  for (const id of MEMBER_IDS)
    shared.push(`server.${id}=${HOST}:${await freePort()}:${await freePort()}`);
  const members: Member[] = [];
  for (const id of MEMBER_IDS) {
    const data = join(folder, `zookeeper-${id}`);
    const config = join(data, 'zoo.cfg');
    const port = await freePort();
    const securePort = tls === undefined ? undefined : await freePort();
    const lines = [
      ...shared,
      `dataDir=${data}`,
      `clientPortAddress=${HOST}`,
      `clientPort=${port}`,
      ...(tls === undefined ? [] : tlsSettings(tls, securePort!)),
      ...settings,
    ];
    mkdirSync(data, { recursive: true });
    writeFileSync(join(data, 'myid'), String(id));
    writeFileSync(config, `${lines.join('\n')}\n`);
    const args = [
      ...javaFlags,
      '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
      '-cp',
      join(jars, '*'),
      'org.apache.zookeeper.server.quorum.QuorumPeerMain',
      config,
    ];
    members.push({ id, port, securePort, ...javaProcess(args) });
  }
  for (const member of members) member.start();
  return served({
    members,
    async [Symbol.asyncDispose]() {
      await Promise.all(members.map((it) => it.kill('SIGKILL')));
    },
  });
};

const tlsSettings = (tls: NonNullable<ApacheOptions['tls']>, port: number): string[] => [
  `secureClientPortAddress=${HOST}`,
  `secureClientPort=${port}`,
  'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
  `ssl.keyStore.location=${tls.keyStore}`,
  `ssl.trustStore.location=${tls.trustStore}`,
];

const javaProcess = (args: readonly string[]): Omit<Member, 'id' | 'port'> => {
  let child: ChildProcess | undefined;
  let exited = Promise.resolve();
  let log = '';
  const keep = (text: unknown): void => {
    log = `${log}${String(text)}`.slice(-LOG_CHARACTERS_MAX);
  };
  return {
    isRunning: () => child !== undefined,
    start() {
      const started = spawn('java', args, { stdio: ['ignore', 'pipe', 'pipe'] });
      killOnExit(started);
      [child, log] = [started, ''];
      for (const stream of [started.stdout, started.stderr]) stream.on('data', keep);
      started.on('error', keep);
      exited = new Promise((resolve) => started.on('close', () => resolve((child = undefined))));
    },
    kill(signal) {
      child?.kill(signal);
      return exited;
    },
    log: () => log,
  };
};
