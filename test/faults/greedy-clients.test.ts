/**
 * Tests how the broker copes with clients that follow the protocol but use too many resources: they leave responses
 * unread, send requests nonstop, or keep idle connections open. The broker must limit the memory and time that it
 * spends on them, and keep serving other clients without delay.
 */
import {
  FrameReader,
  ErrorCode,
  batchesIn,
  decodeResponse,
  encodeRequest,
  fetchRequest,
  fetchResponse,
  isCrcValid,
  produceRequest,
} from '@odradek/protocol';
import { createNodeCrc32c } from '@odradek/node';
import { describe, expect, it } from 'vitest';
import { ALONE } from '../support/alone.ts';
import { batchOfBytes } from '../support/batches.ts';
import { BrokerProcess } from '../support/broker-process.ts';
import { ProbeClient } from '../support/probe-client.ts';
import { residentBytesOf, watchMemory } from '../support/resident-memory.ts';
import { rawSocket, type RawSocket } from '../support/raw-socket.ts';
import { createTopic, produce } from '../support/steps.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';

const MEBIBYTE = 1024 * 1024;
const BATCHES = 80;
const FETCHES = 40;
const FETCH_BYTES = 16 * MEBIBYTE;
const BATCH_BYTES = MEBIBYTE - 1024;

const frameOf = (chunks: readonly Uint8Array[]): Buffer => Buffer.concat(chunks);

const fetchFrame = (correlationId: number, offset: number, maxBytes: number): Buffer =>
  frameOf(
    encodeRequest(
      fetchRequest,
      12,
      { correlationId, clientId: 'greedy' },
      {
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes,
        topics: [
          {
            topic: 'large',
            partitions: [{ partition: 0, fetchOffset: offset, partitionMaxBytes: maxBytes }],
          },
        ],
        forgottenTopicsData: [],
      },
    ),
  );

const produceFrame = (correlationId: number, acks: number, records: Uint8Array): Buffer =>
  frameOf(
    encodeRequest(
      produceRequest,
      9,
      { correlationId, clientId: 'greedy' },
      {
        transactionalId: null,
        acks,
        timeoutMs: 30_000,
        topicData: [{ name: 'large', partitionData: [{ index: 0, records }] }],
      },
    ),
  );

const fill = async (broker: BrokerProcess): Promise<void> => {
  const client = await WireClient.connect(broker.kafka);
  await createTopic(client, 'large');
  for (let n = 0; n < BATCHES; n += 8) {
    const answers = await Promise.all(
      Array.from({ length: 8 }, (_, i) =>
        produce(client, 'large', 0, batchOfBytes(BATCH_BYTES, n + i)),
      ),
    );
    for (const { errorCode } of answers) expect(errorCode).toBe(ErrorCode.NONE);
  }
  client.close();
};

const print = (what: string): void => void process.stdout.write(`${what}\n`);
const inMebibytes = (bytes: number): number => Math.round(bytes / MEBIBYTE);

