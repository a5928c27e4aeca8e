/**
 * Tests that a cluster refuses processes that do not belong to it, such as a broker with a node id that is already
 * taken. The error must name the reason, and the cluster must continue to work.
 */
import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Admin } from '@odradek/client';
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { BrokerDidNotStart, BrokerProcess } from '../support/broker-process.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { VerifiableProducer } from '../support/verifiable-producer.ts';
import { rawSocket } from '../support/raw-socket.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';

let folder: TemporaryFolder;
let brokers: ClusterProcesses;
let producer: VerifiableProducer;
let admin: Admin;

beforeAll(async () => {
  folder = await temporaryFolder();
  brokers = await ClusterProcesses.start({ folder: folder.path });
  const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
  admin = new Admin(cluster);
  await admin.createTopic({ name: 'numbers', partitions: 3, replicationFactor: 3 });
  await brokers.whenInSync(admin, 'numbers');
  producer = new VerifiableProducer(cluster, 'numbers', 3, { pauseMs: 20 });
});

afterAll(async () => {
  // After all refusals, the cluster has the same three brokers and all of its records.
  await producer.stop();
  await producer[Symbol.asyncDispose]();
  await brokers.whenInSync(admin, 'numbers');
  const cluster = brokers.connect();
  await producer.check(cluster);
  const { brokers: known } = await new Admin(cluster).describeCluster();
  expect(known.map((it) => it.nodeId).sort()).toEqual([1, 2, 3]);
  for (const id of brokers.nodeIds) {
    expect(brokers.broker(id).hasExited).toBe(false);
    expect(brokers.broker(id).log.filter((it) => it.level === 'error')).toEqual([]);
  }
  cluster.close();
  await brokers[Symbol.asyncDispose]();
  await folder[Symbol.asyncDispose]();
});

/** Waits until the broker exits during its start. Returns its error output. */
const startFailure = async (broker: BrokerProcess): Promise<string> => {
  await using ending = broker;
  return await ending.up().then(
    () => 'it started',
    (error: unknown) => {
      if (error instanceof BrokerDidNotStart) return error.stderr;
      throw error;
    },
  );
};

