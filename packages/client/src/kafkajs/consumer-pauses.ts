/**
 * Stores which topics and partitions an application has paused. If a whole topic is paused, partitions that are added
 * to the topic later are paused too. The application can resume individual partitions of a paused topic.
 */
import type { TopicPartition } from '../consumer/topic-partition.ts';

export interface TopicSelection {
  readonly topic: string;
  readonly partitions?: number[];
}

interface Pause {
  readonly isWhole: boolean;
  /** Paused partitions if `isWhole` is false, otherwise partitions that are not paused. */
  readonly exceptions: Set<number>;
}

export class ConsumerPauses {
  readonly #pauses = new Map<string, Pause>();

  pause(selections: readonly TopicSelection[]): void {
    this.#set(selections, true);
  }

  resume(selections: readonly TopicSelection[]): void {
    this.#set(selections, false);
  }

  has({ topic, partition }: TopicPartition): boolean {
    const pause = this.#pauses.get(topic);
    return pause !== undefined && pause.isWhole !== pause.exceptions.has(partition);
  }

  #set(selections: readonly TopicSelection[], isPaused: boolean): void {
    for (const { topic, partitions } of selections) {
      if (partitions === undefined) {
        this.#pauses.set(topic, { isWhole: isPaused, exceptions: new Set() });
        continue;
      }
      const pause = this.#pauses.get(topic) ?? { isWhole: false, exceptions: new Set() };
      this.#pauses.set(topic, pause);
      for (const partition of partitions)
        if (pause.isWhole === isPaused) pause.exceptions.delete(partition);
        else pause.exceptions.add(partition);
    }
  }
}
