import { laneKeyOf } from '../storage/format.ts';
import type { Layer } from '../store/overlay.ts';
import type { RecordStore } from '../store/record-store.ts';
import type { OutboxMirror } from './outbox-mirror.ts';

/**
 * After a deletion of the room or a restore, the outbox *strips* accepted writes of their content. That ends their predictions, even
 * in a store that has yet to get their records. Returns the ones that the store still predicts, each with its offset.
 */
export function strippedWrites(
  { layers }: Pick<RecordStore<unknown>, 'layers'>,
  mirror: OutboxMirror,
): (readonly [layer: Layer, offset: number])[] {
  const stripped: (readonly [Layer, number])[] = [];
  for (let layer, after = -Infinity; (layer = layers.scan({ after }, 1)[0]);) {
    const { write } = layer;
    after = write.sequence;
    const inLane = mirror.lanes.all.get(laneKeyOf(write))?.get(after);
    // The server takes writes in their order.
    if (inLane && !inLane.outcome) break;
    const receipt = mirror.get(after);
    // A write that is not stored yet may lose its number to that of another tab.
    const { outcome } = receipt?.timestampMs === write.timestampMs ? receipt : write;
    if (!inLane && outcome?.state === 'sent') stripped.push([layer, outcome.offset]);
  }
  return stripped;
}
