/** Tests the move of topics whose records keep their offsets. */
import { Admin, Producer, type Cluster } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { connectTo, readPartition, startMove, startOdradek, targets } from './clusters.ts';

const TOPIC = 'odradek.actors.order.events';

async function send(cluster: Cluster, ...texts: string[]): Promise<void> {
  const producer = new Producer(cluster);
  await Promise.all(texts.map((text) => producer.send(TOPIC, { value: utf8Encode(text) })));
  await producer.close();
}

const contentOf = async (cluster: Cluster): Promise<string[]> =>
  (await readPartition(cluster, TOPIC)).flatMap(({ offset, timestampMs, value }) =>
    value === null
      ? []
      : `${offset} ${timestampMs} ${value.length} ${utf8Decode(value.subarray(0, 9))}`,
  );

describe.each(targets)('a move with the same offsets to $name', ({ start }) => {
  async function clusters(): Promise<[Cluster, Cluster]> {
    const source = connectTo(await startOdradek());
    await new Admin(source).createTopic({ name: TOPIC, partitions: 1 });
    return [source, connectTo(await start())];
  }

  async function copy(source: Cluster, target: Cluster): Promise<void> {
    const { move } = await startMove(source, target, [TOPIC]);
    await move.follow(() => move.lag === 0);
  }

  it('fills gaps, and takes no record twice from an earlier process', async () => {
    const [source, target] = await clusters();
    await send(source, 'deleted', 'first', 'a'.repeat(700_000), 'b'.repeat(700_000));
    await new Admin(source).deleteRecords([{ topic: TOPIC, partition: 0, offset: 1 }]);
    const { move: earlier } = await startMove(source, target, [TOPIC]);
    const transactions = new Transactions(source, { id: 'writer' });
    for (const end of ['abort', 'commit'] as const) {
      const transaction = await transactions.begin();
      await transaction.sendRecord(TOPIC, { value: utf8Encode(end) });
      await transaction[end]();
    }
    await copy(source, target);
    await send(source, 'last');
    await earlier.switchOver();
    expect(await contentOf(source)).toHaveLength(5);
    expect(await contentOf(target)).toEqual(await contentOf(source));
    expect((await readPartition(target, TOPIC))[0]!.offset).toBe(1);
  });

  it('refuses a target to which another program has written', async () => {
    const [source, target] = await clusters();
    await send(source, 'first');
    const { move } = await startMove(source, target, [TOPIC]);
    await move.follow(() => move.lag === 0);
    await send(target, 'stranger');
    await send(source, 'second', 'third');
    for (const attempt of [
      () => copy(source, target),
      () => move.switchOver(),
      () => copy(source, target),
    ])
      await expect(attempt()).rejects.toThrow('has records that this move has not written');
  });
});

it('the target erases the records that the source has erased since they were copied', async () => {
  const [source, target] = [connectTo(await startOdradek()), connectTo(await startOdradek())];
  await new Admin(source).createTopic({ name: TOPIC, partitions: 1 });
  const producer = new Producer(source);
  const key = utf8Encode('room|');
  await producer.send(TOPIC, { key, value: utf8Encode('private') });
  const { move } = await startMove(source, target, [TOPIC]);
  await move.follow(() => move.lag === 0);
  expect(await contentOf(target)).toHaveLength(1);
  const headers = [{ key: 'odradek.mark', value: utf8Encode('deleted') }];
  await producer.send(TOPIC, { key, value: null, headers });
  await producer.close();
  await new Admin(source).alterConfig({ topic: TOPIC }, { 'odradek.erase.request': '1' });
  await move.switchOver();
  await expect.poll(() => contentOf(target)).toEqual([]);
});
