/** Tests that a job is given up only after real attempts, and that it is then seen: counted, and as a dead letter. */
import { Bus, Cluster, readTopic, type Admin, type QueueOptions } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { utf8Decode } from '@odradek/protocol';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const CONFIG = {
  'share.coordinator.state.topic.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
};
const NAME = 'errors.deadletterqueue.topic.name';
const COPY = { 'errors.deadletterqueue.copy.record.enable': 'true' };
const ENABLED = { 'errors.deadletterqueue.group.enable': 'true' };
let broker: InProcessBroker;

const open = (): Bus =>
  new Bus(new Cluster(createClientHost(), { bootstrap: [broker.addresses.kafka!] }), {
    compression: 'gzip',
  });

beforeAll(async () => {
  broker = await startInProcess({ config: CONFIG });
});
afterAll(() => broker.dispose());

async function createJobs(bus: Bus, name: string, count: number): Promise<QueueOptions> {
  await bus.admin.createTopic({ name, partitions: 1 });
  await Promise.all(
    Array.from({ length: count }, (_, value) =>
      bus.send(name, { key: `k${value}`, value, headers: { trace: 'abc' } }),
    ),
  );
  return { group: name, from: 'earliest', maxWaitMs: 20 };
}

async function lettersIn({ cluster }: Bus, topic: string) {
  const letters: Record<string, string | null>[] = [];
  const text = (bytes: Uint8Array | null): string | null => bytes && utf8Decode(bytes);
  for await (const records of readTopic(cluster, {
    topic,
    from: { at: 'earliest' },
    until: { at: 'latest' },
  }))
    for (const { key, value, headers } of records)
      letters.push({
        ...{ key: text(key), value: text(value) },
        ...Object.fromEntries(headers.map((it) => [it.key, text(it.value)])),
      });
  return letters;
}

const isEmpty = async (admin: Admin, group: string): Promise<boolean> => {
  const offsets = await admin.listShareGroupOffsets(group).catch(() => []);
  return offsets.length > 0 && offsets.every(({ lag }) => lag === 0);
};

it.each([1, 4])(
  'a job that crashes each worker is the only one that is given up, with concurrency %i',
  async (concurrency) => {
    await using bus = open();
    const name = `poison-${concurrency}`;
    const options = { ...(await createJobs(bus, name, 40)), concurrency };
    await bus.admin.createTopic({ name: `dlq.${name}`, configs: ENABLED });
    await bus.admin.alterConfig({ group: name }, { [NAME]: `dlq.${name}`, ...COPY });
    const attempts: number[] = [];
    const done = new Set<unknown>();
    while (!(await isEmpty(bus.admin, name))) {
      const worker = open();
      const working = worker.queue(name, options).each(async ({ value, deliveryCount }) => {
        if (value === 9) {
          attempts.push(deliveryCount);
          worker.cluster.close();
        }
        await new Promise((resolve) => setImmediate(resolve));
        if (!worker.cluster.isClosed) done.add(value);
      });
      await until(() => worker.cluster.isClosed || isEmpty(bus.admin, name));
      await Promise.all([worker.close(), working]);
    }
    // Whether the first crash counts depends on whether the job was fetched ahead.
    expect(attempts.slice(-5)).toEqual([1, 2, 3, 4, 5]);
    expect(attempts.length).toBeLessThanOrEqual(6);
    expect(done.size).toBe(39);
    expect(await lettersIn(bus, `dlq.${name}`)).toEqual([
      {
        ...{ key: 'k9', value: '9', trace: 'abc' },
        '__dlq.errors.topic': name,
        '__dlq.errors.partition': '0',
        '__dlq.errors.offset': '9',
        '__dlq.errors.group': name,
        '__dlq.errors.delivery.count': '5',
        '__dlq.errors.message': 'Offset delivery count exceeded the threshold.',
      },
    ]);
  },
);

it('the dead letter is written although the last member has crashed', async () => {
  await using bus = open();
  const options = await createJobs(bus, 'last', 1);
  await bus.admin.createTopic({ name: 'dlq.last', configs: ENABLED });
  await bus.admin.alterConfig(
    { group: 'last' },
    { [NAME]: 'dlq.last', 'share.delivery.count.limit': '2' },
  );
  for (let attempt = 0; attempt < 2; attempt++) {
    await using worker = open();
    await worker.queue('last', options).each(() => worker.cluster.close());
  }
  await until(() => isEmpty(bus.admin, 'last'));
  expect(await lettersIn(bus, 'dlq.last')).toMatchObject([
    { key: null, value: null, '__dlq.errors.offset': '0' },
  ]);
});

