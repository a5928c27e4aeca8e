/** Puts the committed records of a partition into its store, and passes them to those who listen to their rooms. */
import type { PartitionStore } from '../../store/partition-store.ts';
import { partitionOfRoom } from '../../records/partition.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import type { Changes } from '../waiting.ts';
import { applyRecord } from './apply-record.ts';
import type { Place } from './log-port.ts';
import type { LogRecord } from './log-record.ts';
import { OpenRounds } from './open-rounds.ts';

/** Of a room's name and a row's key. A unit can take 7 bytes in the store, and the edge stores 2 MB in one piece. */
const KEY_LENGTH_MAX = 256 * 1024;

export interface RoomListener {
  onRecord(record: LogRecord): void;
  onDeleted?(): void;
  /** Gets all marks of the room. */
  onMark?(record: LogRecord): void;
  onRoundAbandoned?(): void;
}

export interface RouterOptions {
  readonly store: PartitionStore;
  readonly hasRows: boolean;
  /** The number of partitions by which rooms are distributed. */
  readonly partitionCount: number;
  readonly warnings: RareWarnings;
  /** Set if the app has quotas. Gets all records and marks. */
  readonly onSized?: ((record: LogRecord, hasRows: boolean) => void) | undefined;
}

export class RecordRouter {
  /** Gets all records and marks, before the listeners. Returns whether this server had the write. */
  onApplied: (record: LogRecord) => boolean = () => false;

  readonly rounds: OpenRounds;
  /** Counts the records that have had listeners. Whoever reads it resets it. */
  deliveredCount = 0;

  readonly #place: Place;
  readonly #options: RouterOptions;
  readonly #listeners = new Map<string, Set<RoomListener>>();

  constructor(place: Place, options: RouterOptions, changes: Changes) {
    this.#place = place;
    this.#options = options;
    this.rounds = new OpenRounds(changes, (room) => {
      const message =
        'the rest of a transaction has not come, because its bridge has stopped or its topic is paused: pages show what has arrived';
      options.warnings.warn(message, { topic: place.topic, room });
      for (const listener of this.#listeners.get(room) ?? []) listener.onRoundAbandoned?.();
    });
  }

  /** The rooms that have listeners. */
  get roomCount(): number {
    return this.#listeners.size;
  }

  add(room: string, listener: RoomListener): void {
    const listeners = this.#listeners.get(room) ?? new Set();
    this.#listeners.set(room, listeners.add(listener));
  }

  remove(room: string, listener: RoomListener): void {
    const listeners = this.#listeners.get(room);
    if (listeners?.delete(listener) && listeners.size === 0) this.#listeners.delete(room);
  }

  /** Returns whether it is a record of a room that somebody here has written or listens to. */
  route(record: LogRecord): boolean {
    const { room, offset, mark, group } = record;
    if (mark === 'sequence' || mark === 'progress' || mark === 'gap') return false;
    const { topic, partition } = this.#place;
    if (room === '' || partitionOfRoom(room, this.#options.partitionCount) !== partition) {
      const message =
        'a record has no room as its key, or is not in the partition of its room: no page gets it';
      this.#options.warnings.warn(message, { topic, partition, offset });
      return false;
    }
    const { store, hasRows, onSized } = this.#options;
    if (room.length + (hasRows ? record.key!.length : 0) > KEY_LENGTH_MAX) {
      const message = 'a record has too long a key: no page gets it';
      this.#options.warnings.warn(message, { topic, partition, offset });
      return false;
    }
    applyRecord(store, record, hasRows);
    onSized?.(record, hasRows);

    if (group?.source) this.rounds.note(room, group.source.writer, group.hasMore === true);
    const isOwn = this.onApplied(record);
    const listeners = this.#listeners.get(room);
    if (listeners === undefined) return isOwn && mark === undefined;
    if (mark === undefined) {
      for (const listener of listeners) listener.onRecord(record);
      this.deliveredCount++;
      return true;
    }
    for (const listener of listeners) {
      listener.onMark?.(record);
      if (mark === 'deleted') listener.onDeleted?.();
    }
    return false;
  }
}
