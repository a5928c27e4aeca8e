/**
 * Tests the errors that the client reports. Most of these errors result from a mistake of the caller. Each error must
 * say what happened and what to do. The client must report the error within the configured timeout.
 */
import { describe, expect, it } from 'vitest';
import {
  BrokerError,
  Bus,
  Consumer,
  NoBrokerReachable,
  Producer,
  connect,
  topic,
} from '@odradek/client';
import type { Cluster, StandardSchema } from '@odradek/client';
import { joinGroupRequest, joinGroupResponse, utf8Encode } from '@odradek/protocol';
import type { SuiteContext } from './context.ts';
import { read, errorOf, timeoutSignal, text, timed } from './context.ts';

/** The client's timeout in tests where no broker answers. */
const TIMEOUT_MS = 500;
/**
 * The time limit of `failureOf`. It leaves room for a busy machine, and is below the producer's default timeouts (60 s
 * and 120 s).
 */
const REPORTED_MS_MAX = 45_000;

const numberSchema: StandardSchema<number> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) =>
      typeof value === 'number' ? { value } : { issues: [{ message: 'expected a number' }] },
  },
};

type CallableApi = Parameters<Cluster['askAny']>[0];

const failureOf = async (work: Promise<unknown>): Promise<unknown> => {
  const [reason, tookMs] = await timed(errorOf(work));
  expect(tookMs).toBeLessThan(REPORTED_MS_MAX);
  expect(reason).toBeInstanceOf(Error);
  return reason;
};

/** Matches a message that contains these parts in this order. */
const withMessage = (...parts: readonly string[]) => ({
  message: expect.stringMatching(new RegExp(parts.map(escaped).join('[^]*'))) as string,
});

export function errorTests(context: SuiteContext): void {
  describe('the client reports', () => {
    recordErrorTests(context);
    connectionErrorTests(context);
    schemaErrorTests(context);
    groupErrorTests(context);
    closedClientTests(context);
    misuseTests(context);
  });
}

function recordErrorTests(context: SuiteContext): void {
  it('a topic that does not exist', async () => {
    const name = context.unusedName();
    const expected = {
      ...withMessage(name, 'create it', 'mayCreateTopics', 'UNKNOWN_TOPIC_OR_PARTITION'),
      topic: name,
      retriable: false,
    };
    const cluster = context.open();
    const bus = new Bus(cluster);
    expect(await failureOf(bus.send(name, { value: 1 }))).toMatchObject(expected);
    const reading = (async () => {
      for await (const message of bus.consume(name)) void message;
    })();
    expect(await failureOf(reading)).toMatchObject(expected);
    await using consumer = context.member(`g-${name}`, {}, cluster);
    expect(await failureOf(consumer.subscribe([name]))).toMatchObject(expected);
    expect(await failureOf(context.admin.describeTopic(name))).toMatchObject(expected);
  });

  it('a partition that does not exist', async () => {
    const name = await context.newTopic(2);
    await using producer = new Producer(context.open());
    expect(await failureOf(producer.send(name, { ...text('a'), partition: 2 }))).toMatchObject({
      ...withMessage(`${name}-2`, 'partitions 0 to 1'),
      partition: 2,
    });
  });

  it("a record that exceeds the client's limit", async () => {
    const name = await context.newTopic();
    await using producer = new Producer(context.open(), { requestBytesMax: 1000 });
    const tooLarge = { value: new Uint8Array(2000) };
    expect(await failureOf(producer.send(name, tooLarge))).toMatchObject({
      name: 'RecordTooLarge',
      ...withMessage(name, '2085 bytes', '1085 more than requestBytesMax (1000)', 'raise'),
    });
    expect((await producer.send(name, text('small'))).offset).toBe(0);
  });

  it("a record that exceeds the broker's limit", async () => {
    const name = await context.newTopic(1, { 'max.message.bytes': '1000' });
    await using producer = new Producer(context.open());
    const batch = Array.from({ length: 5 }, () => ({ value: new Uint8Array(400) }));
    // The batch exceeds the limit, but no single record does. The producer splits the batch.
    expect(await producer.send(name, batch)).toHaveLength(1);
    expect(await failureOf(producer.send(name, { value: new Uint8Array(2000) }))).toMatchObject({
      ...withMessage(name, 'max.message.bytes', 'MESSAGE_TOO_LARGE'),
      topic: name,
    });
    expect((await producer.send(name, text('small'))).offset).toBe(5);
  });
}

