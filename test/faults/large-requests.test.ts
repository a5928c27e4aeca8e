/**
 * Sends very large requests to a broker that has little memory. The broker must answer or refuse them quickly, and must
 * not delay other clients.
 */
import { ErrorCode } from '@odradek/protocol';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { ProbeClient } from '../support/probe-client.ts';
import { rawSocket } from '../support/raw-socket.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';
import { api } from '../support/wire-api.ts';

let folder: TemporaryFolder;
let broker: BrokerProcess;

beforeAll(async () => {
  folder = await temporaryFolder({ isInMemory: true });
  broker = await BrokerProcess.start({
    dataDirectory: folder.path,
    nodeFlags: ['--max-old-space-size=256'],
  });
});
afterAll(async () => {
  await broker[Symbol.asyncDispose]();
  await folder[Symbol.asyncDispose]();
});

/**
 * Builds a request with an array of `count` elements. All elements are the same, except for the number at position
 * `numberAt`. The request uses an old version without compact lengths, so every element has the same length.
 */
const request = (
  [apiKey, apiVersion]: readonly [number, number],
  before: Buffer,
  count: number,
  element: Buffer,
  numberAt: number,
  after: Buffer,
): Buffer => {
  const header = Buffer.alloc(10);
  header.writeInt16BE(apiKey, 0);
  header.writeInt16BE(apiVersion, 2);
  header.writeInt16BE(-1, 8);
  const elements = Buffer.alloc(4 + count * element.length);
  elements.writeInt32BE(count);
  for (let n = 0; n < count; n++) {
    const at = 4 + n * element.length;
    element.copy(elements, at);
    elements.writeInt32BE(n, at + numberAt);
  }
  const frame = Buffer.concat([Buffer.alloc(4), header, before, elements, after]);
  frame.writeInt32BE(frame.length - 4);
  return frame;
};

/** A name of six characters. The last four encode a number. */
const NAME = Buffer.from([0, 6, 0x74, 0x2d, 0, 0, 0, 0]);
const nameElements = (frame: Buffer, element: Buffer, count: number, first: number): Buffer => {
  for (let n = 0; n < count; n++) {
    const at = first + n * element.length + 4;
    for (let digit = 0, rest = n; digit < 4; digit++, rest = Math.floor(rest / 32))
      frame[at + digit] = 97 + (rest % 32 > 25 ? (rest % 32) - 26 - 49 : rest % 32);
  }
  return frame;
};

const NONE = Buffer.alloc(0);
/** One partition, one replica, no assignments and no configuration. */
const TOPIC = Buffer.concat([NAME, Buffer.from([0, 0, 0, 1, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0])]);
/** Partition, leader epoch, fetch offset, log start offset and maximum bytes. */
const PARTITION = Buffer.alloc(4 + 4 + 8 + 8 + 4);

const metadata = (count: number): Buffer =>
  nameElements(request([3, 4], NONE, count, NAME, 4, Buffer.from([1])), NAME, count, 18);
const createTopics = (count: number): Buffer =>
  nameElements(
    request([19, 4], NONE, count, TOPIC, 4, Buffer.from([0, 0, 0x40, 0, 0])),
    TOPIC,
    count,
    18,
  );
const fetch = (count: number): Buffer => {
  const before = Buffer.alloc(4 + 4 + 4 + 4 + 1 + 4 + 4 + 4 + 2 + 4);
  before.writeInt32BE(-1, 0);
  before.writeInt32BE(-1, 21);
  before.writeInt32BE(1, 25);
  before.writeInt16BE(4, 29);
  before.write('none', 31);
  return request([1, 9], before, count, PARTITION, 0, Buffer.alloc(4));
};

const requests = {
  'Metadata with 30,000 unknown names and automatic creation': metadata(30_000),
  'CreateTopics with a million names': createTopics(1_000_000),
  'CreateTopics with 75,000 names, just below the decoder’s limit': createTopics(75_000),
  'Fetch with a million partitions': fetch(1_000_000),
  'Fetch with 120,000 partitions, just below the decoder’s limit': fetch(120_000),
};

it.each(Object.entries(requests))(
  '%s is answered or refused without delaying other clients',
  async (name, frame) => {
    await using probe = await ProbeClient.start(broker.kafka, `beside-${frame.length}`);
    await probe.completes(50);
    probe.takeLatencies();
    const socket = await rawSocket(broker.kafka);
    const startedMs = performance.now();
    socket.send(frame);
    await until(() => socket.isClosed || socket.received.length > 4);
    const tookMs = Math.round(performance.now() - startedMs);
    await probe.completes(50);
    const { maxMs } = probe.takeLatencies();
    process.stdout.write(
      `${name}: ${socket.isClosed ? 'closed' : `answered with ${socket.received.length} bytes`} after ${tookMs} ms, other clients waited ${maxMs} ms\n`,
    );
    expectWithin(`${name}: the answer`, tookMs, 1_000);
    expectWithin(`${name}: delay of other clients`, maxMs, 200);
    socket.destroy();
    await probe.stop();
  },
);

it('a broker refuses partitions that exceed its memory, and can restart with the existing ones', async () => {
  await using folder = await temporaryFolder({ isInMemory: true });
  const options = { dataDirectory: folder.path, nodeFlags: ['--max-old-space-size=128'] };
  await using broker = await BrokerProcess.start(options);
  const client = await WireClient.connect(broker.kafka);
  let refusal: { errorCode: ErrorCode; errorMessage: string | null } | undefined;
  for (let n = 0; refusal === undefined; n++) {
    const { topics } = await client.request(api.createTopics, 7, {
      topics: [
        {
          name: `large-${n}`,
          numPartitions: 1_000,
          replicationFactor: 1,
          assignments: [],
          configs: [],
        },
      ],
      timeoutMs: 60_000,
      validateOnly: false,
    });
    expect(n).toBeLessThan(100);
    if (topics[0]!.errorCode !== ErrorCode.NONE) refusal = topics[0]!;
  }
  expect(refusal.errorMessage).toContain('--max-old-space-size');
  client.close();
  await broker.kill('SIGKILL');
  await using next = await BrokerProcess.start(options);
  const again = await WireClient.connect(next.kafka);
  const { topics } = await again.request(api.metadata, 12, {
    topics: [{ name: 'large-0' }],
    allowAutoTopicCreation: false,
  });
  expect(topics[0]!.partitions).toHaveLength(1_000);
  again.close();
});
