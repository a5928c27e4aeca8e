/**
 * Tests `openBus`, which connects a tab to the broker that all tabs of a browser share. To simulate several tabs, a
 * test calls `openBus` several times in one web page. Each call creates its own worker and client.
 */
import { Producer } from '@odradek/client';
import { afterEach, describe, expect, it } from 'vitest';
import { defaultDurability } from '../testing-storages.ts';
import { workersOf } from '../worker/testing.ts';
import { openBus, openChannel } from './index.ts';
import type { ChannelOptions, DurableChannel, TabBus } from './index.ts';

const worker = await workersOf('tab.worker.ts');
const newName = (): string => `bus-${crypto.randomUUID()}`;

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 5));
}

describe('a bus in each tab', () => {
  let tabs: TabBus[] = [];
  const workers = new Map<TabBus, Worker>();
  afterEach(async () => {
    await Promise.all(tabs.splice(0).map((tab) => tab.close()));
  });
  const openTab = async (name: string): Promise<TabBus> => {
    let own: Worker;
    const tab = await openBus({ name, worker: () => (own = worker()) });
    tabs.push(tab);
    workers.set(tab, own!);
    return tab;
  };
  const leader = async (): Promise<TabBus> => {
    const found = () => tabs.filter((tab) => tab.getSnapshot().isLeader);
    await until(() => found().length === 1);
    return found()[0]!;
  };
  const listening = (tab: TabBus, topic: string): unknown[] => {
    const received: unknown[] = [];
    void (async () => {
      for await (const { value } of tab.consume(topic, { from: 'earliest' })) received.push(value);
    })();
    return received;
  };

  it('receives all events in one order, and continues after the leading worker ends and the leading tab closes', async () => {
    const name = newName();
    const [a, b, c] = [await openTab(name), await openTab(name), await openTab(name)];
    let received = tabs.map((tab) => listening(tab, 'events'));
    const sendFromAll = (round: number) =>
      Promise.all(
        [a, b, c].flatMap((tab, who) =>
          tabs.includes(tab)
            ? Array.from({ length: 20 }, (_, n) => tab.send('events', { value: [round, who, n] }))
            : [],
        ),
      );
    await sendFromAll(1);
    await until(() => received.every(({ length }) => length === 60));

    const terminated = await leader();
    workers.get(terminated)!.terminate();
    await sendFromAll(2);
    await until(() => received.every(({ length }) => length === 120));

    const leaving = await leader();
    expect(leaving).not.toBe(terminated);
    received = received.filter((_, at) => tabs[at] !== leaving);
    tabs = tabs.filter((tab) => tab !== leaving);
    await leaving.close();
    await sendFromAll(3);
    await until(() => received.every(({ length }) => length === 160));
    expect(received[0]).toEqual(received[1]);
    expect(new Set(received[0]!.map(String)).size).toBe(160);
  });

  it('stores compressed records', async () => {
    const tab = await openTab(newName());
    for (const compression of ['gzip', 'snappy', 'lz4'] as const) {
      await using producer = new Producer(tab.cluster, { compression, mayCreateTopics: true });
      const value = new Uint8Array(100);
      expect(await producer.send(compression, { value })).toMatchObject({ offset: 0 });
    }
  });

  it('reports the leader, the durability and the storage', async () => {
    const name = newName();
    const [a] = [await openTab(name), await openTab(name)];
    await leader();
    for (const tab of tabs) {
      await until(() => {
        const { durability, storage } = tab.getSnapshot();
        return durability !== undefined && storage.usageBytes !== undefined;
      });
      expect(tab.getSnapshot()).toMatchObject({
        connection: 'connected',
        durability: defaultDurability,
        problems: [],
        storage: { usageBytes: expect.any(Number), quotaBytes: expect.any(Number) },
        outbox: undefined,
      });
    }
    expect(a.getSnapshot()).toBe(a.getSnapshot());
    await expect(a.publish('orders', { value: 1 })).rejects.toThrow('upstream');
  });

  it('cannot be opened if its worker cannot run, and reports the reason', async () => {
    const missing = () => new Worker('/nowhere/worker.js', { type: 'module' });
    await expect(openBus({ name: newName(), worker: missing })).rejects.toThrow('cannot run');
    const config = { 'no.such.key': '1' };
    await expect(openBus({ name: newName(), worker, config })).rejects.toThrow('no.such.key');
  });

  describe('a channel', () => {
    const messagesOf = (channel: DurableChannel): unknown[] => {
      const received: unknown[] = [];
      channel.onmessage = ({ data }) => received.push(data);
      return received;
    };
    const channelOf = (tab: TabBus, options?: ChannelOptions): DurableChannel =>
      openChannel(tab, 'app:news', options);

    it('reaches all other channels in the same order, and later channels on request', async () => {
      const name = newName();
      const [a, b] = [await openTab(name), await openTab(name)];
      const [first, second] = [channelOf(a), channelOf(b)];
      const [byFirst, bySecond] = [messagesOf(first), messagesOf(second)];
      // Replies are received even if they are sent immediately. The question can arrive before its sender has the answer.
      first.addEventListener('message', () => void first.postMessage({ yes: [1, null] }));
      await second.postMessage('ready?');
      await until(() => bySecond.length === 1);
      void second.postMessage('two');
      void second.postMessage('three');
      await until(() => byFirst.length === 3);
      expect(byFirst).toEqual(['ready?', 'two', 'three']);
      expect(bySecond[0]).toEqual({ yes: [1, null] });

      const late = messagesOf(channelOf(a, { from: 'earliest' }));
      await until(() => late.length >= 4);
      expect(late.slice(0, 2)).toEqual(['ready?', { yes: [1, null] }]);

      first.close();
      expect(() => first.postMessage('too late')).toThrow('closed');
      await b.close();
      expect(() => second.postMessage('too late')).toThrow('closed');
    });

    it('rejects values that JSON would change', async () => {
      const channel = channelOf(await openTab(newName()));
      const loop: Record<string, unknown> = {};
      loop['self'] = loop;
      const refused = [
        new Map(),
        { at: new Date() },
        [undefined],
        1n,
        Number.NaN,
        new Uint8Array(1),
        loop,
      ];
      for (const message of refused)
        expect(() => channel.postMessage(message)).toThrow(
          'only accepts values that JSON can represent',
        );
      expect(() => channel.postMessage({ at: new Date() })).toThrow('the message.at is a Date');
    });
  });
});