it('a job waits, visibly, until its dead-letter topic exists and allows this use', async () => {
  await using bus = open();
  const { admin } = bus;
  const options = await createJobs(bus, 'late', 1);
  await bus.send('late', { value: 'x'.repeat(5000) });
  await expect(admin.alterConfig({ group: 'late' }, { [NAME]: 'payments' })).rejects.toThrow(
    'must begin with "dlq."',
  );
  await admin.alterConfig({ group: 'late' }, { [NAME]: 'dlq.late', ...COPY });
  void bus.queue('late', options).each((message) => message.reject());
  const state = () => admin.listGivenUp('late').catch(() => undefined);
  await until(async () => (await state())?.partitions[0]?.waiting === 2);
  expect((await state())!.deadLetterProblem).toContain('does not exist');
  await admin.createTopic({ name: 'dlq.late', configs: { 'max.message.bytes': '2000' } });
  expect((await state())!.deadLetterProblem).toContain('errors.deadletterqueue.group.enable=true');
  expect(await isEmpty(admin, 'late')).toBe(false);
  await admin.alterConfig({ topic: 'dlq.late' }, ENABLED);
  await until(() => isEmpty(admin, 'late'));
  expect(await lettersIn(bus, 'dlq.late')).toMatchObject([
    { value: '0', '__dlq.errors.message': 'Offset rejected by client.' },
    { value: null, '__dlq.errors.not.copied': expect.stringContaining('too large') },
  ]);
});

it('the counts include deleted jobs, even without members, and survive a restart', async () => {
  const expectCounts = async (bus: Bus): Promise<void> => {
    expect((await bus.admin.listGivenUp('old')).partitions).toEqual([
      { topic: 'old', partition: 0, deliveryLimit: 0, rejected: 1, deleted: 6, waiting: 0 },
    ]);
    const { host, port } = broker.addresses.http!;
    const metrics = await (await fetch(`http://${host}:${port}/metrics`)).text();
    const name = 'kafka_share_group_given_up_records_total{group="old",topic="old",partition="0"';
    expect(metrics).toContain(`${name},reason="rejected"} 1\n`);
    expect(metrics).toContain(`${name},reason="deleted"} 6\n`);
  };
  const rejectOrAcceptOne = async (bus: Bus, options: QueueOptions): Promise<void> => {
    for await (const message of bus.queue('old', options)) {
      if (message.value === 0) message.reject();
      message.accept();
      break;
    }
  };
  const before = open();
  const options = await createJobs(before, 'old', 10);
  await rejectOrAcceptOne(before, options);
  await before.admin.deleteRecords([{ topic: 'old', partition: 0, offset: 7 }]);
  await expectCounts(before);
  await rejectOrAcceptOne(before, options);
  await before.close();
  await broker.stop();
  broker = await startInProcess({ config: CONFIG, dataDirectory: broker.dataDirectory });
  await using after = open();
  await expectCounts(after);
  expect((await after.admin.listGivenUp('old')).latest).toMatchObject([
    { firstOffset: 0, lastOffset: 0, reason: 'rejected', deliveryCount: 1 },
    { firstOffset: 1, lastOffset: 6, reason: 'deleted', timestampMs: expect.any(Number) },
  ]);
});

it('in a cluster, every leader writes to the dead-letter topic, which one of them has created', async () => {
  await using folder = await temporaryFolder();
  const config = { ...CONFIG, 'errors.deadletterqueue.auto.create.topics.enable': 'true' };
  await using brokers = await ClusterProcesses.start({ folder: folder.path, config });
  await using bus = new Bus(brokers.connect({ retry: { timeoutMs: 60_000 } }));
  const { admin } = bus;
  await admin.createTopic({ name: 'work', partitions: 3, replicationFactor: 3 });
  for (const partition of [0, 1, 2]) await bus.send('work', { partition, value: partition });
  await admin.alterConfig({ group: 'work' }, { [NAME]: 'dlq.work', ...COPY });
  const offsets = [0, 1, 2].map((partition) => ({ topic: 'work', partition, offset: 0 }));
  await admin.setShareGroupOffsets('work', offsets);
  void bus.queue('work', { group: 'work' }).each((message) => message.reject());
  await until(() => isEmpty(admin, 'work'));
  const values = (await lettersIn(bus, 'dlq.work')).map(({ value }) => value);
  expect(new Set(values)).toEqual(new Set(['0', '1', '2']));
  expect((await admin.listGivenUp('work')).partitions.map((it) => it.rejected)).toEqual([1, 1, 1]);
});