describe('unread responses', () => {
  it('use limited memory, do not delay others, and are still correct when they are read late', async () => {
    await using folder = await temporaryFolder();
    await using broker = await BrokerProcess.start({ dataDirectory: folder.path });
    await fill(broker);
    await using probe = await ProbeClient.start(broker.kafka);
    const before = residentBytesOf(broker.pid);
    const memory = watchMemory(broker.pid);
    // Six clients request gigabytes in pipelined fetches and read nothing.
    const crc32c = createNodeCrc32c();
    let answers = 0;
    const frames = new FrameReader({
      frameBytesMax: 128 * MEBIBYTE,
      onFrame(answer) {
        const { responses } = decodeResponse(fetchResponse, 12, answer).body;
        const batches = [...batchesIn(responses[0]!.partitions[0]!.records!)];
        expect(batches[0]!.baseOffset).toBe(answers % FETCHES);
        for (const batch of batches) expect(isCrcValid(batch, crc32c)).toBe(true);
        answers += 1;
      },
    });
    const readers: RawSocket[] = [];
    for (let n = 0; n < 6; n++) {
      const reader = await rawSocket(broker.kafka, (chunk) => frames.push(chunk, true));
      reader.socket.pause();
      for (let i = 0; i < FETCHES; i++) reader.send(fetchFrame(i, i, FETCH_BYTES));
      readers.push(reader);
    }
    await probe.completes(100);
    const meanwhile = probe.takeLatencies();
    // New records are written while the responses wait. They must not change the content of the responses.
    const writer = await WireClient.connect(broker.kafka);
    for (let n = 0; n < 40; n++) await produce(writer, 'large', 0, batchOfBytes(BATCH_BYTES, n));
    const peak = memory.stop();
    print(
      `6 clients requested ${(6 * FETCHES * FETCH_BYTES) / 2 ** 30} GB and read nothing: RSS ${inMebibytes(before)} -> ${inMebibytes(peak)} MiB; probe ${JSON.stringify(meanwhile)}`,
    );
    expectWithin('an answer while other clients read nothing, p50', meanwhile.p50Ms, 2_000);
    expect(peak - before).toBeLessThan(900 * MEBIBYTE);
    // Now the first client reads its responses.
    const [first, ...others] = readers;
    for (const other of others) other.destroy();
    first!.socket.resume();
    await until(() => answers === FETCHES);
    first!.destroy();
    writer.close();
    await probe.stop();
  });
});

describe('a flood of requests', () => {
  it('whose responses are not read stays in the network buffers (backpressure)', async () => {
    await using folder = await temporaryFolder();
    await using broker = await BrokerProcess.start({ dataDirectory: folder.path });
    await fill(broker);
    await using probe = await ProbeClient.start(broker.kafka);
    const before = residentBytesOf(broker.pid);
    const memory = watchMemory(broker.pid);
    const records = batchOfBytes(64 * 1024);
    const flooders = await Promise.all(Array.from({ length: 4 }, () => rawSocket(broker.kafka)));
    for (const flooder of flooders) flooder.socket.pause();
    let sent = 0;
    const end = performance.now() + 2_000;
    const flood = async (flooder: RawSocket, acks: number): Promise<void> => {
      for (let n = 0; performance.now() < end; n++) {
        sent += records.length;
        if (!flooder.socket.write(produceFrame(n, acks, records)))
          await Promise.race([
            new Promise((resolve) => flooder.socket.once('drain', resolve)),
            new Promise((resolve) => setTimeout(resolve, 100)),
          ]);
      }
    };
    await Promise.all(flooders.map((flooder, n) => flood(flooder, n % 2 === 0 ? -1 : 0)));
    await probe.completes(10);
    const meanwhile = probe.takeLatencies();
    const peak = memory.stop();
    print(
      `4 clients produced ${inMebibytes(sent)} MiB and read no response: RSS ${inMebibytes(before)} -> ${inMebibytes(peak)} MiB; probe ${JSON.stringify(meanwhile)}`,
    );
    expectWithin('the slowest answer during a flood of requests', meanwhile.maxMs, 2_000);
    expect(peak - before).toBeLessThan(500 * MEBIBYTE);
    for (const flooder of flooders) flooder.destroy();
    await probe.stop();
  });

  it('in incomplete frames uses memory only for the bytes that were sent', async () => {
    // In memory, so that a busy disk does not affect the latencies of the probe.
    await using folder = await temporaryFolder({ isInMemory: true });
    await using broker = await BrokerProcess.start({ dataDirectory: folder.path });
    await using probe = await ProbeClient.start(broker.kafka);
    const before = residentBytesOf(broker.pid);
    const memory = watchMemory(broker.pid);
    // A hundred connections announce a request of 100 MiB each and send 256 KiB of it.
    const announced = Buffer.alloc(256 * 1024);
    announced.writeInt32BE(100 * MEBIBYTE);
    const partial = await Promise.all(Array.from({ length: 100 }, () => rawSocket(broker.kafka)));
    for (const socket of partial) socket.send(announced);
    await probe.completes(100);
    const peak = memory.stop();
    print(
      `100 requests of 100 MiB announced, 25 MiB in total sent: RSS ${inMebibytes(before)} -> ${inMebibytes(peak)} MiB`,
    );
    expect(peak - before).toBeLessThan(8 * 25 * MEBIBYTE);
    expectWithin('the slowest answer beside partial requests', probe.takeLatencies().maxMs, 1_000);
    for (const socket of partial) socket.destroy();
    await probe.stop();
  });
});

