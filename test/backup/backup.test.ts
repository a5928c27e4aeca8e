/** Tests `odradek backup` and `odradek restore` with the built command. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Admin, Cluster, Producer, connect, readTopic } from '@odradek/client';
import type { ReadRecord } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { createClientHost } from '@odradek/node';
import { describe, expect, it } from 'vitest';
import { text, textOf } from '../outbox/outbox-setup.ts';
import { BrokerProcess, COMMAND, killOnExit } from '../support/broker-process.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import type { InProcessBroker } from '../support/in-process-broker.ts';
import { run } from '../support/run.ts';
import { smallDisk } from '../support/small-disk.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const odradek = (...args: readonly string[]) => run(process.execPath, [COMMAND, ...args]);
const SEGMENT = 't-0/00000000000000000000.log';
const CONFIG = {
  'log.cleaner.backoff.ms': '20',
  'log.retention.check.interval.ms': '20',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
};

async function started(dataDirectory: string) {
  const broker = await startInProcess({ dataDirectory, config: CONFIG });
  const cluster = new Cluster(createClientHost(), { bootstrap: [broker.addresses.kafka!] });
  return {
    broker,
    cluster,
    async read(topic: string): Promise<readonly ReadRecord[]> {
      const found: ReadRecord[] = [];
      const options = { topic, from: { at: 'earliest' }, until: { at: 'latest' } } as const;
      for await (const records of readTopic(cluster, options)) found.push(...records);
      return found;
    },
    async [Symbol.asyncDispose](): Promise<void> {
      cluster.close();
      await broker.stop();
    },
  };
}

async function write(cluster: Cluster, ...values: readonly Uint8Array[]): Promise<void> {
  const producer = new Producer(cluster, { mayCreateTopics: true });
  for (const value of values) await producer.send('t', { value, partition: 0 });
  await producer.close();
}

/** A stopped broker with these records, and a backup of it. */
async function backedUp(...values: readonly Uint8Array[]) {
  const folder = await temporaryFolder({ isInMemory: true });
  const [data, backup] = [join(folder.path, 'data'), join(folder.path, 'backup')];
  {
    await using server = await started(data);
    await write(server.cluster, ...values);
  }
  expect(await odradek('backup', backup, '-d', data)).toMatchObject({ code: 0 });
  return { ...folder, data, backup };
}

/** Writes step n to each topic in turn, and the next step only after that. */
function load(broker: InProcessBroker) {
  const state = { steps: 0, isStopped: false };
  const done = (async () => {
    const bus = await connect({ host: createClientHost(), brokers: broker.bootstrap });
    const transactions = new Transactions(bus.cluster, { id: 'load' });
    for (; !state.isStopped; state.steps++) {
      const value = state.steps;
      for (const topic of ['plain', 'short', 'rows'])
        await bus.send(topic, { key: String(value % 5), value });
      await transactions.run(async (transaction) => {
        for (const topic of ['left', 'right']) await transaction.send(topic, { value });
      });
      await bus.admin.setGroupOffsets('readers', [
        { topic: 'plain', partition: 0, offset: value + 1 },
      ]);
    }
    await bus.close();
  })();
  return { state, done };
}

describe('a backup of a running broker', () => {
  it('shows one moment, under load and with retention and compaction', async () => {
    await using folder = await temporaryFolder({ isInMemory: true });
    const [data, backup, restored] = ['data', 'backup', 'restored'].map((it) =>
      join(folder.path, it),
    );
    await using server = await started(data!);
    const small = { 'segment.ms': '10', 'file.delete.delay.ms': '0' };
    const topics = {
      plain: {},
      left: {},
      right: {},
      short: { ...small, 'retention.ms': '200' },
      rows: { ...small, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' },
    };
    for (const [name, configs] of Object.entries(topics))
      await new Admin(server.cluster).createTopic({ name, partitions: 1, configs });
    const { state, done } = load(server.broker);
    await Promise.race([done, until(() => state.steps > 20)]);
    const before = state.steps;
    const made = await odradek('backup', backup!, '-d', data!);
    state.isStopped = true;
    await done;
    expect(made).toMatchObject({ code: 0, stderr: expect.stringContaining('the broker paused') });
    await until(async () => !(await readdir(data!)).some((name) => name.startsWith('~snapshot')));

    expect(await odradek('restore', backup!, '-d', restored!)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('repeat those deletions'),
    });
    await using copy = await started(restored!);
    const numbers = async (topic: string) =>
      (await copy.read(topic)).map((it) => Number(textOf(it)));
    const plain = await numbers('plain');
    expect(plain).toEqual([...plain.keys()]);
    expect(plain.length).toBeGreaterThanOrEqual(before);
    const last = plain.length - 1;
    const rows = await numbers('rows');
    expect([last - 1, last]).toContain(rows.at(-1));
    expect(rows.slice(-5)).toEqual([4, 3, 2, 1, 0].map((back) => rows.at(-1)! - back));
    expect(rows.length).toBeLessThan(plain.length);
    const bus = await connect({ host: createClientHost(), brokers: copy.broker.bootstrap });
    // This ends the transaction that may have been open.
    await new Transactions(bus.cluster, { id: 'load' }).run(async (transaction) => {
      for (const topic of ['left', 'right']) await transaction.send(topic, { value: 'end' });
    });
    const committed = async (topic: string): Promise<readonly unknown[]> => {
      const values: unknown[] = [];
      for await (const { value } of bus.consume(topic, { from: 'earliest' }))
        if (value === 'end') break;
        else values.push(value);
      return values;
    };
    const left = await committed('left');
    expect(await committed('right')).toEqual(left);
    expect([last, last + 1]).toContain(left.length);
    const [position] = await bus.admin.listGroupOffsets('readers');
    expect([last, last + 1]).toContain(position!.offset);
    await bus.send('short', { value: 'still works' });
    await bus.close();
  });

  it('reports a full disk, leaves nothing behind, and does not harm the broker', async () => {
    await using folder = await temporaryFolder({ isInMemory: true });
    await using disk = await smallDisk(256 * 1024);
    await using server = await started(folder.path);
    await write(server.cluster, new Uint8Array(500_000));
    const backup = join(disk.path, 'backup');
    const made = await odradek('backup', backup, '-d', folder.path);
    expect(made).toMatchObject({ code: 1, stderr: expect.stringContaining('is full') });
    expect(await readdir(backup)).toEqual([]);
    await write(server.cluster, text('more'));
  });

  it('that was killed is refused by restore', async () => {
    await using folder = await temporaryFolder({ isInMemory: true });
    const [data, backup] = [join(folder.path, 'data'), join(folder.path, 'backup')];
    await using broker = await BrokerProcess.start({ dataDirectory: data });
    // The backup cannot finish while the broker is suspended.
    process.kill(broker.pid, 'SIGSTOP');
    const child = spawn(process.execPath, [COMMAND, 'backup', backup, '-d', data]);
    killOnExit(child);
    await until(() => existsSync(join(data, '~snapshot-request')));
    child.kill('SIGKILL');
    await once(child, 'exit');
    process.kill(broker.pid, 'SIGCONT');
    const restored = await odradek('restore', backup, '-d', join(folder.path, 'new'));
    expect(restored).toMatchObject({ code: 1, stderr: expect.stringContaining('unfinished') });
  });
});

