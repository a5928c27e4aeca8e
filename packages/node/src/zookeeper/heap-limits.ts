/** Derives the limits of the ZooKeeper server that depend on the broker's heap, which holds the nodes and the watches. */
import type { ZooKeeperSettings } from '@odradek/zookeeper';

/** A node needs about a quarter of this. */
const HEAP_BYTES_PER_NODE = 3_072;
/** A path is in the heap about twice, and a character needs up to two bytes. */
const HEAP_BYTES_PER_STORED_BYTE = 8;

export interface WithinHeap {
  readonly settings: ZooKeeperSettings;
  /** Set if the heap is too small for the configured limits. */
  readonly warning: string | undefined;
}

export function withinHeap(
  configured: Omit<ZooKeeperSettings, 'watchBytesMax'>,
  heapBytes: number,
): WithinHeap {
  const share = (divisor: number): number => Math.floor(heapBytes / divisor);
  const nodesMax = Math.min(configured.nodesMax, share(HEAP_BYTES_PER_NODE));
  const bytesMax = Math.min(configured.bytesMax, share(HEAP_BYTES_PER_STORED_BYTE));
  const watchBytesMax = { server: share(5), connection: share(16) };
  const isLowered = nodesMax < configured.nodesMax || bytesMax < configured.bytesMax;
  return {
    settings: { ...configured, nodesMax, bytesMax, watchBytesMax },
    warning: isLowered
      ? `the heap has room for ${nodesMax} nodes with ${bytesMax} bytes, which is less than zookeeper.max.nodes and zookeeper.max.bytes allow. Lower these keys, or give the broker a larger heap (--max-old-space-size)`
      : undefined,
  };
}
