/**
 * Sends valid and damaged requests of every API and version to a broker in this process. The broker must answer each
 * request correctly or close the connection. It must not crash, and its memory must stay in proportion to the size of
 * the requests.
 */
import { createNodeCompression } from '@odradek/compression/node';
import { createNodeCrc32c } from '@odradek/node';
import { silentLogger, type Logger } from '@odradek/ports';
import { seeded } from '@odradek/protocol/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createTopic, fetchFrom, produce } from '../../packages/broker/src/testing/stories.ts';
import { startTestBroker, type TestBroker } from '../../packages/broker/src/testing/test-broker.ts';
import { campaign } from '../support/campaign.ts';
import { until } from '../support/until.ts';
import { collectGarbage } from './harness/cost.ts';
import { Peer } from './peer.ts';
import { Requests, TOPICS } from './requests.ts';

const { seeds, rounds: FRAMES, report } = campaign('requests', 5_000);
const CONNECTIONS = 256;
/** How many frames a connection sends before the broker can answer. */
const FRAMES_AT_ONCE = 1;
/**
 * The test replaces a connection after this many frames. Otherwise a single request that waits, such as a Fetch, could
 * delay all later requests of its connection.
 */
const FRAMES_A_CONNECTION = 64;
/**
 * The longest time for which the broker may block the event loop. The test measures the processor time of this process,
 * because other programs use the machine, too. The longest block occurs when a request creates a topic with thousands
 * of partitions. It takes 1.5 s on a usual machine.
 */
const STALL_MS_MAX = 5_000;
const MEBIBYTE = 1024 * 1024;
/**
 * The memory may grow by this many times the bytes that were sent. In a short run, the broker itself needs more than
 * that, so the limit is at least OWN_BYTES_MAX.
 */
const GROWTH_FACTOR_MAX = 8;
const OWN_BYTES_MAX = 256 * MEBIBYTE;
/**
 * The processes of tests put off their major collections (scripts/v8-flags.mjs). So the test collects the garbage after this many
 * frames. Otherwise a long run would measure the garbage that it has left, and not the memory that the broker needs.
 */
const FRAMES_A_COLLECTION = 10_000;

const describeError = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message) : String(error);

describe.each(seeds)('a broker that gets damaged requests (seed %d)', (seed) => {
  let test: TestBroker;
  /** An error in the log is a defect of the broker. An invalid request causes only a warning. */
  const defects: string[] = [];
  const logger: Logger = {
    ...silentLogger,
    error: (message, fields) =>
      void defects.push(`${message}: ${describeError(fields?.['error'])}`),
    child: () => logger,
  };
  const onRejection = (reason: unknown): void => void defects.push(describeError(reason));
  const tools = { crc32c: createNodeCrc32c(), compression: createNodeCompression() };

  beforeAll(async () => {
    process.on('unhandledRejection', onRejection);
    test = await startTestBroker({
      seed,
      logger,
      compression: tools.compression,
      config: {
        'offsets.topic.num.partitions': '2',
        'auto.create.topics.enable': 'false',
        'log.retention.bytes': '1000000',
        'log.segment.bytes': '1000000',
      },
    });
    for (const name of [...TOPICS, 'untouched'])
      await createTopic(
        test.connect(),
        name,
        3,
        name === 'fuzz-compacted' ? { 'cleanup.policy': 'compact' } : {},
      );
  });
  afterAll(async () => {
    process.off('unhandledRejection', onRejection);
    await test.stop();
  });

  it('answers each or closes the connection, and still serves others', async () => {
    const topicIds = TOPICS.map((name) => test.broker.image.topics.get(name)!.topicId);
    const randomness = seeded(seed);
    // The requests name existing topics and groups, so that they pass the first checks.
    const requests = new Requests(randomness, { topicIds, tools });
    const counts = { answered: 0, silent: 0, closed: 0, waiting: 0 };
    const failures: Error[] = [];
    const connect = (): Peer => {
      const peer = new Peer();
      test.broker.accept(peer, 'PLAINTEXT');
      return peer;
    };
    /**
     * Counts the results of a connection and closes it. If the broker has not closed it, the unanswered requests wait
     * for records or group members, or for an earlier request that does.
     */
    const disconnect = (peer: Peer): void => {
      counts.answered += peer.answered;
      counts.silent += peer.silent;
      if (peer.failure !== undefined) failures.push(peer.failure);
      if (peer.isClosed) counts.closed += peer.unanswered.length;
      else counts.waiting += peer.unanswered.length;
      peer.disconnect();
    };
    const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
    const peers = Array.from({ length: CONNECTIONS }, connect);
    const before = process.memoryUsage().rss;
    let bytes = 0;
    let longestStallMs = 0;
    let largestRss = before;
    let collectedAt = 0;
    for (let sent = 0; sent < FRAMES;) {
      for (let at = 0; at < CONNECTIONS && sent < FRAMES; at++) {
        if (peers[at]!.isClosed || peers[at]!.sent >= FRAMES_A_CONNECTION) {
          // Gives the broker time to answer. This is not necessary if an unanswered request may wait.
          for (let turns = 0; turns < 200 && !isDone(peers[at]!); turns++) await turn();
          if (!isDone(peers[at]!))
            failures.push(
              new Error(
                `no answer to ${Buffer.from(peers[at]!.unanswered[0]!.bytes).toString('hex')}`,
              ),
            );
          disconnect(peers[at]!);
          peers[at] = connect();
        }
        for (let n = 0; n < FRAMES_AT_ONCE && sent < FRAMES && !peers[at]!.isClosed; n++, sent++) {
          const frame = requests.next();
          bytes += frame.length;
          peers[at]!.sendFrame(frame);
        }
      }
      const usedBefore = process.cpuUsage();
      await turn();
      const { user, system } = process.cpuUsage(usedBefore);
      longestStallMs = Math.max(longestStallMs, (user + system) / 1_000);
      if (sent - collectedAt >= FRAMES_A_COLLECTION) {
        largestRss = Math.max(largestRss, process.memoryUsage().rss);
        collectGarbage();
        collectedAt = sent;
      }
    }
    await until(() => peers.every(isDone));
    for (const peer of peers) disconnect(peer);
    await turn();
    report({ requests: FRAMES, ...counts, longestTurnMsMax: Math.round(longestStallMs) });
    expect(failures.slice(0, 3).map((it) => it.message)).toEqual([]);
    expect([...new Set(defects)].slice(0, 3)).toEqual([]);
    expect(counts.answered).toBeGreaterThan(FRAMES / 4);
    expect(counts.closed).toBeGreaterThan(0);
    expect(longestStallMs).toBeLessThan(STALL_MS_MAX);
    expect(Math.max(largestRss, process.memoryUsage().rss) - before).toBeLessThan(
      Math.max(GROWTH_FACTOR_MAX * bytes, OWN_BYTES_MAX),
    );
    const client = test.connect();
    expect((await produce(client, 'untouched', ['still here'])).errorCode).toBe(0);
    expect((await fetchFrom(client, 'untouched', 0)).values).toContain('still here');
  }, 1_200_000);
});

/**
 * Returns true if the broker owes no response. Only these requests may stay unanswered on an open connection:
 *
 * - requests without a response in Kafka's protocol, such as Produce with acks=0
 * - requests that wait for records or group members
 * - requests behind a waiting request on the same connection
 */
const isDone = (peer: Peer): boolean =>
  peer.isSettled || peer.unanswered.some(({ expectation }) => expectation.mayWait);
