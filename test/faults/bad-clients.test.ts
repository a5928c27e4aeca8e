/**
 * Tests that a broker withstands clients that violate the protocol. The broker answers such a client with one of
 * Kafka's error codes, or closes the connection and logs the reason. Other clients must not notice anything.
 */
import {
  ErrorCode,
  apiVersionsRequest,
  encodeRequest,
  metadataRequest,
  produceRequest,
} from '@odradek/protocol';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { batchOf } from '../support/batches.ts';
import { BrokerProcess } from '../support/broker-process.ts';
import { ProbeClient } from '../support/probe-client.ts';
import { rawSocket, type RawSocket } from '../support/raw-socket.ts';
import { createTopic, offsetOf } from '../support/steps.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';

let folder: TemporaryFolder;
let broker: BrokerProcess;
let probe: ProbeClient;
let socket: RawSocket;
beforeAll(async () => {
  // The data is in memory, so that a busy disk does not affect the latencies that the probe client measures.
  folder = await temporaryFolder({ isInMemory: true });
  broker = await BrokerProcess.start({ dataDirectory: folder.path });
  probe = await ProbeClient.start(broker.kafka);
});
afterAll(async () => {
  await probe.stop();
  expect(await broker.kill('SIGTERM')).toEqual({ code: 0, signal: null });
  await folder[Symbol.asyncDispose]();
});
beforeEach(async () => {
  socket = await rawSocket(broker.kafka);
});
afterEach(async () => {
  socket.destroy();
  // The probe client was served correctly during all tests.
  await probe.completes();
  expectWithin('the slowest answer to another client', probe.takeLatencies().maxMs, 1_000);
});

const HEADER_BYTES = 14;
/** A frame with this API key and version. */
const frame = (
  apiKey: number,
  apiVersion: number,
  body: Uint8Array = new Uint8Array(0),
): Buffer => {
  const head = Buffer.alloc(HEADER_BYTES);
  head.writeInt32BE(HEADER_BYTES - 4 + body.length, 0);
  head.writeInt16BE(apiKey, 4);
  head.writeInt16BE(apiVersion, 6);
  head.writeInt32BE(77, 8);
  head.writeInt16BE(-1, 12);
  return Buffer.concat([head, body]);
};

const expectClosed = async (reason: RegExp): Promise<void> => {
  await socket.closed;
  expect(socket.received.length).toBe(0);
  await until(() => broker.log.some((line) => line.level === 'warn' && reason.test(line.msg)));
};

