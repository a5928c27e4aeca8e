/**
 * Tests a mirror, which is a copy of a topic from another cluster. When the original topic gets a new leader, the
 * mirror must still receive new records. If the original topic loses records in an unclean election, the mirror must
 * delete these records, too.
 */
import { Admin, Producer, type Cluster } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { startMirroring, type MirroringBroker } from '../support/mirroring-broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const TOPIC = 'orders';
/** Two brokers that are not voters, so that both can be down at once. */
const [FIRST, SECOND] = [4, 5];

let folder: Awaited<ReturnType<typeof temporaryFolder>>;
let brokers: ClusterProcesses;
let there: Cluster;
let here: MirroringBroker;

beforeAll(async () => {
  folder = await temporaryFolder({ isInMemory: true });
  brokers = await ClusterProcesses.start({ folder: folder.path });
  await brokers.add(FIRST);
  await brokers.add(SECOND);
  there = brokers.connect();
  here = await startMirroring(brokers.bootstrap, [TOPIC]);
});

afterAll(async () => {
  there?.close();
  await here?.[Symbol.asyncDispose]();
  await brokers?.[Symbol.asyncDispose]();
  await folder?.[Symbol.asyncDispose]();
});

it('a mirror continues with the next leader, and is truncated when an unclean election loses records', async () => {
  const admin = new Admin(there);
  await admin.createTopic({
    name: TOPIC,
    assignments: [[FIRST, SECOND]],
    configs: { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' },
  });
  await brokers.whenInSync(admin, TOPIC);
  await using producer = new Producer(there);
  const send = async (phase: string): Promise<void> => {
    for (let n = 0; n < 20; n++) await producer.send(TOPIC, { value: utf8Encode(`${phase} ${n}`) });
  };
  await send('both');
  await here.untilEqual(there, TOPIC);

  await brokers.kill(FIRST);
  await send('second alone');
  await here.untilEqual(there, TOPIC);
  expect(here.mirror.getSnapshot().notices).toEqual([]);

  await brokers.kill(SECOND);
  await brokers.start(FIRST);
  await send('first, without the latest records');
  await here.untilEqual(there, TOPIC);
  expect(here.mirror.getSnapshot().notices).toEqual([
    { kind: 'historyChanged', topic: TOPIC, partition: 0, heldUpTo: 40, goesOnAt: 20 },
  ]);
});
