/**
 * Measures the memory usage of a broker process. It first forces a garbage collection, because the resident size would
 * otherwise include memory that is no longer needed. The collection is triggered through Node's inspector, so the
 * broker must be started with `--inspect=0`.
 */
import WebSocket from 'ws';
import type { BrokerProcess } from './broker-process.ts';

export const INSPECTOR_FLAGS: readonly string[] = ['--inspect=0'];

export interface MemoryUsage {
  readonly heapUsed: number;
  readonly external: number;
  readonly rss: number;
}

export const memoryAfterGc = async (broker: BrokerProcess): Promise<MemoryUsage> => {
  const address = /Debugger listening on (ws:\S+)/.exec(broker.stderr)?.[1];
  if (address === undefined) throw new Error('the broker was not started with --inspect=0');
  const socket = new WebSocket(address);
  await new Promise((resolve, reject) => socket.once('open', resolve).once('error', reject));
  let lastId = 0;
  const ask = (method: string, params: object = {}): Promise<unknown> =>
    new Promise((resolve) => {
      const id = ++lastId;
      const look = (data: WebSocket.RawData): void => {
        const answer = JSON.parse(String(data)) as { id?: number; result?: unknown };
        if (answer.id !== id) return;
        socket.off('message', look);
        resolve(answer.result);
      };
      socket.on('message', look);
      socket.send(JSON.stringify({ id, method, params }));
    });
  // The second collection frees objects that were finalised in the first.
  for (let i = 0; i < 2; i++) await ask('HeapProfiler.collectGarbage');
  const expression = 'JSON.stringify(process.memoryUsage())';
  const { result } = (await ask('Runtime.evaluate', { expression })) as {
    result: { value: string };
  };
  socket.terminate();
  return JSON.parse(result.value) as MemoryUsage;
};
