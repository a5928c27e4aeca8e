/**
 * Sends damaged record batches with correct checksums to a broker. The broker must either refuse a batch with an error
 * code, or store the batch so that a consumer can read it. This file also tests that the broker refuses small batches
 * that would be very large after decompression.
 */
import { createNodeCompression } from '@odradek/compression/node';
import { createNodeCrc32c } from '@odradek/node';
import type { CompressionName } from '@odradek/ports';
import {
  ErrorCode,
  batchesIn,
  encodeRequest,
  isCrcValid,
  produceRequest,
  recordsIn,
} from '@odradek/protocol';
import { seeded } from '@odradek/protocol/testing';
import { describe, expect, it } from 'vitest';
import { createTopic } from '../../packages/broker/src/testing/stories.ts';
import { startTestBroker, type TestClient } from '../../packages/broker/src/testing/test-broker.ts';
import { api } from '../../packages/broker/src/testing/api.ts';
import { BrokerProcess } from '../support/broker-process.ts';
import { ProbeClient } from '../support/probe-client.ts';
import { campaign } from '../support/campaign.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { residentBytesOf, watchMemory } from '../support/resident-memory.ts';
import { rawSocket } from '../support/raw-socket.ts';
import * as steps from '../support/steps.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { expectWithin } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';
import { bomb, damagedBatch } from './batches.ts';

const { seeds, rounds: BATCHES, report } = campaign('batches', 1_000);
const IN_FLIGHT = 200;
const MEBIBYTE = 1024 * 1024;

const tools = { crc32c: createNodeCrc32c(), compression: createNodeCompression() };

describe.each(seeds)('damaged batches (seed %d)', (seed) => {
  it(
    `are refused or can be read (${BATCHES.toLocaleString('en')} batches)`,
    { timeout: 300_000 },
    async () => {
      const logger = logRecorder();
      const test = await startTestBroker({ compression: tools.compression, logger, seed });
      const client = test.connect();
      const topics = {
        plain: {},
        compacted: { 'cleanup.policy': 'compact' },
        compressed: { 'compression.type': 'lz4' },
        'append-time': { 'message.timestamp.type': 'LogAppendTime' },
      };
      for (const [name, configs] of Object.entries(topics))
        await createTopic(client, name, 1, configs);
      const randomness = seeded(seed);
      const codes = new Map<number, number>();
      for (let sent = 0; sent < BATCHES; sent += IN_FLIGHT) {
        const answers = Array.from({ length: IN_FLIGHT }, async () => {
          const records = damagedBatch(randomness, tools);
          const name = randomness.pick(Object.keys(topics));
          const { responses } = await client.request(api.produce, 9, {
            transactionalId: null,
            acks: -1,
            timeoutMs: 5_000,
            topicData: [{ name, partitionData: [{ index: 0, records }] }],
          });
          return responses[0]!.partitionResponses[0]!.errorCode;
        });
        for (const code of await Promise.all(answers)) codes.set(code, (codes.get(code) ?? 0) + 1);
      }
      let stored = 0;
      for (const name of Object.keys(topics)) stored += await readAll(client, name);
      report({ batches: BATCHES, recordsKept: stored });
      print(
        `${BATCHES} batches: ${JSON.stringify(Object.fromEntries([...codes].map(([code, count]) => [steps.nameOf(code), count])))}; ${stored} records stored and read`,
      );
      expect(
        logger.lines
          .filter(({ level }) => level === 'error')
          .map((line) => `${line.message} ${String(line.fields['error'])}`)
          .slice(0, 5),
      ).toEqual([]);
      expect(codes.get(ErrorCode.NONE)).toBeGreaterThan(BATCHES / 100);
      expect(codes.get(ErrorCode.INVALID_RECORD)).toBeGreaterThan(BATCHES / 100);
      await test.stop();
    },
  );
});

