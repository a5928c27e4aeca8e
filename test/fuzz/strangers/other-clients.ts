/**
 * Clients of Kafka, AMQP and ZooKeeper that send one cheap request after another, and measure their longest wait. They
 * run in a thread of their own, so that the work of the test does not count as a wait.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { apiVersionsRequest, encodeRequest } from '@odradek/protocol';
import { OpCode } from '@odradek/zookeeper/testing';
import { composite } from '../../../packages/amqp/src/v1/frames.ts';
import { uint } from '../../../packages/amqp/src/values/value.ts';
import { joined } from '../harness/mutation.ts';
import * as v1 from '../inputs/amqp-1.ts';
import * as zookeeper from '../inputs/zookeeper.ts';
import type { Ports } from './stranger.ts';

interface Script {
  readonly port: number;
  readonly opening: Uint8Array;
  readonly request: Uint8Array;
}

export interface Longest {
  readonly waitMs: number;
  /** The processor time of the broker's main thread during a wait. If it is far lower, the machine is busy. Needs Linux. */
  readonly workMs: number;
}

const PROGRAM = `
const { once } = require('node:events');
const { connect } = require('node:net');
const { setTimeout } = require('node:timers/promises');
const { existsSync, readFileSync } = require('node:fs');
const { parentPort, workerData: { scripts, schedstat } } = require('node:worker_threads');
const workedMs = () => existsSync(schedstat) ? parseInt(readFileSync(schedstat, 'latin1')) / 1e6 : NaN;
let longest = { waitMs: 0, workMs: 0 };
const clients = scripts.map(({ port, opening, request }) => {
  const client = { rounds: 0 };
  const socket = connect({ port, host: '127.0.0.1', noDelay: true }).resume();
  socket.on('close', () => { throw new Error('the broker has closed the connection of another client'); });
  socket.write(opening);
  (async () => {
    for (;; client.rounds++) {
      const [workedBeforeMs, startMs] = [workedMs(), performance.now()];
      socket.write(request);
      await once(socket, 'data');
      longest.waitMs = Math.max(longest.waitMs, Math.round(performance.now() - startMs));
      longest.workMs = Math.max(longest.workMs, Math.round(workedMs() - workedBeforeMs));
      await setTimeout(client.rounds === 0 ? 2000 : 5);
    }
  })();
  return client;
});
parentPort.on('message', async () => {
  const before = clients.map(({ rounds }) => rounds);
  while (clients.some(({ rounds }, at) => rounds < before[at] + 2)) await setTimeout(5);
  parentPort.postMessage(longest);
  longest = { waitMs: 0, workMs: 0 };
});`;

export class OtherClients {
  readonly #worker: Worker;

  constructor({ kafka, amqp, zookeeper: zookeeperPort }: Ports, brokerPid: number) {
    const identity = { correlationId: 1, clientId: 'other' };
    const scripts: readonly Script[] = [
      {
        port: kafka,
        opening: v1.bytes(),
        request: joined(...encodeRequest(apiVersionsRequest, 0, identity, {})),
      },
      {
        port: amqp,
        opening: joined(v1.OPENING, v1.frame(v1.BEGIN)),
        request: v1.frame(composite('flow', { incomingWindow: uint(1), echo: true })),
      },
      {
        port: zookeeperPort,
        opening: zookeeper.OPENING,
        request: zookeeper.packet(v1.uint32(OpCode.ping)),
      },
    ];
    this.#worker = new Worker(PROGRAM, {
      eval: true,
      workerData: { scripts, schedstat: `/proc/${brokerPid}/schedstat` },
    });
  }

  /** Waits until each client has been served again. Returns the longest wait since the previous call. */
  async takeLongest(): Promise<Longest> {
    this.#worker.postMessage(null, []);
    const [longest] = (await once(this.#worker, 'message')) as [Longest];
    return longest;
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
  }
}
