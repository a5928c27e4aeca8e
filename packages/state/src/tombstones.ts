/** Finds out for how long a compacted topic keeps its deletions. A reader that pauses for longer may miss one. */
import type { OffsetAndEpoch, PolledBatch } from '@odradek/client';
import type { StateBus } from './state-bus.ts';

const POLICY = 'cleanup.policy';
const TOMBSTONES = 'delete.retention.ms';

/** Undefined for a topic that is not compacted. */
export async function tombstonesMsOf(bus: StateBus, topic: string): Promise<number | undefined> {
  const entries = await bus.admin.describeConfig({ topic }, [POLICY, TOMBSTONES]);
  const valueOf = (key: string): string | null | undefined =>
    entries.find(({ name }) => name === key)?.value;
  return valueOf(POLICY)?.includes('compact') === true ? Number(valueOf(TOMBSTONES)) : undefined;
}

/** A shorter absence is not compared with the topic's settings. */
const ABSENCE_MS_MIN = 1_000;
/** Kafka's default, for a user who may not read the settings of the topic. */
const TOMBSTONES_MS_ASSUMED = 86_400_000;

/** Notices that a running reader was asleep or cut off for longer than its topic keeps tombstones. */
export class Absence {
  readonly #bus: StateBus;
  readonly #topic: string;
  /** By partition: when the reader last had all its records. Empty until the reader has caught up. */
  readonly #currentAtMs = new Map<number, number>();
  #tombstonesMs: Promise<number | undefined> | undefined;

  constructor(bus: StateBus, topic: string) {
    this.#bus = bus;
    this.#topic = topic;
  }

  caughtUp(partitions: readonly number[]): void {
    if (this.#currentAtMs.size === partitions.length) return;
    for (const partition of partitions)
      if (!this.#currentAtMs.has(partition)) this.#currentAtMs.set(partition, this.#nowMs());
  }

  /** The reader begins again. */
  forget(): void {
    this.#currentAtMs.clear();
    this.#tombstonesMs = undefined;
  }

  /** Whether a tombstone may be missing from this batch: it has a gap, and follows a long time without records. */
  async hidesDeletion(
    batch: PolledBatch | undefined,
    read: readonly (OffsetAndEpoch | undefined)[],
  ): Promise<boolean> {
    const last = batch?.records.at(-1);
    const sinceMs = last && this.#currentAtMs.get(last.partition);
    if (batch === undefined || last === undefined || sinceMs === undefined) return false;
    const awayMs = Math.abs(this.#nowMs() - sinceMs);
    if (last.offset + 1 >= batch.highWatermark)
      this.#currentAtMs.set(last.partition, this.#nowMs());
    const from = read[last.partition]?.offset ?? last.offset;
    if (awayMs < ABSENCE_MS_MIN || last.offset - from < batch.records.length) return false;
    this.#tombstonesMs ??= tombstonesMsOf(this.#bus, this.#topic).catch(
      () => TOMBSTONES_MS_ASSUMED,
    );
    return awayMs >= ((await this.#tombstonesMs) ?? Infinity);
  }

  #nowMs(): number {
    return this.#bus.cluster.host.clock.wallTimeMs();
  }
}
