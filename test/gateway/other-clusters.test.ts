/** Tests a gateway in front of a cluster that throttles it, and in front of a cluster without topic ids. */
import { afterEach, describe, expect, it } from 'vitest';
import { Cluster, connect, parseBrokers, readTopic, topic } from '@odradek/client';
import type { Bus, Throttle } from '@odradek/client';
import { ClusterSource } from '@odradek/client/mirror-source';
import { createClientHost, startGateway, type RunningGateway } from '@odradek/node';
import { ApiKey, ErrorCode, ZERO_UUID } from '@odradek/protocol';
import { quietLogger } from '../support/broker-logs.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { until } from '../support/until.ts';
import { addressOf, gatewayTo } from './tools.ts';

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).toReversed()) await end();
});

const words = topic('words', { value: 'string' });

async function startBroker(): Promise<string> {
  const broker = await startInProcess({ memory: true });
  ends.push(() => broker.dispose());
  return broker.bootstrap;
}

/** Starts a broker, and a gateway that reaches it through this kind of client. */
async function gatewayOver(Client: typeof Cluster, broker?: string): Promise<RunningGateway> {
  const bootstrap = parseBrokers(broker ?? (await startBroker()));
  const gateway = await startGateway({
    entries: [{ key: 'listeners', value: 'PLAINTEXT://127.0.0.1:0', origin: 'test' }],
    logger: quietLogger('the gateway in this process'),
    connect: () => new Client(createClientHost(), { bootstrap }),
  });
  ends.push(() => gateway.stop());
  return gateway;
}

async function busTo(address: string, throttles: Throttle[] = []): Promise<Bus> {
  const host = createClientHost();
  const bus = await connect({ host, brokers: [address], onThrottle: (it) => throttles.push(it) });
  ends.push(() => bus.close());
  return bus;
}

async function valuesOf({ cluster }: Bus): Promise<readonly string[]> {
  const values: string[] = [];
  const range = { from: { at: 'earliest' }, until: { at: 'latest' } } as const;
  for await (const records of readTopic(cluster, { topic: 'words', ...range }))
    values.push(...records.map(({ value }) => new TextDecoder().decode(value!)));
  return values;
}

describe('a gateway that its cluster throttles', () => {
  async function setUp(): Promise<{ readonly direct: Bus; readonly address: string }> {
    const broker = await startBroker();
    const direct = await busTo(broker);
    await direct.admin.createTopic({ name: 'words' });
    const gateway = await gatewayTo([broker]);
    ends.push(() => gateway.stop());
    return { direct, address: addressOf(gateway) };
  }

  it('tells the producer that caused it, and serves the other clients meanwhile', async () => {
    const { direct, address } = await setUp();
    await direct.admin.alterQuotas({ user: 'ANONYMOUS' }, { producer_byte_rate: 100 });
    const throttles: Throttle[] = [];
    const producer = await busTo(address, throttles);
    await producer.send(words, { value: 'x'.repeat(500_000) });
    await until(async () => throttles.length > 0);
    // That is longer than a test may take.
    expect(throttles[0]!.throttleTimeMs).toBeGreaterThan(600_000);
    // Some of them would share the producer's connection to the cluster.
    for (let client = 0; client < 9; client++) {
      const ofOther: Throttle[] = [];
      const other = await busTo(address, ofOther);
      const asked = [{ topic: 'words', partition: 0 }];
      expect(await other.admin.listPartitionOffsets(asked, 'latest')).toMatchObject([
        { offset: 1 },
      ]);
      expect(ofOther).toEqual([]);
    }
  });

  it('tells a reader, which then gets all records', async () => {
    const throttlesOfReader: Throttle[] = [];
    const bus = await busTo(addressOf(await gatewayOver(ThrottlingCluster)), throttlesOfReader);
    await bus.admin.createTopic({ name: 'words' });
    await bus.send(words, { value: 'one' });
    expect(await valuesOf(bus)).toEqual(['one']);
    expect(throttlesOfReader).not.toEqual([]);
  });
});

/** Answers the first fetch as Apache Kafka does for a client that is over its quota. */
class ThrottlingCluster extends Cluster {
  #hasThrottled = false;

