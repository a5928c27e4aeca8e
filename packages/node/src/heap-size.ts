/** The size of the heap, from which a broker derives its limits for partitions, nodes and watches. */
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

const MEBIBYTE = 1024 * 1024;
/** V8's space for young objects in Node 20, with which those limits were measured. */
const YOUNG_BYTES = 48 * MEBIBYTE;
const OLD_SPACE_FLAG = /--max[-_]old[-_]space[-_]size=(\d+)/g;

/**
 * V8's own limit includes the space for young objects, which holds nothing for long. Node 24 gives that up to 192 MiB,
 * however little `--max-old-space-size` allows. Of several such flags the last one counts.
 */
export function heapBytesOf(limitBytes: number, flags: string, workerOldMb?: number): number {
  const oldMb = Number([...flags.matchAll(OLD_SPACE_FLAG)].at(-1)?.[1] ?? 0) || workerOldMb;
  return oldMb ? Math.min(limitBytes, oldMb * MEBIBYTE + YOUNG_BYTES) : limitBytes;
}

export const heapBytes = (): number =>
  heapBytesOf(
    getHeapStatistics().heap_size_limit,
    [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
    resourceLimits.maxOldGenerationSizeMb,
  );