function connectionErrorTests(context: SuiteContext): void {
  it('an address without a server', async () => {
    const brokers = '127.0.0.1:1';
    const host = context.environment.host();
    const options = { requestTimeoutMs: TIMEOUT_MS, retry: { timeoutMs: TIMEOUT_MS } };
    const connecting = connect({ host, brokers, ...options });
    const reason = await failureOf(connecting);
    expect(reason).toBeInstanceOf(NoBrokerReachable);
    expect(reason).toMatchObject(withMessage('no broker can be reached: 127.0.0.1:1'));
    const cluster = context.open({
      bootstrap: [{ host: '127.0.0.1', port: 1 }],
      ...options,
    });
    await using bus = new Bus(cluster, { maxBlockMs: TIMEOUT_MS });
    expect(await failureOf(bus.send('t', { value: 1 }))).toBeInstanceOf(NoBrokerReachable);
    expect(bus.status.getSnapshot()).toMatchObject({
      connection: 'unreachable',
      lastError: expect.stringContaining('127.0.0.1:1') as string,
    });
  });

  it('a server that does not use this protocol', async () => {
    // The broker's other port: HTTP instead of TCP, or Kafka's protocol instead of a WebSocket.
    const { kafka, webSocket } = context.broker;
    const right = context.environment.endpointOf(context.broker);
    const wrong = right.port === kafka.port ? webSocket : kafka;
    if (wrong.port === right.port || wrong.port === 0) return;
    const brokers = [wrong];
    const reason = await failureOf(
      connect({
        host: context.environment.host(),
        brokers,
        requestTimeoutMs: TIMEOUT_MS,
        retry: { timeoutMs: TIMEOUT_MS },
      }),
    );
    expect(reason).toMatchObject(withMessage('no broker can be reached', `${wrong.port}`));
    if (wrong === webSocket)
      expect(reason).toMatchObject({
        retriable: false,
        ...withMessage('HTTP: use the port of the Kafka listener'),
      });
  });

  it('an API that the broker does not support', async () => {
    const noSuchApi = {
      request: { ...joinGroupRequest, info: { ...joinGroupRequest.info, key: 9999 } },
      response: joinGroupResponse,
      maxVersion: 9,
    } as unknown as CallableApi;
    expect(await failureOf(context.open().askAny(noSuchApi, {}))).toMatchObject({
      name: 'UnsupportedApi',
      retriable: false,
      ...withMessage(
        `${context.environment.endpointOf(context.broker).port}`,
        'does not support JoinGroup',
      ),
    });
  });
}

function schemaErrorTests(context: SuiteContext): void {
  it('a value that does not match its schema, when sending and when reading', async () => {
    const name = await context.newTopic();
    const numbers = topic(name, { value: numberSchema });
    const bus = new Bus(context.open());
    const wrong = bus.send(numbers, { value: 'one' as unknown as number });
    expect(await failureOf(wrong)).toMatchObject({
      name: 'SchemaMismatch',
      ...withMessage(`${name}'s value: expected a number`),
    });
    await bus.send(name, { value: 'one' });
    const reading = (async () => {
      for await (const message of bus.consume(numbers, { from: 'earliest' })) void message;
    })();
    expect(await failureOf(reading)).toMatchObject({
      name: 'SchemaMismatch',
      ...withMessage(`${name}-0 at offset 0: ${name}'s value: expected a number`),
    });
    await context.fill(name, ['{']);
    const unreadable = (async () => {
      for await (const message of bus.consume(name, { from: 'earliest' })) void message;
    })();
    expect(await failureOf(unreadable)).toMatchObject(
      withMessage(`${name}-0 at offset 1: ${name}'s value cannot be read`),
    );
  });
}

function groupErrorTests(context: SuiteContext): void {
  it('a group id that another protocol type uses', async () => {
    const name = await context.newTopic();
    const group = `g-${name}`;
    const cluster = context.open();
    const join = (memberId: string) =>
      cluster.askAny(
        { request: joinGroupRequest, response: joinGroupResponse, maxVersion: 5 },
        {
          groupId: group,
          sessionTimeoutMs: 6000,
          rebalanceTimeoutMs: 6000,
          memberId,
          groupInstanceId: null,
          protocolType: 'connect',
          protocols: [{ name: 'range', metadata: utf8Encode('a connector') }],
          reason: null,
        },
      );
    const { memberId } = await join('');
    expect((await join(memberId)).errorCode).toBe(0);
    await using consumer = context.member(group, { assignors: ['range'] }, cluster);
    await consumer.subscribe([name]);
    expect(await failureOf(consumer.poll(timeoutSignal()))).toMatchObject(
      withMessage(
        `group ${group}`,
        'no protocol type, in common',
        'another group id',
        'INCONSISTENT_GROUP_PROTOCOL',
      ),
    );
  });

  it('members without a common assignor, a missing start position, and options that exclude each other', async () => {
    const name = await context.newTopic();
    await using first = context.member(`g-${name}`, { assignors: ['range'], from: 'none' });
    await first.subscribe([name]);
    expect(await failureOf(first.poll(timeoutSignal()))).toMatchObject({
      name: 'NoOffset',
      ...withMessage(`${name}-0`, 'no committed offset', 'seek, or choose where to begin'),
    });
    await using second = context.member(`g-${name}`, { assignors: ['roundrobin'] });
    await second.subscribe([name]);
    expect(await failureOf(second.poll(timeoutSignal()))).toMatchObject(
      withMessage('have no assignor', 'give it the assignors that the others use'),
    );
    expect(() => context.member('g', { assignors: ['range', 'cooperative-sticky'] })).toThrow(
      'cannot be mixed',
    );
    expect(() => new Producer(context.cluster, { idempotent: true, acks: 1 })).toThrow('acks: all');
  });
}