  override async ask<In, Out>(
    ...asked: Parameters<typeof Cluster.prototype.ask<In, Out>>
  ): Promise<Out> {
    if (this.#hasThrottled || asked[1].request.info.key !== ApiKey.Fetch)
      return super.ask(...asked);
    this.#hasThrottled = true;
    return { throttleTimeMs: 1000, errorCode: 0, responses: [] } as Out;
  }
}

/** The highest versions of Apache Kafka 1.1. */
const OLD_VERSIONS: ReadonlyMap<number, number> = new Map([
  [ApiKey.Produce, 5],
  [ApiKey.Fetch, 7],
  [ApiKey.ListOffsets, 2],
  [ApiKey.Metadata, 5],
  [ApiKey.OffsetCommit, 3],
  [ApiKey.OffsetFetch, 3],
  [ApiKey.FindCoordinator, 1],
  [ApiKey.JoinGroup, 2],
  [ApiKey.Heartbeat, 1],
  [ApiKey.LeaveGroup, 1],
  [ApiKey.SyncGroup, 1],
  [ApiKey.ApiVersions, 1],
  [ApiKey.CreateTopics, 2],
  [ApiKey.DeleteTopics, 1],
  [ApiKey.InitProducerId, 0],
]);

/** Makes a broker look like one with only these versions, in a cluster where only the controller creates topics. */
class OldCluster extends Cluster {
  override async ask<In, Out>(
    ...[to, api, body, options]: Parameters<typeof Cluster.prototype.ask<In, Out>>
  ): Promise<Out> {
    const answer = await super.ask(to, limited(api), body, options);
    const apiKeys = (
      answer as { readonly apiKeys?: readonly { readonly apiKey: number }[] }
    ).apiKeys
      ?.filter(({ apiKey }) => OLD_VERSIONS.has(apiKey))
      .map((it) => ({ ...it, maxVersion: OLD_VERSIONS.get(it.apiKey) }));
    return { ...answer, apiKeys };
  }

  override askAny<In, Out>(
    ...[api, body, name]: Parameters<typeof Cluster.prototype.askAny<In, Out>>
  ): Promise<Out> {
    if (api.request.info.key === ApiKey.CreateTopics)
      return Promise.resolve({
        topics: [{ name: '', errorCode: ErrorCode.NOT_CONTROLLER }],
      } as Out);
    return super.askAny(limited(api), body, name);
  }
}

type Api<In, Out> = Parameters<typeof Cluster.prototype.askAny<In, Out>>[0];

const limited = <In, Out>(api: Api<In, Out>): Api<In, Out> => ({
  ...api,
  maxVersion: Math.min(api.maxVersion, OLD_VERSIONS.get(api.request.info.key!) ?? -1),
});

describe('a gateway to a cluster without topic ids', () => {
  async function setUp(
    broker?: string,
  ): Promise<{ readonly bus: Bus; readonly gateway: RunningGateway }> {
    const gateway = await gatewayOver(OldCluster, broker);
    const bus = await busTo(addressOf(gateway));
    await bus.admin.createTopic({ name: 'words' });
    await bus.send(words, { value: 'one' });
    return { bus, gateway };
  }

  it('serves producers and groups, and keeps topics apart', async () => {
    const { bus } = await setUp();
    await bus.admin.createTopic({ name: 'others' });
    await bus.send(topic('others', { value: 'string' }), { value: 'other' });
    const values: unknown[] = [];
    for await (const { value } of bus.consume(words, { group: 'g', from: 'earliest' })) {
      if (values.push(value) === 2) break;
      await bus.send(words, { value: 'two' });
    }
    expect(values).toEqual(['one', 'two']);
  });

  it('does not serve the records of a deleted topic for a new one of the same name', async () => {
    const { bus, gateway } = await setUp();
    expect(await valuesOf(bus)).toEqual(['one']);
    await bus.admin.deleteTopic('words');
    const later = await busTo(addressOf(gateway));
    await later.admin.createTopic({ name: 'words' });
    await later.send(words, { value: 'new' });
    expect(await valuesOf(later)).toEqual(['new']);
  });

  it('does not serve them either if the topic was replaced without the gateway', async () => {
    const broker = await startBroker();
    const { bus, gateway } = await setUp(broker);
    expect(await valuesOf(bus)).toEqual(['one']);
    const direct = await busTo(broker);
    await direct.admin.deleteTopic('words');
    await direct.admin.createTopic({ name: 'words' });
    await direct.send(words, { value: 'new' });
    expect(await valuesOf(await busTo(addressOf(gateway)))).toEqual(['new']);
  });

  it('invents no ids for clients, so a mirror says what is missing', async () => {
    const { bus, gateway } = await setUp();
    const { topics } = await bus.cluster.metadata({ topics: ['words'] });
    expect(topics).toMatchObject([{ topicId: ZERO_UUID }]);
    const source = new ClusterSource(createClientHost(), { bootstrap: [gateway.addresses.kafka!] });
    ends.push(() => source.close());
    await expect(source.describe(['words'])).rejects.toThrow('the server has no topic ids');
  });
});
