/** Tests quotas with a complete broker. The broker's clock advances only when a test advances it. */
import {
  ErrorCode,
  ZERO_UUID,
  alterClientQuotasRequest,
  alterClientQuotasResponse,
  describeClientQuotasRequest,
  describeClientQuotasResponse,
  encodeRequest,
  type Message,
} from '@odradek/protocol';
import { ManualClock } from '@odradek/ports/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { api } from '../../testing/api.ts';
import { batchOf, valuesIn } from '../../testing/records.ts';
import { createTopic } from '../../testing/stories.ts';
import {
  join,
  startTestBroker,
  type TestBroker,
  type TestClient,
} from '../../testing/test-broker.ts';
import { settle } from '../../testing/turns.ts';

const ALTER = { request: alterClientQuotasRequest, response: alterClientQuotasResponse };
const DESCRIBE = { request: describeClientQuotasRequest, response: describeClientQuotasResponse };

let clock: ManualClock;
let broker: TestBroker;
let admin: TestClient;
const start = async (config: Readonly<Record<string, string>> = {}) => {
  clock = new ManualClock();
  broker = await startTestBroker({ clock, config });
  admin = broker.connect();
  await createTopic(admin, 'words');
};
beforeEach(() => start());
afterEach(async () => {
  const stopped = broker.stop();
  await settle();
  clock.advance(60_000);
  await stopped;
});

type Entity = Readonly<Record<string, string | null>>;

const alter = async (entity: Entity, values: Readonly<Record<string, number | null>>) => {
  const { entries } = await admin.request(ALTER, 1, {
    entries: [
      {
        entity: Object.entries(entity).map(([entityType, entityName]) => ({
          entityType,
          entityName,
        })),
        ops: Object.entries(values).map(([key, value]) => ({
          key,
          value: value ?? 0,
          remove: value === null,
        })),
      },
    ],
    validateOnly: false,
  });
  return entries[0]!.errorMessage ?? entries[0]!.errorCode;
};

const produce = async (client: TestClient, bytes: number, clientId = 'shop') => {
  const { throttleTimeMs } = await client.request(
    api.produce,
    9,
    {
      transactionalId: null,
      acks: 1,
      timeoutMs: 1000,
      topicData: [
        {
          name: 'words',
          partitionData: [{ index: 0, records: batchOf(['x'.repeat(bytes)], { isKeyless: true }) }],
        },
      ],
    },
    clientId,
  );
  return throttleTimeMs;
};

const fetch = (client: TestClient, fetchOffset: number, session = { id: 0, epoch: -1 }) =>
  client.request(
    api.fetch,
    12,
    {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1_000_000,
      sessionId: session.id,
      sessionEpoch: session.epoch,
      topics: [
        { topic: 'words', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1e6 }] },
      ],
      forgottenTopicsData: [],
    },
    'shop',
  );

const throttled = () => {
  const family = broker.broker
    .metrics()
    .find((it) => it.name === 'kafka_client_throttled_seconds_total');
  return family?.samples;
};

describe('a producer over its quota', () => {
  it('gets its throttle time at once, and is not read for that time', async () => {
    await alter({ user: 'ANONYMOUS' }, { producer_byte_rate: 1000 });
    const client = broker.connect();
    expect(await produce(client, 5_000)).toBe(0);
    const waitMs = await produce(client, 10_000);
    expect(waitMs).toBeGreaterThan(5_000);
    expect(waitMs).toBeLessThan(5_500);
    expect(client.isPaused).toBe(true);
    let isAnswered = false;
    const next = produce(client, 10).then(() => (isAnswered = true));
    clock.advance(waitMs - 1);
    await settle();
    expect(isAnswered).toBe(false);
    clock.advance(1);
    await next;
    expect(throttled()).toEqual([
      { labels: { user: 'ANONYMOUS', client_id: 'shop' }, value: expect.any(Number) as number },
    ]);
  });

  it('is not read for a while, even if it sends requests with acks=0', async () => {
    await alter({ user: 'ANONYMOUS' }, { producer_byte_rate: 1000 });
    const client = broker.connect();
    const request = api.produce.request as unknown as Message<unknown, unknown>;
    const body = {
      transactionalId: null,
      acks: 0,
      timeoutMs: 1000,
      topicData: [
        { name: 'words', partitionData: [{ index: 0, records: batchOf(['x'.repeat(20_000)]) }] },
      ],
    };
    const identity = { correlationId: 1, clientId: 'shop' };
    client.sendBytes(join(encodeRequest(request, 9, identity, body)));
    await settle();
    expect([client.isPaused, client.answers.length]).toEqual([true, 0]);
  });

  it('with a tiny quota gets at most the longest throttle time of the protocol', async () => {
    await alter({ user: 'ANONYMOUS' }, { producer_byte_rate: 1 });
    expect(await produce(broker.connect(), 900_000)).toBeGreaterThan(800_000_000);
    expect(await produce(broker.connect(), 900_000)).toBeGreaterThan(1_700_000_000);
    expect(await produce(broker.connect(), 900_000)).toBe(2 ** 31 - 1);
  });

  it('shares its quota with other connections that have the same client id, and with no others', async () => {
    await alter({ user: 'ANONYMOUS', 'client-id': null }, { producer_byte_rate: 1000 });
    expect(await produce(broker.connect(), 9_000)).toBe(0);
    expect(await produce(broker.connect(), 9_000)).toBeGreaterThan(8_000);
    expect(await produce(broker.connect(), 9_000, 'other')).toBe(0);
  });

  it('reaches its quota within 10 %', async () => {
    await alter({ 'client-id': 'shop' }, { producer_byte_rate: 10_000 });
    const client = broker.connect();
    const startMs = clock.monotonicMs();
    let sent = 0;
    while (clock.monotonicMs() - startMs < 300_000) {
      const waitMs = await produce(client, 10_000);
      sent += 10_000;
      clock.advance(Math.max(1, waitMs));
      await settle(1);
    }
    const rate = (sent * 1000) / (clock.monotonicMs() - startMs);
    expect(Math.abs(rate / 10_000 - 1)).toBeLessThan(0.1);
  });
});

