/** Starts the simulated clients of a cluster. Clients and brokers run on separate simulated machines. */
import { Cluster, type ClientHost } from '@odradek/client';
import { crc32cJs } from '@odradek/protocol';
import type { Endpoint } from '@odradek/ports';
import { SeededRandom } from '../seeded-random.ts';
import type { Network } from '../network/network.ts';
import { noCompression } from '../nodes/broker-node.ts';
import type { Process } from '../time/process.ts';
import type { Scheduler } from '../time/scheduler.ts';
import { EXACT_TIME, VirtualClock, type MachineTime } from '../time/virtual-clock.ts';
import { ListeningCluster, type RequestListener } from './listening-cluster.ts';

/** What all clients of a cluster share. */
export interface ClientEnvironment {
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly bootstrap: readonly Endpoint[];
  readonly requestTimeoutMs: number;
  readonly onError?: (error: unknown) => void;
}

export interface ClientRun {
  readonly process: Process;
  readonly cluster: Cluster;
  readonly randomness: SeededRandom;
}

export function startClient(
  environment: ClientEnvironment,
  machine: string,
  name: string,
  onRequest?: RequestListener,
): ClientRun {
  return clientIn(environment, environment.scheduler.startProcess(name, machine), onRequest);
}

export function clientIn(
  environment: ClientEnvironment,
  process: Process,
  onRequest?: RequestListener,
  time: MachineTime = EXACT_TIME,
): ClientRun {
  const { scheduler, network, seed, bootstrap, requestTimeoutMs, onError } = environment;
  const { name } = process;
  const randomness = new SeededRandom(seed, name);
  const host: ClientHost = {
    dial: network.dialFrom(process),
    clock: new VirtualClock(scheduler, process, time),
    random: new SeededRandom(seed, `client ${name}`),
    compression: noCompression,
    crc32c: crc32cJs,
  };
  const options = { bootstrap, clientId: name, requestTimeoutMs, ...(onError && { onError }) };
  const cluster =
    onRequest === undefined
      ? new Cluster(host, options)
      : new ListeningCluster(host, options, onRequest);
  return { process, randomness, cluster };
}

/** A client that can be killed and started again, as another process. */
export interface SimulatedClient {
  readonly machine: string;
  readonly process: Process | undefined;
  start(): void;
  kill(): void;
}

export const describeError = (error: unknown): string =>
  error instanceof Error ? `${error.name}: ${error.message}` : String(error);
