/**
 * Measures what a call costs: the bytes that it allocates, and the processor time of this process. Unlike the wall
 * clock, neither grows while other programs use the machine.
 */
import { GCProfiler, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

export interface Cost {
  readonly allocatedBytes: number;
  readonly processorMs: number;
}

export async function costOf<T>(call: () => T | Promise<T>): Promise<Cost & { result: T }> {
  const profiler = new GCProfiler();
  profiler.start();
  const bytesBefore = usedBytes();
  const timeBefore = process.cpuUsage();
  let result: T;
  try {
    result = await call();
  } catch (error) {
    profiler.stop();
    throw error;
  }
  const { user, system } = process.cpuUsage(timeBefore);
  let allocatedBytes = usedBytes() - bytesBefore;
  // What a collection has freed during the call is missing from the difference.
  for (const { beforeGC, afterGC } of profiler.stop().statistics) {
    const [before, after] = [beforeGC.heapStatistics, afterGC.heapStatistics];
    allocatedBytes += before.usedHeapSize - after.usedHeapSize;
    allocatedBytes += before.externalMemory - after.externalMemory;
  }
  return { result, allocatedBytes, processorMs: (user + system) / 1_000 };
}

function usedBytes(): number {
  const heap = getHeapStatistics();
  return heap.used_heap_size + heap.external_memory;
}

/** V8 frees the memory of buffers in the background. The second collection waits for that. */
export function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc(); gc();');
}
