/**
 * Tests the promotion of a cluster link. A link copies topics from a source cluster to a target cluster. When the link
 * is promoted, it stops copying. Clients then switch from the original topics to the copies in the target cluster.
 */
import { topic } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { promoteLink } from '@odradek/client/links';
import { Transactions } from '@odradek/client/transactions';
import {
  ErrorCode,
  initProducerIdRequest,
  initProducerIdResponse,
  produceRequest,
  produceResponse,
} from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { batchOf } from '../../packages/broker/src/testing/records.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';
import {
  MovingProxy,
  atEnd,
  broker,
  busOf,
  endAfterEach,
  link,
  linkIn,
  promote,
  untilEqual,
} from './tools.ts';

endAfterEach();

const initProducerId = { request: initProducerIdRequest, response: initProducerIdResponse };
const produce = { request: produceRequest, response: produceResponse };
const orders = topic('orders', { value: 'string' });

const wireClient = async (bootstrap: string): Promise<WireClient> => {
  const [host, port] = bootstrap.split(':');
  const client = await WireClient.connect({ host: host!, port: Number(port) });
  atEnd(() => client.connection.destroy());
  return client;
};

const send = async (client: WireClient, records: Uint8Array) => {
  const { responses } = await client.request(produce, 9, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }],
  });
  const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
  return { errorCode, baseOffset };
};

/** Two brokers with a link between them, and one record in the topic. */
const linked = async () => {
  const [source, local] = [await broker(), await broker()];
  const [there, here] = [await busOf(source.bootstrap), await busOf(local.bootstrap)];
  await there.admin.createTopic({ name: 'orders' });
  await there.send(orders, { value: 'first' });
  await link(here, source.bootstrap);
  await untilEqual(there, here, 'orders');
  return { source, local, there, here };
};

const endOf = async (bus: Bus): Promise<number> =>
  (await bus.admin.listOffsets('orders', 'latest'))[0]!.offset;

describe('a promoted link', () => {
  it('lets clients write to its topics in a new leader epoch, and has the last offsets of groups', async () => {
    const { local, there, here } = await linked();
    const epochBefore = (await here.admin.describeTopic('orders')).partitions[0]!.leaderEpoch;
    await there.send('orders', { value: 'second' });
    await there.admin.setGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 2 }]);
    const finished = await promote(here);
    expect(finished).toMatchObject({
      state: 'finished',
      reason: undefined,
      topics: [{ topic: 'orders' }],
    });
    expect(await here.admin.listGroupOffsets('billing')).toMatchObject([{ offset: 2 }]);
    const { partitions } = await here.admin.describeTopic('orders');
    expect(partitions[0]!.leaderEpoch).toBeGreaterThan(epochBefore);
    expect(await here.send('orders', { value: 'third' })).toMatchObject({ offset: 2 });
    // The link does not copy this record any more.
    await there.send('orders', { value: 'too late' });
    expect(await endOf(here)).toBe(3);
    expect((await linkIn(here)).state).toBe('finished');
    expect(local.nodeId).toBe(1);
  });

  it('stays promoted after a restart', async () => {
    const source = await broker();
    const there = await busOf(source.bootstrap);
    await there.admin.createTopic({ name: 'orders' });
    await there.send('orders', { value: 'first' });
    const first = await broker({});
    const before = await busOf(first.bootstrap);
    await link(before, source.bootstrap);
    await untilEqual(there, before, 'orders');
    expect((await promote(before)).state).toBe('finished');
    await before.send('orders', { value: 'own' });
    await before.close();
    await first.stop();
    const second = await broker({ dataDirectory: first.dataDirectory });
    const here = await busOf(second.bootstrap);
    expect((await linkIn(here)).state).toBe('finished');
    expect(await here.send('orders', { value: 'own' })).toMatchObject({ offset: 2 });
  });

  it('recognises a batch that the source has received already', async () => {
    const { source, local, here } = await linked();
    const [there, continued] = [
      await wireClient(source.bootstrap),
      await wireClient(local.bootstrap),
    ];
    const { producerId, producerEpoch } = await there.request(initProducerId, 4, {
      transactionalId: null,
      transactionTimeoutMs: 1_000,
    });
    const batch = (values: readonly string[], baseSequence: number) =>
      batchOf(values, { producerId, producerEpoch, baseSequence });
    const retried = batch(['a', 'b'], 0);
    expect(await send(there, retried)).toEqual({ errorCode: ErrorCode.NONE, baseOffset: 1 });
    expect((await promote(here)).state).toBe('finished');
    expect(await send(continued, retried)).toEqual({ errorCode: ErrorCode.NONE, baseOffset: 1 });
    expect(await endOf(here)).toBe(3);
    expect((await send(continued, batch(['d'], 3))).errorCode).toBe(
      ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
    );
    expect(await send(continued, batch(['c'], 2))).toEqual({
      errorCode: ErrorCode.NONE,
      baseOffset: 3,
    });
  });

  it('has every record once if a busy producer moves to it', async () => {
    const { source, local, here } = await linked();
    const proxy = await MovingProxy.to(source.addresses.kafka!.port);
    const moving = await busOf('127.0.0.1:1', proxy.host);
    const sent: Promise<unknown>[] = [];
    let isStopped = false;
    const producing = (async () => {
      for (let n = 0; !isStopped; n++) {
        sent.push(moving.send(orders, { value: String(n) }));
        if (n % 20 === 0) await new Promise((resolve) => void setTimeout(resolve, 1));
        if (sent.length % 500 === 0) await sent.at(-1);
      }
    })();
    await until(async () => (await endOf(here)) > 1_000);
    // While the producer writes to the source, the promotion waits, and the status of the link gives the reason.
    await promoteLink(here.cluster, 'orders');
    await until(async () => /behind|producers/.test((await linkIn(here)).reason ?? ''));
    expect((await linkIn(here)).state).toBe('finishing');
    // Some requests have reached the source, but their responses are lost.
    proxy.moveTo(undefined);
    const before = sent.length;
    expect(await promote(here)).toMatchObject({ state: 'finished', reason: undefined });
    proxy.moveTo(local.addresses.kafka!.port);
    await Promise.all(sent.slice(0, before));
    await until(() => sent.length > before + 1_000);
    isStopped = true;
    await producing;
    await Promise.all(sent);
    const read: string[] = [];
    for await (const { value } of here.consume(orders, { from: 'earliest' }))
      if (read.push(value as string) === sent.length + 1) break;
    expect(read).toEqual(['first', ...sent.keys()].map(String));
    expect(await endOf(here)).toBe(sent.length + 1);
  });

  it('needs --force without its source, says what may be missing, and ends open transactions', async () => {
    const { source, there, here } = await linked();
    const open = await new Transactions(there.cluster, { id: 'payments' }).begin();
    await open.send(orders, { value: 'never committed' });
    await until(async () => (await endOf(here)) === 2);
    await source.stop();
    await until(async () => (await linkIn(here)).state === 'away');
    const forced = await promote(here, true);
    expect(forced.state).toBe('finished');
    expect(forced.reason).toContain('are missing');
    await here.send(orders, { value: 'own' });
    const read: unknown[] = [];
    for await (const { value } of here.consume(orders, {
      from: 'earliest',
      isolation: 'read_committed',
    }))
      if (read.push(value) === 2) break;
    expect(read).toEqual(['first', 'own']);
  });
});
