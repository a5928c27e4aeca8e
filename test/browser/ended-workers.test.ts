/** WebKit can lock a database for good if a worker ends during its transactions (storage/src/indexeddb/turns.ts). */
import { expect, it } from 'vitest';
import type { BusyTask } from './busy-storage.worker.ts';

const ROUNDS = 20;

it.each(['volume', 'rooms', 'snapshots'] as const)(
  'the database of the %s still works after workers have ended while they used it',
  async (kind) => {
    const task: BusyTask = { kind, name: `ended-${kind}-${Date.now()}` };
    for (let round = 0; round < ROUNDS; round++) {
      const worker = new Worker(new URL('./busy-storage.worker.ts', import.meta.url), {
        type: 'module',
      });
      const answer = await new Promise((resolve) => {
        worker.addEventListener('message', ({ data }) => resolve(data));
        worker.addEventListener('error', () => resolve('the worker has not started'));
        worker.postMessage(task);
      });
      await new Promise((resolve) => setTimeout(resolve, round % 5));
      worker.terminate();
      expect(answer).toBe('busy');
    }
  },
);
