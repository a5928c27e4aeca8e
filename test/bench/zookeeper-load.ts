/**
 * Reads or writes znodes on a server that speaks ZooKeeper's protocol. Prints the request rate and the 99th percentile
 * of the latency. Each connection has its own session and znode, and keeps a fixed number of requests in flight.
 * Requests are encoded once, and only the headers of responses are read, so this program needs much less CPU time than
 * a server.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram, round } from './statistics.ts';
import * as wire from './zookeeper-wire.ts';

export interface ZooKeeperTask {
  readonly kind: 'read' | 'write';
  /** The connections are spread evenly over these ports of 127.0.0.1. */
  readonly ports: readonly number[];
  /** True for a server that answers without looking at the requests (raw-server.ts). */
  readonly isRaw: boolean;
  readonly connections: number;
  /** The number of requests in flight on each connection. */
  readonly depth: number;
  readonly warmupMs: number;
  readonly windowMs: number;
}

export interface ZooKeeperLoad {
  readonly perSecond: number;
  readonly p99Ms: number;
  /** The share of one core that this program has used. */
  readonly cpuShare: number;
}

const task = JSON.parse(process.argv[2]!) as ZooKeeperTask;
let latencies = new Histogram();
let answered = 0;
let isOver = false;

/** Resolves when the session is ready. The returned function sends requests until the run is over. */
async function open(port: number, path: string): Promise<() => Promise<void>> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
  const sentAtMs = new Float64Array(task.depth);
  let [sent, received] = [0, 0];
  let rest: Buffer = Buffer.alloc(0);
  let isClosing = false;
  /** Is called with the number of responses that have just arrived. */
  let onResponses: (count: number) => void;

  const send = (request: Buffer, count: number): void => {
    const bytes = Buffer.allocUnsafe(request.length * count).fill(request);
    const nowMs = performance.now();
    for (let at = 0; at < bytes.length; at += request.length) {
      sentAtMs[++sent % task.depth] = nowMs;
      bytes.writeInt32BE(sent, at + wire.XID_AT);
    }
    socket.write(bytes);
  };

  const receive = (chunk: Buffer): void => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const [nowMs, before] = [performance.now(), received];
    let at = 0;
    while (at + 4 <= bytes.length) {
      const end = at + 4 + bytes.readInt32BE(at);
      if (end > bytes.length) break;
      received += 1;
      const xid = bytes.readInt32BE(at + wire.XID_AT);
      const error = bytes.readInt32BE(at + wire.ERROR_AT);
      if (error !== 0 || (xid !== received && !task.isRaw))
        throw new Error(`the response to request ${received} has number ${xid} and error ${error}`);
      latencies.add(nowMs - sentAtMs[received % task.depth]!);
      at = end;
    }
    rest = bytes.subarray(at);
    answered += received - before;
    if (received > before) onResponses(received - before);
  };

  const ask = (request: Buffer): Promise<unknown> =>
    new Promise((resolve) => {
      onResponses = resolve;
      send(request, 1);
    });

  socket.on('close', () => {
    if (!isClosing) throw new Error(`the server at port ${port} has closed a connection`);
  });
  socket.write(wire.newSession());
  // The response is small, so it arrives in one piece.
  await once(socket, 'data');
  socket.on('data', receive);
  await ask(wire.create(path));

  return async () => {
    const request = task.kind === 'read' ? wire.getData(path) : wire.setData(path);
    await new Promise<void>((resolve) => {
      onResponses = (count) => {
        if (!isOver) send(request, count);
        else if (received === sent) resolve();
      };
      send(request, task.depth);
    });
    isClosing = true;
    socket.end(wire.closeSession()).off('data', receive).resume();
    await once(socket, 'close');
  };
}

const runs: (() => Promise<void>)[] = [];
for (let n = 0; n < task.connections; n++)
  runs.push(await open(task.ports[n % task.ports.length]!, `/bench-${process.pid}-${n}`));
const running = Promise.all(runs.map((run) => run()));
await sleep(task.warmupMs);
[latencies, answered] = [new Histogram(), 0];
const [startedAtMs, cpuBefore] = [performance.now(), process.cpuUsage()];
await sleep(task.windowMs);
const tookMs = performance.now() - startedAtMs;
const { user, system } = process.cpuUsage(cpuBefore);
const perSecond = Math.round((answered * 1000) / tookMs);
isOver = true;
await running;
// The latencies include the requests that were in flight at the end, so that a server that stalls then is noticed.
const result: ZooKeeperLoad = {
  perSecond,
  p99Ms: latencies.quantile(0.99),
  cpuShare: round((user + system) / 1000 / tookMs),
};
process.stdout.write(JSON.stringify(result));
