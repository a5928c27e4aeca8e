/**
 * Tests that a broken connection alone does not make the controller fence a broker. In a cluster of three brokers, the
 * test cuts each connection between them once, while all three keep running.
 */
import { nodeId } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { NODE_IDS, ThreeBrokers } from '../testing/three-brokers.ts';

it('the controller fences no broker when a connection between two members breaks', async () => {
  const cluster = new ThreeBrokers();
  await cluster.start();
  const { image } = cluster.member(1).broker;
  const fenced = (): boolean =>
    NODE_IDS.some((id) => image.brokers.get(nodeId(id))?.fenced !== false);
  await cluster.advanceUntil(() => false, 3_100);
  expect(fenced()).toBe(false);
  for (const link of cluster.links.splice(0)) {
    link.cut();
    expect([link.ends, await cluster.advanceUntil(fenced, 700)]).toEqual([link.ends, false]);
  }
  await cluster.stop();
});