/** Reads the whole topic as a consumer does. Returns the number of records. */
const readAll = async (client: TestClient, topic: string): Promise<number> => {
  let records = 0;
  for (let at = 0; ;) {
    const { responses } = await client.request(api.fetch, 12, {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: MEBIBYTE,
      topics: [
        { topic, partitions: [{ partition: 0, fetchOffset: at, partitionMaxBytes: MEBIBYTE }] },
      ],
      forgottenTopicsData: [],
    });
    const found = responses[0]!.partitions[0]!;
    expect(found.errorCode).toBe(ErrorCode.NONE);
    if (at >= found.highWatermark) return records;
    for (const batch of batchesIn(found.records!)) {
      expect(isCrcValid(batch, tools.crc32c)).toBe(true);
      for (const record of recordsIn(
        batch,
        (codec, bytes, limit) => tools.compression.decompress(codec, bytes, limit),
        MEBIBYTE,
      )) {
        expect(record.offset).toBeGreaterThanOrEqual(at);
        expect(record.headers.length).toBeGreaterThanOrEqual(0);
        records += 1;
      }
      at = batch.nextOffset;
    }
  }
};

describe('decompression bombs', () => {
  const codecs: readonly CompressionName[] = ['gzip', 'snappy', 'lz4', 'zstd'];

  it('are refused without decompressing more than the limit, and do not delay other clients for long', async () => {
    await using folder = await temporaryFolder();
    await using broker = await BrokerProcess.start({
      dataDirectory: folder.path,
      config: { 'message.max.bytes': String(16 * MEBIBYTE) },
    });
    const client = await WireClient.connect(broker.kafka);
    await steps.createTopic(client, 'bombed');
    // The batches are compressed before the probe client starts to measure latencies, because compression keeps this
    // process busy.
    const bombs = codecs.map((codec) => ({ codec, records: bomb(codec, 200 * MEBIBYTE, tools) }));
    const small = bomb('zstd', 100 * MEBIBYTE, tools);
    await using probe = await ProbeClient.start(broker.kafka);
    await until(() => probe.count > 20);
    const before = residentBytesOf(broker.pid);
    for (const { codec, records } of bombs) {
      probe.takeLatencies();
      const memory = watchMemory(broker.pid);
      const answer = await steps.produce(client, 'bombed', 0, records);
      await until(() => probe.count > 0);
      print(
        `a ${codec} bomb of 200 MiB: ${steps.nameOf(answer.errorCode)}, RSS ${Math.round(before / MEBIBYTE)} -> ${Math.round(memory.stop() / MEBIBYTE)} MiB, probe ${JSON.stringify(probe.takeLatencies())}`,
      );
      expect(answer.errorCode).toBe(ErrorCode.MESSAGE_TOO_LARGE);
    }
    // Many requests arrive together. The broker must serve other clients between them.
    const frames = Array.from({ length: 30 }, (_, n) =>
      Buffer.concat(
        encodeRequest(
          produceRequest,
          9,
          { correlationId: n, clientId: 'bombs' },
          {
            transactionalId: null,
            acks: -1,
            timeoutMs: 30_000,
            topicData: [{ name: 'bombed', partitionData: [{ index: 0, records: small }] }],
          },
        ),
      ),
    );
    const socket = await rawSocket(broker.kafka);
    const memory = watchMemory(broker.pid);
    probe.takeLatencies();
    const startedMs = performance.now();
    socket.send(Buffer.concat(frames));
    await until(() => socket.received.length >= 30 * 50);
    const meanwhile = probe.takeLatencies();
    const peak = memory.stop();
    print(
      `30 zstd bombs of 100 MiB in ${Math.round((30 * small.length) / 1024)} KiB sent at once: ${Math.round(performance.now() - startedMs)} ms, RSS ${Math.round(before / MEBIBYTE)} -> ${Math.round(peak / MEBIBYTE)} MiB, probe ${JSON.stringify(meanwhile)}`,
    );
    expect(meanwhile.count).toBeGreaterThan(5);
    expectWithin('the slowest answer to another client during 30 bombs', meanwhile.maxMs, 2_000);
    expect(peak - before).toBeLessThan(640 * MEBIBYTE);
    socket.destroy();
    client.close();
    await probe.stop();
  });
});

const print = (what: string): void => void process.stdout.write(`${what}\n`);