describe('the broker closes a connection and logs the reason after', () => {
  it('a request that exceeds socket.request.max.bytes, without reading it', async () => {
    const length = Buffer.alloc(4);
    length.writeInt32BE(100 * 1024 * 1024 + 1);
    socket.send(length);
    await expectClosed(/the peer announced a frame of 104857601 bytes; the limit is 104857600/);
  });

  it('a negative length', async () => {
    socket.send(Uint8Array.of(0xff, 0xff, 0xff, 0xfe));
    await expectClosed(/a frame of -2 bytes/);
  });

  it('an empty frame', async () => {
    socket.send(new Uint8Array(4));
    await expectClosed(/connection closed/);
  });

  it('an unknown API key', async () => {
    socket.send(frame(12_345, 0));
    await expectClosed(/API key 12345 is unknown/);
  });

  it.each([
    ['a version that is too high', 99],
    ['a version that is too low', -1],
  ])('%s', async (_, version) => {
    socket.send(frame(metadataRequest.info.key!, version));
    await expectClosed(new RegExp(`version ${version} of Metadata is not supported`));
  });

  it('an incomplete body', async () => {
    socket.send(frame(metadataRequest.info.key!, 1, Uint8Array.of(0, 0, 0, 5)));
    await expectClosed(/Metadata|cannot fit|bytes/);
  });

  it('an array length that exceeds the frame', async () => {
    socket.send(frame(metadataRequest.info.key!, 1, Uint8Array.of(0x7f, 0xff, 0xff, 0xff)));
    await expectClosed(/2147483647/);
  });

  it('random bytes', async () => {
    socket.send(
      Buffer.concat([
        Uint8Array.of(0, 0, 0, 200),
        Buffer.from(Array.from({ length: 200 }, (_, i) => (i * 97 + 13) & 0xff)),
      ]),
    );
    await expectClosed(/connection closed/);
  });

  it('an HTTP request', async () => {
    socket.send('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await expectClosed(/a frame of 1195725856 bytes/);
  });

  it('a TLS handshake', async () => {
    socket.send(Uint8Array.of(0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xfc, 0x03, 0x03));
    await expectClosed(/the client uses TLS, but this listener does not/);
  });
});

describe('a client', () => {
  it('that sends an unknown version of ApiVersions gets the supported versions (KIP-511)', async () => {
    socket.send(frame(apiVersionsRequest.info.key!, 99, Uint8Array.of(1, 2, 3)));
    await until(() => socket.received.length >= 20);
    expect(socket.received.readInt32BE(4)).toBe(77);
    expect(socket.received.readInt16BE(8)).toBe(ErrorCode.UNSUPPORTED_VERSION);
    // The response lists only the versions of ApiVersions. The client needs no more to repeat its request.
    expect(socket.received.readInt32BE(10)).toBe(1);
    expect(socket.received.readInt16BE(14)).toBe(apiVersionsRequest.info.key);
    expect(socket.isClosed).toBe(false);
  });

  it('that sends one byte at a time is served', async () => {
    const bytes = Buffer.concat(
      encodeRequest(
        metadataRequest,
        12,
        { correlationId: 5, clientId: 'slow' },
        { topics: [], allowAutoTopicCreation: false },
      ),
    );
    for (const byte of bytes) {
      socket.send(Uint8Array.of(byte));
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
    await until(() => socket.received.length > 8);
    expect(socket.received.readInt32BE(4)).toBe(5);
  });

  it('that disconnects in the middle of a request leaves complete batches or none', async () => {
    const client = await WireClient.connect(broker.kafka);
    await createTopic(client, 'partial');
    const produce = Buffer.concat(
      encodeRequest(
        produceRequest,
        9,
        { correlationId: 1, clientId: 'disconnecting' },
        {
          transactionalId: null,
          acks: -1,
          timeoutMs: 1_000,
          topicData: [
            { name: 'partial', partitionData: [{ index: 0, records: batchOf('a', 'b', 'c') }] },
          ],
        },
      ),
    );
    for (let cut = 1; cut <= produce.length; cut += 7) {
      const connection = await rawSocket(broker.kafka);
      connection.send(produce.subarray(0, cut));
      if (cut % 2 === 0) connection.socket.resetAndDestroy();
      else connection.socket.end();
    }
    const end = await offsetOf(client, 'partial', 0, -1);
    expect(end.offset % 3).toBe(0);
    client.close();
  });

  it('that disconnects while its fetches wait does not affect others', async () => {
    const client = await WireClient.connect(broker.kafka);
    await createTopic(client, 'awaited');
    const waits = Array.from({ length: 50 }, () =>
      client.request(api.fetch, 12, {
        maxWaitMs: 600_000,
        minBytes: 1,
        maxBytes: 1_000,
        topics: [
          {
            topic: 'awaited',
            partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }],
          },
        ],
        forgottenTopicsData: [],
      }),
    );
    const ends = Promise.allSettled(waits);
    client.close();
    expect((await ends).every(({ status }) => status === 'rejected')).toBe(true);
  });

  it('that uses the Kafka protocol on the HTTP port gets an HTTP error', async () => {
    const { hostname, port } = new URL(broker.http);
    const connection = await rawSocket({ host: hostname, port: Number(port) });
    connection.send(frame(apiVersionsRequest.info.key!, 3));
    await connection.closed;
    expect(connection.received.toString()).toMatch(/^HTTP\/1\.1 400 /);
  });
});