describe('a consumer over its quota', () => {
  it('gets no records until the throttle time is over, and keeps its fetch session', async () => {
    for (let batch = 0; batch < 4; batch++) await produce(admin, 6_000);
    await alter({ 'client-id': 'shop' }, { consumer_byte_rate: 1000 });
    const client = broker.connect();
    const first = await fetch(client, 0, { id: 0, epoch: 0 });
    expect(first.throttleTimeMs).toBe(0);
    const records = first.responses[0]!.partitions[0]!.records;
    // A fetch returns at most what the quota allows in all windows.
    expect(valuesIn(records)).toHaveLength(1);
    const session = first.sessionId;
    const second = await fetch(client, 1, { id: session, epoch: 1 });
    expect(second).toMatchObject({ errorCode: ErrorCode.NONE, sessionId: session, responses: [] });
    expect(second.throttleTimeMs).toBeGreaterThan(1_000);
    expect(client.isPaused).toBe(true);
    clock.advance(11_000);
    const third = await fetch(client, 1, { id: session, epoch: 2 });
    expect(valuesIn(third.responses[0]!.partitions[0]!.records)).toHaveLength(1);
  });

  it('gets a batch that is larger than the quota of all windows', async () => {
    await produce(admin, 50_000);
    await alter({ 'client-id': 'shop' }, { consumer_byte_rate: 1000 });
    const client = broker.connect();
    const { responses, throttleTimeMs } = await fetch(client, 0);
    expect([valuesIn(responses[0]!.partitions[0]!.records).length, throttleTimeMs]).toEqual([1, 0]);
    expect((await fetch(client, 0)).throttleTimeMs).toBeGreaterThan(35_000);
  });
});

describe('a client that changes topics', () => {
  const create = (version: number, ...names: readonly string[]) =>
    admin.request(api.createTopics, version, {
      topics: names.map((name) => ({
        name,
        numPartitions: 20,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      })),
      timeoutMs: 5_000,
      validateOnly: false,
    });

  it('is refused while it is in debt', async () => {
    await alter({ user: null }, { controller_mutation_rate: 1 });
    const { topics, throttleTimeMs } = await create(7, 'a', 'b');
    expect(topics.map((it) => [it.name, it.errorCode])).toEqual([
      ['a', ErrorCode.NONE],
      ['b', ErrorCode.THROTTLING_QUOTA_EXCEEDED],
    ]);
    // A full bucket has 11 tokens, and each topic takes 20. The debt of 9 tokens is paid after 9 seconds.
    expect(throttleTimeMs).toBe(9_000);
    clock.advance(9_000);
    expect((await create(7, 'b')).topics[0]!.errorCode).toBe(ErrorCode.NONE);
  });

  it('cannot create topics with a Metadata request while it is in debt', async () => {
    await alter({ user: null }, { controller_mutation_rate: 1 });
    await create(7, 'a');
    const ask = async () => {
      const topics = [{ name: 'b', topicId: ZERO_UUID }];
      const answer = await admin.request(api.metadata, 12, {
        topics,
        allowAutoTopicCreation: true,
        includeTopicAuthorizedOperations: false,
      });
      return answer.topics[0]!.errorCode;
    };
    expect(await ask()).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    clock.advance(9_000);
    expect(await ask()).toBe(ErrorCode.NONE);
  });

  it('only has to wait with an older version', async () => {
    await alter({ user: null }, { controller_mutation_rate: 1 });
    const { topics, throttleTimeMs } = await create(5, 'a', 'b');
    expect(topics.map((it) => it.errorCode)).toEqual([ErrorCode.NONE, ErrorCode.NONE]);
    expect(throttleTimeMs).toBe(29_000);
    clock.advance(29_000);
    const deleted = await admin.request(api.deleteTopics, 4, {
      topicNames: ['a'],
      timeoutMs: 1000,
    });
    expect(deleted.throttleTimeMs).toBe(20_000);
  });
});

