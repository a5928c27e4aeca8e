/**
 * Tests that the controller fences no broker when only a connection breaks. The cluster has three brokers. Each
 * connection between two brokers breaks once, but all brokers keep running.
 */
import type { Connection } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { nodeId } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { connectionPair } from '../testing/connection-pair.ts';
import { prepareTestBroker, type TestBroker } from '../testing/test-broker.ts';
import { settle } from '../testing/turns.ts';

const IDS = [1, 2, 3];
const LISTENER = { name: 'PLAINTEXT', host: 'broker', port: 9092 };

it('the controller fences no broker when a connection between two members breaks', async () => {
  const clock = new ManualClock();
  const members = new Map<number, TestBroker>();
  const links: { readonly ends: string; cut(): void }[] = [];
  for (const id of IDS)
    members.set(
      id,
      prepareTestBroker({
        clock,
        seed: id,
        config: {
          'node.id': String(id),
          'controller.quorum.voters': IDS.map((it) => `${it}@node:${it}`).join(','),
        },
        dialPeer: ({ port }): Promise<Connection> => {
          const pair = connectionPair();
          links.push({ ends: `${id}-${port}`, cut: () => pair.cut(new Error('the cable')) });
          members.get(port)!.broker.acceptPeer(pair.ends[1]);
          return Promise.resolve(pair.ends[0]);
        },
      }),
    );
  const pass = async (isDone: () => boolean, maxMs: number): Promise<void> => {
    for (let ms = 0; ms < maxMs && !isDone(); ms += 10) {
      clock.advance(10);
      await settle(3);
    }
  };
  const all = [...members.values()].map((it) => it.broker);
  let isUp = false;
  void Promise.all(
    all.map(async (it) => {
      await it.recover([LISTENER]);
      await it.open([LISTENER]);
    }),
  ).then(() => (isUp = true));
  await pass(() => isUp, 60_000);
  expect(isUp).toBe(true);
  const { image } = all[0]!;
  const fenced = (): boolean => IDS.some((id) => image.brokers.get(nodeId(id))?.fenced !== false);
  await pass(() => false, 3_100);
  expect(fenced()).toBe(false);
  for (const link of links.splice(0)) {
    link.cut();
    await pass(fenced, 700);
    expect([link.ends, fenced()]).toEqual([link.ends, false]);
  }
  let isDown = false;
  void Promise.all([...members.values()].map((it) => it.stop())).then(() => (isDown = true));
  await pass(() => isDown, 60_000);
});