describe('a backup', () => {
  it('goes only into an empty folder outside the data folder', async () => {
    await using made = await backedUp(text('a'));
    for (const [target, data, message] of [
      [made.backup, made.data, 'is not empty'],
      [join(made.data, 'inside'), made.data, 'within each other'],
      [join(made.path, 'other'), made.path, 'not the data folder'],
    ] as const)
      expect(await odradek('backup', target, '-d', data)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(message),
      });
    expect(await odradek('backup', made.backup, '--verify')).toMatchObject({ code: 0 });
  });

  it('reports damage that the log had already', async () => {
    await using made = await backedUp(text('a'), text('b'));
    const bytes = await readFile(join(made.data, SEGMENT));
    bytes[65]! ^= 1;
    await writeFile(join(made.data, SEGMENT), bytes);
    expect(await odradek('backup', join(made.path, 'second'), '-d', made.data)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`${SEGMENT} at byte 0`),
    });
  });
});

describe('a restore', () => {
  it("replaces data only if it is asked to, never a running broker's, and keeps the earlier files", async () => {
    await using made = await backedUp(text('a'));
    const restore = (...flags: string[]) =>
      odradek('restore', made.backup, '-d', made.data, ...flags);
    {
      await using server = await started(made.data);
      await write(server.cluster, text('later'));
      expect(await restore('--replace')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('in use'),
      });
    }
    expect(await restore()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--replace'),
    });
    const { code, stderr } = await restore('--replace');
    expect(code).toBe(0);
    await using server = await started(made.data);
    expect((await server.read('t')).map(textOf)).toEqual(['a']);
    await using earlier = await started(/earlier files are in (\S+):/.exec(stderr)![1]!);
    expect((await earlier.read('t')).map(textOf)).toEqual(['a', 'later']);
  });

  it('refuses a damaged backup, and leaves the data as it was', async () => {
    await using made = await backedUp(text('a'));
    const segment = join(made.backup, 'data', SEGMENT);
    await writeFile(segment, (await readFile(segment)).fill(0, 62, 66));
    const damaged = { code: 1, stderr: expect.stringContaining('the backup is damaged') };
    expect(await odradek('backup', made.backup, '--verify')).toMatchObject(damaged);
    expect(await odradek('restore', made.backup, '-d', made.data, '--replace')).toMatchObject(
      damaged,
    );
    await rm(segment);
    expect(await odradek('backup', made.backup, '--verify')).toMatchObject(damaged);
    await using server = await started(made.data);
    expect((await server.read('t')).map(textOf)).toEqual(['a']);
  });

  it('that has failed keeps a broker from starting, until it is repeated', async () => {
    await using made = await backedUp(new Uint8Array(500_000));
    await using disk = await smallDisk(2_000_000);
    const [data, filler] = [join(disk.path, 'data'), join(disk.path, 'filler')];
    await writeFile(filler, new Uint8Array(1_700_000));
    expect(await odradek('restore', made.backup, '-d', data)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('is full'),
    });
    await rm(filler);
    await expect(started(data)).rejects.toThrow('has not finished');
    expect(await odradek('restore', made.backup, '-d', data)).toMatchObject({ code: 0 });
    await using server = await started(data);
    expect(await server.read('t')).toHaveLength(1);
  });
});
