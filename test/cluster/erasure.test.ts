/** Tests that a deletion mark removes records from the data folders of all brokers. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Admin, Producer, connect, topic } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { expect, it } from 'vitest';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const TOPICS = { events: 'delete', rows: 'compact' } as const;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A file that disappears during the search counts as a match, so that the search is repeated. */
function contains(folder: string, text: string): boolean {
  try {
    return readdirSync(folder, { recursive: true, withFileTypes: true }).some(
      (it) => it.isFile() && readFileSync(join(it.parentPath, it.name)).includes(text),
    );
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return true;
    throw error;
  }
}

it('all three brokers erase the records of a deleted room, also one that was down', async () => {
  await using folder = await temporaryFolder();
  await using brokers = await ClusterProcesses.start({ folder: folder.path });
  const cluster = brokers.connect({ retry: { timeoutMs: 60_000 } });
  const [admin, producer] = [new Admin(cluster), new Producer(cluster)];
  const names = Object.keys(TOPICS);
  const send = (key: string, value: string) =>
    Promise.all(names.map((it) => producer.send(it, { key: bytes(key), value: bytes(value) })));
  const markDeleted = (room: string) => {
    const headers = [{ key: 'odradek.mark', value: bytes('deleted') }];
    const mark = { key: bytes(`${room}|`), value: null, headers };
    return Promise.all(names.map((it) => producer.send(it, mark)));
  };
  const holders = (text: string): number[] =>
    brokers.nodeIds.filter((it) => contains(brokers.folderOf(it), text));
  /** The checkpoint is written last, so a search then finds no half-written file. */
  const hasErased = (nodeId: number): boolean =>
    names.every((it) => existsSync(join(brokers.folderOf(nodeId), `${it}-0/erasure-checkpoint`)));

  for (const [name, policy] of Object.entries(TOPICS)) {
    const configs = { 'cleanup.policy': policy, 'min.compaction.lag.ms': '86400000' };
    await admin.createTopic({ name, partitions: 1, replicationFactor: 3, configs });
    await brokers.whenInSync(admin, name);
  }
  await Promise.all([send('a', 'first secret'), send('b', 'second secret'), send('c', 'stays')]);
  await send('a|row', 'first secret');
  await until(() => holders('first secret').length === 3);

  await brokers.kill(3);
  await markDeleted('a');
  for (const name of names)
    await admin.alterConfig({ topic: name }, { 'odradek.erase.request': String(Date.now()) });
  await until(() => hasErased(1) && hasErased(2) && holders('first secret').length === 1);
  expect(contains(brokers.folderOf(3), 'first secret')).toBe(true);
  await brokers.start(3);
  await until(() => hasErased(3) && holders('first secret').length === 0);
  expect(holders('second secret')).toEqual([1, 2, 3]);

  // The brokers are killed before or during the erasure, and get no further request.
  await markDeleted('b');
  await brokers.killAll();
  await brokers.startAll();
  await send('a', 'new');
  await until(() => holders('secret').length === 0 && holders('stays').length === 3);

  await using bus = await connect({ host: createClientHost(), brokers: brokers.bootstrap });
  for (const name of names) {
    const read: unknown[] = [];
    const texts = topic(name, { key: 'string', value: 'string', tombstones: true });
    for await (const { offset, key, value } of bus.consume(texts, { from: 'earliest' }))
      if (read.push([offset, key, value]) === 4) break;
    expect(read).toEqual([
      [2, 'c', 'stays'],
      [4, 'a|', null],
      [5, 'b|', null],
      [6, 'a', 'new'],
    ]);
  }
  await producer.close();
  await cluster.close();
});
