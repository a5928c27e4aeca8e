/**
 * Tests the `odradek` commands that work with queues. A queue is a topic that is read through a share group (KIP-932).
 * The tests run each command in a separate process.
 */
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect, topic } from '@odradek/client';
import { listStoredDeliveries } from '@odradek/client/share-state';
import { createClientHost } from '@odradek/node';
import { startInProcess } from '../support/in-process-broker.ts';
import type { InProcessBroker } from '../support/in-process-broker.ts';
import { run } from '../support/run.ts';
import { until } from '../support/until.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));
const ONE_TO_NINE = '1\n2\n3\n4\n5\n6\n7\n8\n9\n';
let broker: InProcessBroker;

beforeAll(async () => {
  broker = await startInProcess({ memory: true });
});
afterAll(() => broker.dispose());

async function odradek(args: readonly string[], input?: string) {
  const { code, stdout, stderr } = await run(process.execPath, [COMMAND, ...args], {
    ...(input !== undefined && { input }),
    env: {
      ...process.env,
      ODRADEK_BROKERS: broker.bootstrap,
      XDG_CONFIG_HOME: broker.dataDirectory,
    },
  });
  return { code, out: stdout.toString(), err: stderr };
}

const lines = (text: string): readonly string[] => text.split('\n').filter((line) => line !== '');

async function json(args: readonly string[]): Promise<readonly Record<string, unknown>[]> {
  const { code, out, err } = await odradek([...args, '--json']);
  expect({ code, err }).toEqual({ code: 0, err: '' });
  return lines(out).map((line) => JSON.parse(line) as Record<string, unknown>);
}

async function createQueue(topic: string): Promise<void> {
  await odradek(['topic', 'create', topic, '-p', '1']);
  await odradek(['produce', topic], ONE_TO_NINE);
}

describe('odradek tail --queue', () => {
  it('takes each record once, and stops when all are finished', async () => {
    await createQueue('emails');
    const tail = ['tail', 'emails', '--group', 'senders', '--queue', '--from', 'earliest'];
    expect((await odradek([...tail, '-n', '3'])).out).toBe('1\n2\n3\n');
    const { code, out } = await odradek([...tail, '--exit']);
    expect(code).toBe(0);
    expect(lines(out).toSorted()).toEqual(['4', '5', '6', '7', '8', '9']);
    expect(await odradek([...tail, '--exit'])).toEqual({ code: 0, out: '', err: '' });
  });

  it('accepts records that the filter leaves out', async () => {
    await createQueue('filtered');
    const tail = ['tail', 'filtered', '-g', 'filters', '--queue', '-o', 'earliest', '--exit'];
    expect((await odradek([...tail, '--value', '7'])).out).toBe('7\n');
    expect((await odradek(tail)).out).toBe('');
  });

  it('explains options that a queue does not have', async () => {
    const tail = ['tail', 'emails', '--queue'];
    expect((await odradek(tail)).err).toContain('--queue needs --group');
    const member = [...tail, '--group', 'senders'];
    expect((await odradek([...member, '-p', '0'])).err).toContain('--partition cannot be combined');
    expect((await odradek([...member, '-o', '5'])).err).toContain('must be earliest or latest');
    expect((await odradek([...member, '--until', '5'])).err).toContain('can stop only at latest');
  });
});

