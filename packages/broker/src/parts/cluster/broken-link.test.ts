/**
 * Tests that the controller does not fence a running broker just because a connection breaks. The test starts a cluster
 * of three brokers and cuts the connections between them, one at a time.
 */
import { nodeId } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { NODE_IDS, ThreeBrokers } from '../../testing/three-brokers.ts';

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