describe('a connection', () => {
  it('that is idle costs little, does not delay others, and is closed after connections.max.idle.ms', async () => {
    await using folder = await temporaryFolder({ isInMemory: true });
    const idleMs = 10_000;
    await using broker = await BrokerProcess.start({
      dataDirectory: folder.path,
      config: { 'connections.max.idle.ms': String(idleMs) },
    });
    await using probe = await ProbeClient.start(broker.kafka);
    await probe.completes(100);
    const alone = probe.takeLatencies();
    const before = residentBytesOf(broker.pid);
    const idle: RawSocket[] = [];
    const openingAt = performance.now();
    for (let n = 0; n < 1_000; n += 50)
      idle.push(...(await Promise.all(Array.from({ length: 50 }, () => rawSocket(broker.kafka)))));
    const openedAt = performance.now();
    probe.takeLatencies();
    await probe.completes(100);
    const amongIdle = probe.takeLatencies();
    const after = residentBytesOf(broker.pid);
    const closedEarly = idle.filter((it) => it.isClosed).length;
    // On a busy machine the first connections may already have been idle for too long.
    if (performance.now() - openingAt < idleMs) expect(closedEarly).toBe(0);
    await until(() => idle.every((it) => it.isClosed));
    const closedAfterMs = Math.round(performance.now() - openedAt);
    print(
      `1,000 idle connections: RSS ${inMebibytes(before)} -> ${inMebibytes(after)} MiB, ${Math.round((after - before) / 1000 / 1024)} KiB each; ` +
        `probe alone ${JSON.stringify(alone)}, among them ${JSON.stringify(amongIdle)}; closed after ${closedAfterMs} ms`,
    );
    expect(after - before).toBeLessThan(64 * MEBIBYTE);
    expectWithin(
      'an answer while 1,000 connections are idle, p99',
      amongIdle.p99Ms,
      Math.max(100, alone.p99Ms * 5),
    );
    // The busy connection of the probe was not closed.
    await probe.stop();
    expect(broker.stderr).not.toMatch(/"level":"error"/);
  });

  it('that waits for records is not idle', ALONE, async () => {
    await using folder = await temporaryFolder();
    await using broker = await BrokerProcess.start({
      dataDirectory: folder.path,
      config: { 'connections.max.idle.ms': '1000' },
    });
    const client = await WireClient.connect(broker.kafka);
    await createTopic(client, 'quiet');
    const { responses } = await client.request(api.fetch, 12, {
      maxWaitMs: 4_000,
      minBytes: 1,
      maxBytes: 1_000,
      topics: [
        {
          topic: 'quiet',
          partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }],
        },
      ],
      forgottenTopicsData: [],
    });
    expect(responses[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE);
    client.close();
  });

  it('above max.connections is closed, and accepted after another one was closed', async () => {
    await using folder = await temporaryFolder();
    await using broker = await BrokerProcess.start({
      dataDirectory: folder.path,
      config: { 'max.connections': '20' },
    });
    const accepted = await Promise.all(
      Array.from({ length: 20 }, () => WireClient.connect(broker.kafka)),
    );
    for (const client of accepted)
      await client.request(api.metadata, 12, { topics: [], allowAutoTopicCreation: false });
    const refused = await rawSocket(broker.kafka);
    await refused.closed;
    await until(() =>
      broker.log.some((line) => /max\.connections.*20|20 connections/.test(line.msg)),
    );
    await accepted[0]!.request(api.metadata, 12, { topics: [], allowAutoTopicCreation: false });
    accepted.pop()!.close();
    await until(async () => {
      const again = await WireClient.connect(broker.kafka);
      try {
        await again.request(api.metadata, 12, { topics: [], allowAutoTopicCreation: false });
        return true;
      } catch {
        return false;
      } finally {
        again.close();
      }
    });
    for (const client of accepted) client.close();
  });
});