describe('quotas', () => {
  it('are validated, described, removed and kept after a restart', async () => {
    expect(await alter({ user: 'alice' }, { producer_byte_rate: 1, request_percentage: 2.5 })).toBe(
      0,
    );
    expect(await alter({ user: 'alice' }, { producer_byte_rate: null })).toBe(0);
    expect(await alter({ ip: '::1' }, { connection_creation_rate: 9 })).toBe(0);
    expect(await alter({ ip: null }, { connection_creation_rate: null })).toBe(0);
    expect(await alter({ user: 'alice' }, { producer_byte_rate: 0 })).toContain('greater than 0');
    expect(await alter({ user: 'alice' }, { producer_byte_rate: 1.5 })).toContain('whole number');
    // The broker accepts a small rounding error in a whole number, as Kafka does.
    for (const rate of [9.999_999_9, 10.000_000_1, null])
      expect(await alter({ user: 'alice' }, { producer_byte_rate: rate })).toBe(0);
    expect(await alter({ user: 'a' }, { request_percentage: NaN })).toContain('greater than 0');
    expect(await alter({ user: 'a' }, { request_percentage: Infinity })).toContain('at most');
    expect(await alter({ user: 'a' }, { connection_creation_rate: 1 })).toContain('not a quota');
    expect(await alter({ ip: 'localhost' }, {})).toContain('not an IP address');
    expect(await alter({ ip: '::1', user: 'a' }, {})).toContain('cannot be combined');
    expect(await alter({ host: 'a' }, {})).toContain('no entity type');
    expect(await alter({}, {})).toContain('empty');
    const stopped = broker.restart();
    await settle();
    clock.advance(60_000);
    broker = await stopped;
    const all = { components: [], strict: false };
    expect((await broker.connect().request(DESCRIBE, 1, all)).entries).toEqual([
      {
        entity: [{ entityType: 'ip', entityName: '0:0:0:0:0:0:0:1' }],
        values: [{ key: 'connection_creation_rate', value: 9 }],
      },
      {
        entity: [{ entityType: 'user', entityName: 'alice' }],
        values: [{ key: 'request_percentage', value: 2.5 }],
      },
    ]);
  });

  it.each([
    [[{ entityType: 'user', matchType: 0, match: 'alice' }], true, ['user=alice']],
    [[{ entityType: 'user', matchType: 0, match: 'alice' }], false, ['user=alice', 'both']],
    [[{ entityType: 'user', matchType: 1, match: null }], false, ['user']],
    [[{ entityType: 'client-id', matchType: 2, match: null }], false, ['both']],
  ])('are selected by %o, strict: %s', async (components, strict, expected) => {
    await alter({ user: 'alice' }, { producer_byte_rate: 1 });
    await alter({ user: null }, { producer_byte_rate: 2 });
    await alter({ user: 'alice', 'client-id': 'shop' }, { producer_byte_rate: 3 });
    const names = ['user=alice', 'user', 'both'];
    const { entries } = await admin.request(DESCRIBE, 1, { components, strict });
    expect(entries!.map((it) => names[it.values[0]!.value - 1])).toEqual(expected);
  });

  it('for IP addresses do not throttle requests', async () => {
    await alter({ ip: '10.0.0.1' }, { connection_creation_rate: 9 });
    expect(broker.broker.image.quotas.hasClientQuotas).toBe(false);
    expect(await produce(admin, 100_000)).toBe(0);
    expect(throttled()).toEqual([]);
  });
});

describe('new connections', () => {
  const isServed = async (client: TestClient) => {
    let isAnswered = false;
    client.request(api.apiVersions, 0, {} as never).then(
      () => (isAnswered = true),
      () => {},
    );
    await settle();
    return isAnswered;
  };

  it('from an address over its quota are closed after a wait', async () => {
    await alter({ ip: '10.0.0.1' }, { connection_creation_rate: 1 });
    for (let n = 0; n < 10; n++)
      expect(await isServed(broker.connect('PLAINTEXT', '10.0.0.1'))).toBe(true);
    const refused = broker.connect('PLAINTEXT', '10.0.0.1');
    expect([await isServed(refused), refused.isClosed]).toEqual([false, false]);
    expect(await isServed(broker.connect('PLAINTEXT', '10.0.0.2'))).toBe(true);
    clock.advance(1000);
    await settle();
    expect(refused.isClosed).toBe(true);
  });

  it('wait while their listener is over max.connection.creation.rate', async () => {
    const stopped = broker.stop();
    await settle();
    clock.advance(60_000);
    await stopped;
    await start({ 'listener.name.plaintext.max.connection.creation.rate': '1' });
    for (let n = 1; n < 10; n++) expect(await isServed(broker.connect())).toBe(true);
    const [first, second] = [broker.connect(), broker.connect()];
    expect([await isServed(first), await isServed(second)]).toEqual([false, false]);
    expect(await isServed(broker.connect('WS'))).toBe(true);
    clock.advance(1000);
    expect([await isServed(first), await isServed(second)]).toEqual([true, false]);
    clock.advance(1000);
    expect(await isServed(second)).toBe(true);
  });
});
