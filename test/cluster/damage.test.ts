/**
 * Tests how a broker in a cluster repairs its files after a restart. It must replace or repair damaged logs with the
 * help of the other brokers, and delete the files of any replica that was moved away while the broker was down.
 */
import {
  closeSync,
  existsSync,
  openSync,
  readFileSync,
  readSync,
  readdirSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { Admin, Producer } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { expectSameBytes } from '../support/replica-files.ts';
import { VerifiableProducer } from '../support/verifiable-producer.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { writeToEach } from '../support/write-to-each.ts';

const TOPIC = 'numbers';
const LOG = join(`${TOPIC}-0`, '00000000000000000000.log');
/** Its replay would repair the damage. */
const NO_JOURNAL = { 'odradek.log.journal.enable': 'false' };

const flipBit = (file: string, position: number): void => {
  const handle = openSync(file, 'r+');
  const byte = new Uint8Array(1);
  readSync(handle, byte, 0, 1, position);
  byte[0]! ^= 0x10;
  writeSync(handle, byte, 0, 1, position);
  closeSync(handle);
};

describe('a broker in a cluster of three', () => {
  it('replaces a log with a flipped bit by a copy from the leader under load, and keeps the damaged files', async () => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({
      folder: folder.path,
      config: { 'min.insync.replicas': '2', ...NO_JOURNAL },
    });
    const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
    const admin = new Admin(cluster);
    await admin.createTopic({ name: TOPIC, partitions: 1, replicationFactor: 3 });
    await brokers.whenInSync(admin, TOPIC);
    await using producer = new VerifiableProducer(cluster, TOPIC, 1);
    await producer.progress(200);
    const leader = (await admin.describeTopic(TOPIC)).partitions[0]!.leaderId;
    await brokers.kill(leader);
    const own = brokers.folderOf(leader);
    const before = readFileSync(join(own, LOG));
    flipBit(join(own, LOG), Math.floor(before.length / 2));
    await producer.progress(50);
    await brokers.start(leader);
    await producer.progress(50);
    await brokers.whenInSync(admin, TOPIC);
    const stray = readdirSync(own).filter((it) => it.endsWith('-stray'));
    expect(stray).toHaveLength(1);
    const kept = readFileSync(join(own, stray[0]!, '00000000000000000000.log'));
    expect(kept.length).toBe(before.length);
    expect(kept.equals(before)).toBe(false);
    expect(readFileSync(join(own, stray[0]!, 'why.txt'), 'utf8')).toContain('is damaged at byte');
    await producer.stop();
    await producer.check(cluster);
    await brokers.whenInSync(admin, TOPIC);
    const folders = brokers.nodeIds.map((it) => brokers.folderOf(it));
    await expectSameBytes(folders, TOPIC, 1);
    await cluster.close();
  });

  it('repairs a damaged metadata log with the help of the other voters, and keeps the records of its topics', async () => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({ folder: folder.path, config: NO_JOURNAL });
    const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
    const admin = new Admin(cluster);
    const topics = [1, 2, 3].map((nodeId) => ({ nodeId, name: `only-on-${nodeId}` }));
    const producer = new Producer(cluster);
    for (const { nodeId, name } of topics) {
      await admin.createTopic({ name, assignments: [[nodeId]] });
      await producer.send(name, { value: new Uint8Array(1) });
    }
    const voters = async (): Promise<readonly { nodeId: number; directoryId: string }[]> =>
      ((await admin.describeQuorum())?.members ?? []).filter(({ role }) => role !== 'observer');
    const directoryId = async (): Promise<string | undefined> =>
      (await voters()).find(({ nodeId }) => nodeId === 2)?.directoryId;
    const before = await directoryId();
    await brokers.kill(2);
    const own = brokers.folderOf(2);
    flipBit(join(own, '__cluster_metadata-0', '00000000000000000000.log'), 100);
    await brokers.start(2);
    // The broker returns with a new directory id. It becomes a voter, and the old directory id is removed from the
    // voters.
    await until(async () => {
      const now = await directoryId();
      return (await voters()).length === 3 && now !== undefined && now !== before;
    });
    for (const { name } of topics)
      expect(await admin.listOffsets(name, 'latest')).toMatchObject([{ offset: 1 }]);
    expect(readdirSync(own).filter((it) => it.endsWith('-stray'))).toHaveLength(1);
    // Without broker 3, there is a majority only if broker 2 votes.
    await brokers.kill(3);
    await admin.createTopic({ name: 'after', assignments: [[2]] });
    await cluster.close();
  });

  it('removes the files of a replica that was moved away while the broker was down', async () => {
    await using folder = await temporaryFolder();
    await using brokers = await ClusterProcesses.start({ folder: folder.path });
    const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
    const admin = new Admin(cluster);
    await admin.createTopic({ name: TOPIC, partitions: 2, replicationFactor: 3 });
    await brokers.whenInSync(admin, TOPIC);
    await writeToEach(cluster, TOPIC, 2);
    const moved = join(brokers.folderOf(3), `${TOPIC}-0`);
    await until(() => existsSync(moved) && existsSync(join(brokers.folderOf(3), `${TOPIC}-1`)));
    await brokers.kill(3);
    await admin.alterReassignments([{ topic: TOPIC, partition: 0, replicas: [1, 2] }]);
    await until(async () => {
      const { partitions } = await admin.describeTopic(TOPIC);
      return partitions[0]!.replicaNodes.length === 2;
    });
    expect(existsSync(moved)).toBe(true);
    await brokers.start(3);
    await until(() => !existsSync(moved) || readdirSync(moved).length === 0);
    expect(existsSync(join(brokers.folderOf(3), `${TOPIC}-1`))).toBe(true);
    await brokers.whenInSync(admin, TOPIC);
    await cluster.close();
  });
});
