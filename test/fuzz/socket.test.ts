/**
 * Sends damaged frames over TCP and WebSocket to a broker that runs as a process. The broker must answer each frame or
 * close the connection, and continue to serve other clients.
 */
import { connect as connectTcp } from 'node:net';
import { damagedRequests } from '@odradek/protocol/testing';
import { WebSocket } from 'ws';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { campaign } from '../support/campaign.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { runKcat } from '../support/kcat.ts';
import { residentBytesOf } from '../support/resident-memory.ts';

const { seeds, rounds, report } = campaign('sockets', 3_000);
const WEBSOCKET_FRAMES = rounds / 5;
const TCP_FRAMES = rounds - WEBSOCKET_FRAMES;
/**
 * The broker closes a connection at the first invalid frame and does not read the rest. So each connection gets only a
 * few frames.
 */
const FRAMES_A_CONNECTION = 5;
const CONNECTIONS_AT_ONCE = 16;
const RESIDENT_MIB_MAX = 512;

let broker: BrokerProcess;
let folder: TemporaryFolder;
beforeAll(async () => {
  folder = await temporaryFolder();
  broker = await BrokerProcess.start({
    dataDirectory: folder.path,
    config: { 'offsets.topic.num.partitions': '2', 'auto.create.topics.enable': 'true' },
  });
});
afterAll(async () => {
  await broker.kill();
  await folder[Symbol.asyncDispose]();
});

/** Frames with their length prefixes. Some of the frames are invalid. */
const withLengths = (requests: Generator<Uint8Array, never>, count: number): Buffer => {
  const parts: Buffer[] = [];
  for (let i = 0; i < count; i++) {
    const frame = requests.next().value;
    const length = Buffer.alloc(4);
    length.writeInt32BE(frame.length);
    parts.push(length, Buffer.from(frame));
  }
  return Buffer.concat(parts);
};

const inParallel = async (count: number, task: () => Promise<void>): Promise<void> => {
  let left = count;
  const worker = async (): Promise<void> => {
    while (left-- > 0) await task();
  };
  await Promise.all(Array.from({ length: CONNECTIONS_AT_ONCE }, worker));
};

const sendOverTcp = (bytes: Buffer): Promise<void> =>
  new Promise((resolve) => {
    const socket = connectTcp(broker.kafka.port, broker.kafka.host, () => socket.end(bytes));
    socket.on('data', () => {});
    socket.on('error', () => {});
    socket.on('close', () => resolve());
  });

const sendOverWebSocket = (bytes: Buffer): Promise<void> =>
  new Promise((resolve) => {
    const socket = new WebSocket(broker.websocket, { perMessageDeflate: false });
    socket.on('open', () => {
      // Splits the bytes anywhere, since a WebSocket message may contain any part of the stream.
      const cut = bytes.length >> 1;
      socket.send(bytes.subarray(0, cut));
      socket.send(bytes.subarray(cut), () => socket.close());
    });
    socket.on('error', () => {});
    socket.on('close', () => resolve());
  });

describe.each(seeds)('a broker that gets damaged frames (seed %d)', (seed) => {
  it(`answers or closes the connection after ${TCP_FRAMES} frames over TCP and ${WEBSOCKET_FRAMES} over WebSocket`, async () => {
    const requests = damagedRequests(seed);
    await inParallel(TCP_FRAMES / FRAMES_A_CONNECTION, () =>
      sendOverTcp(withLengths(requests, FRAMES_A_CONNECTION)),
    );
    await inParallel(WEBSOCKET_FRAMES / FRAMES_A_CONNECTION, () =>
      sendOverWebSocket(withLengths(requests, FRAMES_A_CONNECTION)),
    );
    report({ frames: rounds });
  });

  it('still serves other clients, uses limited memory and logs no error', async () => {
    const address = `${broker.kafka.host}:${broker.kafka.port}`;
    await runKcat(['-b', address, '-P', '-t', 'afterwards'], { input: 'still here\n' });
    const { stdout } = await runKcat(['-b', address, '-C', '-t', 'afterwards', '-e', '-q']);
    expect(stdout.toString()).toBe('still here\n');
    expect(residentBytesOf(broker.pid) / 2 ** 20).toBeLessThan(RESIDENT_MIB_MAX);
    const errors = broker.log.filter((it) => it.level === 'error').map((it) => it.msg);
    expect([...new Set(errors)]).toEqual([]);
  });
});