function closedClientTests(context: SuiteContext): void {
  it('that it is closed', async () => {
    const name = await context.newTopic();
    const bus = context.bus();
    const consumer = context.member(`g-${name}`, {}, bus.cluster);
    await consumer.subscribe([name]);
    await bus.close();
    const expected = { name: 'ClientClosed', retriable: false, ...withMessage('closed') };
    expect(await failureOf(bus.send(name, { value: 1 }))).toMatchObject(expected);
    expect(await failureOf(bus.admin.listTopics())).toMatchObject(expected);
    expect(await failureOf(consumer.poll(timeoutSignal()))).toMatchObject(expected);
    const reading = (async () => {
      for await (const message of bus.consume(name)) void message;
    })();
    expect(await failureOf(reading)).toMatchObject(expected);
    await consumer.close();
    expect(await failureOf(consumer.poll(timeoutSignal()))).toMatchObject(expected);
  });

  it('that the caller has aborted the operation', async () => {
    const name = await context.newTopic();
    await context.fill(name, ['a']);
    const cluster = context.open();
    const aborted = AbortSignal.abort(new Error('enough'));
    const expected = { name: 'ClientClosed', ...withMessage('given up by the caller') };
    await using consumer = context.member(`g-${name}`, {}, cluster);
    const signal = { signal: aborted };
    expect(await failureOf(consumer.subscribe([name], signal))).toMatchObject(expected);
    expect(consumer.membership).toBeUndefined();
    const first = { topic: name, partition: 0 };
    expect(await failureOf(consumer.assign([first], signal))).toMatchObject(expected);
    await consumer.assign([first]);
    expect(await failureOf(consumer.poll(aborted))).toMatchObject(expected);
    expect(await failureOf(consumer.commit(undefined, signal))).toMatchObject(expected);
    expect(await failureOf(consumer.committed([first], signal))).toMatchObject(expected);
    await using producer = new Producer(cluster);
    expect(await failureOf(producer.send(name, text('b'), signal))).toMatchObject(expected);
    expect((await context.admin.listOffsets(name, 'latest'))[0]?.offset).toBe(1);
    await read(consumer, 1);
    const stop = new AbortController();
    const waiting = consumer.poll(stop.signal);
    stop.abort();
    expect(await failureOf(waiting)).toMatchObject(expected);
    // A loop ends without an error when its own signal is aborted.
    for await (const message of new Bus(cluster).consume(name, signal)) void message;
  });
}

function misuseTests(context: SuiteContext): void {
  it('a call that needs a group, and a call that a group does not allow', async () => {
    const alone = new Consumer(context.cluster);
    await expect(alone.subscribe(['t'])).rejects.toThrow('use assign');
    await expect(alone.commit()).rejects.toThrow('only a consumer with a group can commit');
    await expect(alone.committed()).rejects.toThrow('only a consumer with a group');
    expect(() => alone.seek({ topic: 't', partition: 0 }, 1)).toThrow('t-0 is not assigned');
    expect(() => alone.pause([{ topic: 't', partition: 0 }])).toThrow('t-0 is not assigned');
    expect(() => new Consumer(context.cluster, { group: '' })).toThrow('a group needs a name');
    await alone.close();
    const name = await context.newTopic();
    await using member = context.member(`g-${name}`);
    await member.subscribe([name]);
    await expect(member.assign([{ topic: name, partition: 0 }])).rejects.toThrow(
      'is given its partitions by the group',
    );
  });

  it("a broker's error with its code, name, broker, topic and partition", async () => {
    const name = await context.newTopic(1, { 'max.message.bytes': '500' });
    await using producer = new Producer(context.cluster);
    const reason = await errorOf(producer.send(name, { value: new Uint8Array(1000) }));
    expect(reason).toBeInstanceOf(BrokerError);
    expect(reason).toMatchObject({
      code: 10,
      errorName: 'MESSAGE_TOO_LARGE',
      retriable: false,
      topic: name,
      partition: 0,
      broker: expect.stringMatching(/:\d+$/) as string,
    });
  });
}

const escaped = (part: string): string => part.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