describe('a cluster refuses', () => {
  it('a broker whose node id is taken', async () => {
    const { host, port } = brokers.broker(2).kafka;
    const fences = () => brokers.broker(2).log.filter((it) => it.msg === 'this broker is fenced');
    const before = fences().length;
    const output = await startFailure(
      BrokerProcess.spawn({
        dataDirectory: join(folder.path, 'second'),
        flags: ['--node-id', '2'],
        config: {
          'controller.quorum.voters': brokers.voters,
          'broker.session.timeout.ms': '2000',
        },
      }),
    );
    expect(output).toContain('another broker with node.id=2 is running');
    expect(output).toContain(`${host}:${port}`);
    expect(output).toContain('DUPLICATE_BROKER_REGISTRATION');
    await producer.progress(5);
    expect(fences()).toHaveLength(before);
  });

  it('a broker with the data folder of another cluster', async () => {
    const directory = join(folder.path, 'alone');
    await using alone = await BrokerProcess.start({
      dataDirectory: directory,
      flags: ['--node-id', '7'],
    });
    await alone.kill('SIGTERM');
    const output = await startFailure(
      BrokerProcess.spawn({
        dataDirectory: directory,
        flags: ['--node-id', '7'],
        config: { 'process.roles': 'broker', 'controller.quorum.voters': brokers.voters },
      }),
    );
    expect(output).toContain('belongs to cluster');
    await producer.progress(5);
  });

  it('a broker with the data folder of another broker', async () => {
    const directory = join(folder.path, 'copied');
    cpSync(brokers.folderOf(1), directory, {
      recursive: true,
      // The broker still runs. So a temporary file may be renamed after `cpSync` has listed it and before it is copied.
      filter: (source) => !basename(source).startsWith('~'),
    });
    rmSync(join(directory, 'odradek.pid'));
    // The copy has no journal, which the broker would complain of first.
    rmSync(join(directory, 'journal-in-use'), { force: true });
    const output = await startFailure(
      BrokerProcess.spawn({
        dataDirectory: directory,
        flags: ['--node-id', '8'],
        config: { 'process.roles': 'broker', 'controller.quorum.voters': brokers.voters },
      }),
    );
    expect(output).toMatch(/node\.id|belongs to (node|broker) 1/);
    await producer.progress(5);
  });

  it('an even number of voters', async () => {
    const output = await startFailure(
      BrokerProcess.spawn({
        dataDirectory: join(folder.path, 'even'),
        flags: ['--node-id', '1'],
        config: { 'controller.quorum.voters': '1@127.0.0.1:9,2@127.0.0.1:19' },
      }),
    );
    expect(output).toContain('2 voters: this tolerates no more failures than 1');
  });

  it('a client that claims to be a replica', async () => {
    const { partitions, topicId } = await admin.describeTopic('numbers');
    const { leaderId } = partitions[0]!;
    const replicaId = brokers.nodeIds.find((it) => it !== leaderId)!;
    const client = await WireClient.connect(brokers.broker(leaderId).kafka);
    for (const version of [11, 12, 17, 18]) {
      const answer = await client.request(api.fetch, version, {
        replicaId,
        replicaState: { replicaId, replicaEpoch: 1 },
        maxWaitMs: 100,
        minBytes: 1,
        topics: [
          {
            topic: version < 13 ? 'numbers' : '',
            topicId: version < 13 ? ZERO_UUID : topicId,
            partitions: [{ partition: 0, fetchOffset: 1_000_000, partitionMaxBytes: 1_000 }],
          },
        ],
      });
      const errorCodes = [
        answer.errorCode,
        ...answer.responses.flatMap((it) => it.partitions.map((p) => p.errorCode)),
      ];
      expect(errorCodes).toContain(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    }
    client.close();
    await producer.progress(5);
  });

  it("a web page at /peer, even from the broker's own origin", async () => {
    const { port } = new URL(brokers.broker(1).http);
    for (const origin of ['http://evil.example', `http://127.0.0.1:${port}`]) {
      const page = new WebSocket(`ws://127.0.0.1:${port}/peer`, { origin });
      const refused = await new Promise<string>((resolve) => {
        page.on('open', () => resolve('the connection was accepted'));
        page.on('error', (error) => resolve(error.message));
      });
      expect(refused).toContain('403');
      await until(() =>
        brokers
          .broker(1)
          .log.some(({ msg }) => msg.includes(origin) && msg.includes('odradek.peer.allowed')),
      );
    }
  });

  it('invalid data at /peer', async () => {
    const { port } = new URL(brokers.broker(1).http);
    const garbage = [
      new Uint8Array(0),
      Uint8Array.of(0, 0, 0, 0),
      Uint8Array.of(255, 255, 255, 255, 1, 2, 3),
      Uint8Array.of(0, 0, 0, 1, 1),
      new TextEncoder().encode('GET / HTTP/1.1\r\n\r\n'),
      crypto.getRandomValues(new Uint8Array(20_000)),
      helloOf({ nodeId: -1, clusterId: null, directoryId: 'x', version: 1 }),
      helloOf({ nodeId: 2, clusterId: 'other', directoryId: 'a'.repeat(32), version: 1 }),
    ];
    const closed = garbage.slice(1).map(async (bytes) => {
      const socket = new WebSocket(`ws://127.0.0.1:${port}/peer`);
      await new Promise((resolve) => socket.on('open', resolve));
      const isClosed = new Promise((resolve) => socket.on('close', resolve));
      socket.send(bytes);
      await isClosed;
    });
    await Promise.all(closed);
    const raw = await rawSocket({ host: '127.0.0.1', port: Number(port) });
    raw.send('GET /peer HTTP/1.1\r\nUpgrade: websocket\r\n\r\n');
    await raw.closed;
    const refusals = brokers.broker(1).log.filter((it) => it.msg.includes('a peer was refused'));
    expect(refusals.length).toBeGreaterThanOrEqual(garbage.length - 1);
    await producer.progress(5);
  });
});

/** The first frame of a peer connection. */
const helloOf = (hello: object): Uint8Array => {
  const json = new TextEncoder().encode(JSON.stringify(hello));
  const bytes = new Uint8Array(5 + json.length);
  new DataView(bytes.buffer).setInt32(0, json.length + 1);
  bytes.set(json, 5);
  return bytes;
};
