/** What a host knows of all actors in a partition, whether they are in memory or not. It has only committed steps. */
import type { Random } from '@odradek/ports';
import { OffsetTable } from './offset-table.ts';

/** Stored with every transaction, as the last record in the topic of states. */
export interface Progress {
  /** Offsets begin again if the topic of events is created again. */
  readonly eventsTopicId: string | undefined;
  /** Of the next event to take. */
  readonly eventOffset: number;
  readonly revision: number;
  /** The last event that was taken. It tells a copy of the topic of events from a new topic. */
  readonly lastEvent?: { readonly offset: number; readonly timestampMs: number } | undefined;
  /** The `startsOf` of the kind, once all actors have been fitted to it. */
  readonly reviewed?: number | undefined;
}

export class ActorIndex {
  /** By id: the offset of the actor's record in the topic of states. */
  readonly offsets: OffsetTable;
  /** By id: when the actor has to be loaded without an event. */
  readonly due: Map<string, number> = new Map();
  progress: Progress = { eventsTopicId: undefined, eventOffset: 0, revision: 0 };
  /** The index has all records of the topic of states below this offset. */
  nextOffset = 0;
  /** Of the records that the latest checkpoint lacks. */
  tailBytes = 0;

  constructor(random: Random) {
    this.offsets = new OffsetTable(random.uint32());
  }

  put(id: string, offset: number, dueMs: number): void {
    this.offsets.set(id, offset);
    if (dueMs !== Infinity) this.due.set(id, dueMs);
    else if (this.due.size > 0) this.due.delete(id);
  }

  remove(id: string): void {
    this.offsets.delete(id);
    this.due.delete(id);
  }
}