describe('odradek group, for share groups', () => {
  it('lists and describes them in the columns of kafka-share-groups', async () => {
    await createQueue('described');
    await odradek(['tail', 'described', '-g', 'workers', '--queue', '-o', 'earliest', '-n', '4']);
    expect(await json(['group', 'list', '--type', 'share', '--state', 'Empty'])).toContainEqual({
      groupId: 'workers',
      type: 'share',
      protocolType: 'share',
      state: 'Empty',
    });
    expect(await json(['group', 'list', '--type', 'classic', '--type', 'consumer'])).toEqual([]);
    const { out, err } = await odradek(['group', 'describe', 'workers']);
    expect(err).toBe('group workers has no members (Empty)\n');
    expect(lines(out).map((line) => line.split(/ +/))).toEqual([
      ['GROUP', 'TOPIC', 'PARTITION', 'START-OFFSET', 'LAG'],
      ['workers', 'described', '0', '4', '5'],
    ]);
    expect(await json(['group', 'describe', '--all-groups', '--state'])).toContainEqual(
      expect.objectContaining({ group: 'workers', type: 'share', state: 'Empty', members: 0 }),
    );
    expect((await odradek(['group', 'describe'])).code).toBe(2);
    expect(await json(['group', 'offsets', 'workers'])).toEqual([
      { group: 'workers', topic: 'described', partition: 0, startOffset: 4, lag: 5 },
    ]);
  });

  it('shows which records are delivered again, and which were given up', async () => {
    await createQueue('difficult');
    await using bus = await connect({ host: createClientHost(), brokers: [broker.bootstrap] });
    const stop = new AbortController();
    const { signal } = stop;
    const held = new Promise((resolve) => signal.addEventListener('abort', resolve));
    const queue = bus.queue(topic('difficult', { value: 'string' }), {
      group: 'strugglers',
      from: 'earliest',
      concurrency: 9,
      signal,
    });
    const working = queue.each(async (message) => {
      // The group stores the state of single records only above its start offset. This offset cannot move while the
      // first record is not finished.
      if (message.value === '1' || message.deliveryCount === 2) await held;
      if (message.value === '2' || message.value === '3') message.reject();
      if (message.value === '4') message.release();
    });
    const describeGroup = ['group', 'describe', 'strugglers', '--deliveries'];
    await until(async () => (await listStoredDeliveries(bus.cluster, 'strugglers')).length === 3);
    expect((await json(describeGroup)).map((row) => Object.values(row).slice(3))).toEqual([
      [1, 2, 1, 'archived'],
      [3, 3, 1, 'available'],
      [4, 8, 1, 'acknowledged'],
    ]);
    const members = (await odradek(['group', 'describe', 'strugglers', '--members'])).out;
    expect(members).toMatch(/#PARTITIONS +MEMBER-EPOCH +ASSIGNMENT\n.* 1 +\d+ +difficult-0\n$/);
    expect((await odradek(describeGroup)).out).toMatch(
      /^strugglers +difficult +0 +1 +2 +archived +1$/m,
    );
    stop.abort();
    await working;
    // Now the start offset has passed the rejected records.
    expect((await odradek(['group', 'describe', 'strugglers'])).err).toContain(
      'has given up 2 records: 0 at the delivery limit, 2 rejected',
    );
    expect((await odradek(['group', 'describe', 'strugglers', '--given-up'])).out).toMatch(
      /^strugglers +difficult +0 +1 +2 +rejected +1 +\d{4}-/m,
    );
  });

  it('resets and deletes their offsets, and deletes them', async () => {
    await createQueue('again');
    const startOffsets = async (): Promise<readonly unknown[]> =>
      (await json(['group', 'offsets', 'repeaters'])).map(({ startOffset }) => startOffset);
    const create = ['group', 'reset', 'repeaters', '--queue', '--to', '6', '--topic', 'again'];
    expect((await odradek(create)).err).toContain('no offset was changed');
    expect(await json(['group', 'list', '--type', 'share'])).not.toContainEqual(
      expect.objectContaining({ groupId: 'repeaters' }),
    );
    expect((await odradek([...create, '--execute'])).err).toBe(
      'reset 1 offset of group repeaters\n',
    );
    const tail = ['tail', 'again', '-g', 'repeaters', '--queue', '--exit'];
    expect((await odradek(tail)).out).toBe('7\n8\n9\n');
    const back = ['group', 'reset', 'repeaters', '--all-topics', '--shift-by', '-1', '--execute'];
    expect(await json(back)).toMatchObject([{ currentOffset: 9, newOffset: 8 }]);
    expect(await startOffsets()).toEqual([8]);
    expect((await odradek(tail)).out).toBe('9\n');
    expect((await odradek(['group', 'offsets', 'repeaters', '--delete', 'again:0'])).err).toContain(
      'only for a whole topic',
    );
    await odradek(['group', 'offsets', 'repeaters', '--delete', 'again']);
    expect(await startOffsets()).toEqual([]);
    expect((await odradek(['group', 'delete', 'repeaters'])).err).toBe('deleted repeaters\n');
    expect((await odradek(['group', 'describe', 'repeaters'])).err).toContain('GROUP_ID_NOT_FOUND');
  });

  it('configures them', async () => {
    const key = 'share.record.lock.duration.ms';
    const group = ['--group', 'configured'];
    await odradek(['config', 'set', `${key}=45000`, ...group]);
    expect((await odradek(['config', 'print', ...group])).out).toBe(`${key}=45000\n`);
    await odradek(['config', 'delete', key, ...group]);
    expect(await json(['config', 'print', ...group])).toEqual([]);
    const wrong = await odradek(['config', 'set', `${key}=soon`, ...group]);
    expect(wrong.code).toBe(1);
    expect(wrong.err).toContain(key);
  });
});
