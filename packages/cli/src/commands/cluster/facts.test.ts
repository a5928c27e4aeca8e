import { ConnectionLost, UnsupportedApi, type Cluster, type ClusterInfo } from '@odradek/client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ANSWER_MS_MAX, readStalls } from './facts.ts';

it('names the brokers that hang or fail, and still has the stalls of the others', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const stall = { topic: 'orders', partition: 0, reason: 'a bad batch' };
  const answers = [
    async () => ({ stalledReplicas: [stall] }),
    () => new Promise(() => {}),
    () => Promise.reject(new ConnectionLost('refused')),
    () => Promise.reject(new UnsupportedApi('too old')),
  ];
  const client = { ask: (nodeId: number) => answers[nodeId]!() } as unknown as Cluster;
  const info = { brokers: answers.map((_, nodeId) => ({ nodeId })) } as unknown as ClusterInfo;
  const reading = readStalls(client, info);
  await vi.advanceTimersByTimeAsync(ANSWER_MS_MAX);
  expect(await reading).toEqual({ stalled: [{ nodeId: 0, ...stall }], silent: [1, 2] });
});
