// Creates a data folder with consumer groups and their committed offsets, by running a broker of a given Odradek
// version. earlier-data.test.ts checks that a later version can open such a folder.
//
//   node test/consumer-groups/make-data-folder.mjs CHECKOUT FOLDER
//
// CHECKOUT is the path of a checkout of the version to run. It must already be built.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';

const [checkout, folder] = process.argv.slice(2);
const TOPIC = 'words';
const RECORDS = 40;
const settings = [
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
  'group.initial.rebalance.delay.ms=0',
];
const broker = spawn(
  process.execPath,
  [
    `${checkout}/packages/cli/bin/odradek.js`,
    ...['up', '--json', '--data-dir', folder, '--port', '0', '--http-port', '0'],
    ...settings.flatMap((it) => ['--set', it]),
  ],
  { stdio: ['ignore', 'pipe', 'inherit'] },
);
// The script ends by killing the broker, while one group still has a member.
process.on('exit', () => broker.kill('SIGKILL'));
const [addresses] = await once(broker.stdout, 'data');
const client = new Kafka({
  brokers: [JSON.parse(addresses).kafka],
  logLevel: logLevel.ERROR,
  retry: { retries: 10 },
});

const admin = client.admin();
await admin.connect();
await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 2 }] });
const producer = client.producer();
await producer.connect();
await producer.send({
  topic: TOPIC,
  messages: Array.from({ length: RECORDS }, (_, n) => ({ partition: n % 2, value: `${n}` })),
});

// This group never had a member. Its offsets are set with the admin client.
await admin.setOffsets({
  groupId: 'simple',
  topic: TOPIC,
  partitions: [
    { partition: 0, offset: '3' },
    { partition: 1, offset: '7' },
  ],
});
// The member of this group leaves it.
await (await readAll('left')).disconnect();
// The offsets of this group are committed in a transaction.
const transactional = client.producer({ transactionalId: 'writer', maxInFlightRequests: 1 });
await transactional.connect();
const transaction = await transactional.transaction();
await transaction.sendOffsets({
  consumerGroupId: 'transactional',
  topics: [{ topic: TOPIC, partitions: [{ partition: 1, offset: '5' }] }],
});
await transaction.commit();
// This group still has its member when the broker is killed.
await readAll('alive');
await sleep(1_000);
process.exit(0);

async function readAll(groupId) {
  const consumer = client.consumer({
    groupId,
    sessionTimeout: 1_800_000,
    rebalanceTimeout: 1_800_000,
  });
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  let seen = 0;
  await new Promise((resolve) => {
    consumer.run({
      autoCommitInterval: 100,
      eachMessage: async () => {
        if (++seen === RECORDS) resolve();
      },
    });
  });
  return consumer;
}
