/**
 * Compares how fast Odradek and Apache ZooKeeper serve reads and writes over ZooKeeper's protocol. Each system runs as
 * an ensemble of three servers, which share all cores with the load generator. Only one system runs at a time, so every
 * measurement begins by starting new servers and warming them up.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { startApacheEnsemble } from '../zookeeper/ensemble-apache.ts';
import { startOdradekEnsemble } from '../zookeeper/ensemble-odradek.ts';
import type { Ensemble } from '../zookeeper/ensemble.ts';
import { compare, type Context, type Measurement } from './measurement.ts';
import { rawServer, runProgram } from './programs.ts';
import type { ZooKeeperLoad, ZooKeeperTask } from './zookeeper-load.ts';
import { VALUE_BYTES } from './zookeeper-wire.ts';

const CONNECTIONS = 12;
const DEPTH = 32;
/** New servers are warmed up in steps, until their rates have not grown by this factor for some steps in a row. */
const COMPILE = { stepMs: 5_000, growth: 1.05, steadySteps: 3, stepsMax: 24 } as const;
const WARMUP_MS = 1_000;
/** The heap that ZooKeeper's own start script sets. */
const JAVA_FLAGS = ['-Xmx1000m'];
const KINDS = ['read', 'write'] as const;

type Kind = (typeof KINDS)[number];
type Sample = Readonly<Record<Kind, ZooKeeperLoad>>;

interface Candidate {
  readonly side: string;
  readonly measure: () => Promise<Sample>;
}

export const zookeeper = async (context: Context): Promise<Measurement[]> => {
  const apache: Candidate = {
    side: 'apache zookeeper',
    measure: () => ensemble(context, (it) => startApacheEnsemble(it, { javaFlags: JAVA_FLAGS })),
  };
  const candidates: Candidate[] = [
    ...(context.peers.has('zookeeper') ? [apache] : []),
    { side: 'odradek', measure: () => ensemble(context, startOdradekEnsemble) },
    { side: 'raw', measure: () => raw(context) },
  ];
  const samples = candidates.map((): Sample[] => []);
  for (let i = 0; i < context.rounds; i++)
    for (const [at, { side, measure }] of candidates.entries()) {
      const sample = await measure();
      samples[at]!.push(sample);
      const figures = KINDS.map((kind) => textOf(kind, sample[kind])).join('; ');
      context.progress(`   round ${i + 1}/${context.rounds}, ${side}: ${figures}`);
    }
  return KINDS.flatMap((kind) => {
    const name = `ZooKeeper: ${kind}s of ${VALUE_BYTES} bytes`;
    const sidesOf = (figure: keyof ZooKeeperLoad) =>
      candidates.map(({ side }, at) => ({
        side: side === 'raw' ? RAW[kind].side : side,
        samples: samples[at]!.map((it) => it[kind][figure]),
      }));
    return [
      ...compare(name, `${kind}s/s`, sidesOf('perSecond')),
      ...compare(`${name}, p99`, 'ms', sidesOf('p99Ms')),
    ];
  });
};

const textOf = (kind: Kind, { perSecond, p99Ms, cpuShare }: ZooKeeperLoad): string =>
  `${perSecond} ${kind}s/s, p99 ${p99Ms} ms, ${cpuShare} cores for the load`;

const load = (
  context: Context,
  given: Pick<ZooKeeperTask, 'kind' | 'ports'> & Partial<ZooKeeperTask>,
): Promise<ZooKeeperLoad> => {
  const task: ZooKeeperTask = {
    isRaw: false,
    connections: CONNECTIONS,
    depth: DEPTH,
    warmupMs: WARMUP_MS,
    windowMs: context.windowMs,
    ...given,
  };
  return runProgram(context, 'zookeeper-load', [JSON.stringify(task)], 'any');
};

const ensemble = async (
  context: Context,
  start: (folder: string) => Promise<Ensemble>,
): Promise<Sample> => {
  const folder = mkdtempSync(join(context.folder, 'ensemble-'));
  try {
    await using servers = await start(folder);
    const ports = servers.members.map((it) => it.port);
    await untilCompiled(context, ports);
    return {
      read: await load(context, { kind: 'read', ports }),
      write: await load(context, { kind: 'write', ports }),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};

/**
 * The JVM and Node compile the code that they run most. Three busy JVMs on few cores need a long time for this. Reads
 * and writes alternate, because a new kind of request makes a compiler discard some of its code.
 */
const untilCompiled = async (context: Context, ports: readonly number[]): Promise<void> => {
  const best = { read: 0, write: 0 };
  let [steps, steady] = [0, 0];
  for (; steady < COMPILE.steadySteps && steps < COMPILE.stepsMax; steps++) {
    steady += 1;
    for (const kind of KINDS) {
      const task = { kind, ports, warmupMs: 0, windowMs: COMPILE.stepMs };
      const { perSecond } = await load(context, task);
      if (perSecond <= best[kind] * COMPILE.growth) continue;
      [best[kind], steady] = [perSecond, 0];
    }
  }
  const state = steady < COMPILE.steadySteps ? 'still grow' : 'are steady';
  context.progress(`   the rates ${state} after ${steps} steps of warming up`);
};

/** The limits of the machine: one minimal server that gets the same requests, and answers each with 60 bytes. */
const RAW = {
  read: { side: 'raw ping-pong', mode: 'drop' },
  write: { side: 'raw append+flush', mode: 'flush' },
} as const;

const raw = async (context: Context): Promise<Sample> => {
  const measure = async (kind: Kind): Promise<ZooKeeperLoad> => {
    const server = await rawServer({ ...context, serverCore: 'any' }, RAW[kind].mode);
    // The minimal server flushes for each connection separately. With one connection, all writes can share a flush.
    const shape = kind === 'write' ? { connections: 1, depth: CONNECTIONS * DEPTH } : {};
    try {
      return await load(context, { kind, ports: [server.target.port], isRaw: true, ...shape });
    } finally {
      await server.stop();
    }
  };
  return { read: await measure('read'), write: await measure('write') };
};
