/**
 * A mirror is a read-only copy of a topic. The original topic is in another cluster, the source. This class stores the
 * source's high watermark for one partition of a mirror. With the source's high watermark, the broker recognises
 * offsets that exist in the source but not yet in the mirror. The broker does not treat such an offset as out of range,
 * so a consumer can wait until the record is copied.
 */
import type { Offset } from '@odradek/protocol';

export class SourceEnd {
  #highWatermark: number | undefined;

  update(highWatermark: number): void {
    if (highWatermark >= 0) this.#highWatermark = highWatermark;
  }

  /**
   * The log was truncated because the source's log has changed: the high watermark that it reported before does not
   * count.
   */
  forget(): void {
    this.#highWatermark = undefined;
  }

  /** The offset at which a consumer starts with `auto.offset.reset=latest`. */
  latest(ownHighWatermark: Offset): Offset {
    return Math.max(ownHighWatermark, this.#highWatermark ?? 0) as Offset;
  }

  /**
   * Whether the source may already have the offset, but the mirror does not.
   *
   * For example, a consumer starts at the latest record of the source while the mirror still copies older records. The
   * consumer's offset is not in the mirror yet. But it is not out of range either, because the mirror will copy the
   * record later.
   */
  isYetToCome(fetchOffset: Offset, logEndOffset: Offset): boolean {
    return fetchOffset > logEndOffset && fetchOffset <= (this.#highWatermark ?? Infinity);
  }
}
