/**
 * A mirror is a read-only copy of a topic from another cluster, called the source. `SourceEnd` remembers the source's
 * high watermark for one mirrored partition, so that the broker can recognise an offset that exists in the source but
 * has not been copied yet. A consumer that fetches such an offset can wait for the record instead of getting an
 * out-of-range error.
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
