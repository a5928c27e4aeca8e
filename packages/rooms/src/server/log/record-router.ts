/** Puts the committed records of a partition into its index, and passes them to those who listen to their rooms. */
import type { PartitionIndex } from '../../index-store/partition-index.ts';
import { partitionOfRoom } from '../../records/partition.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import type { Changes } from '../waiting.ts';
import { changeIn } from './change-marks.ts';
import type { Place } from './log-port.ts';
import {
  STREAM_STATE_KEY,
  earlyChangesKeyOf,
  firstPositionKeyOf,
  parseProof,
  isOfPage,
  producerKeyOf,
  type LogRecord,
} from './log-record.ts';
import { OpenRounds } from './open-rounds.ts';
import { addSizes } from './sizes.ts';
import { SourcePositions } from './source-positions.ts';

export interface RoomListener {
  onRecord(record: LogRecord): void;
  onDeleted(): void;
  /** Gets all marks of the room. */
  onMark?(record: LogRecord): void;
  onRoundAbandoned?(): void;
}

export interface RouterOptions {
  readonly index: PartitionIndex;
  readonly hasRows: boolean;
  /** The number of partitions by which rooms are distributed. */
  readonly partitionCount: number;
  readonly warnings: RareWarnings;
  /** Set if the index has the sizes of records. Gets each record and each deletion of a room. */
  readonly onSized?: ((record: LogRecord, hasRows: boolean) => void) | undefined;
}

export class RecordRouter {
  /** Gets all records and marks, before the listeners. Returns whether this server had the write. */
  onApplied: (record: LogRecord) => boolean = () => false;
  /** Counts the removals and erasures, which outdate what was read before. */
  removals = 0;
  readonly rounds: OpenRounds;
  readonly positions: SourcePositions = new SourcePositions();
  readonly #place: Place;
  readonly #options: RouterOptions;
  readonly #listeners = new Map<string, Set<RoomListener>>();
  #deliveredCount = 0;

  constructor(place: Place, options: RouterOptions, changes: Changes) {
    this.#place = place;
    this.#options = options;
    this.rounds = new OpenRounds(changes, (room) => {
      const message = 'a bridge has stopped within a transaction: pages show what has arrived';
      options.warnings.warn(message, { topic: place.topic, room });
      for (const listener of this.#listeners.get(room) ?? []) listener.onRoundAbandoned?.();
    });
  }

  add(room: string, listener: RoomListener): void {
    const listeners = this.#listeners.get(room) ?? new Set();
    this.#listeners.set(room, listeners.add(listener));
  }

  remove(room: string, listener: RoomListener): void {
    const listeners = this.#listeners.get(room);
    if (listeners?.delete(listener) && listeners.size === 0) this.#listeners.delete(room);
  }

  /** How many records have had listeners since the last call. */
  takeDeliveredCount(): number {
    const count = this.#deliveredCount;
    this.#deliveredCount = 0;
    return count;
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
    this.#index(record);
    if (group?.source) {
      this.positions.note(room, group.source);
      this.rounds.note(room, group.source.writer, group.hasMore === true);
    }
    const isOwn = this.onApplied(record);
    const listeners = this.#listeners.get(room);
    if (listeners !== undefined)
      for (const listener of listeners) {
        if (mark === undefined) listener.onRecord(record);
        else listener.onMark?.(record);
        if (mark === 'deleted') listener.onDeleted();
      }
    if (mark === undefined && listeners !== undefined) this.#deliveredCount++;
    return mark === undefined && (isOwn || listeners !== undefined);
  }

  #index(record: LogRecord): void {
    const { index, hasRows, onSized } = this.#options;
    const { room, offset, timestampMs, mark, writer } = record;
    if (writer !== undefined && isOfPage(writer))
      index.addWrite(room, writer, record.sequence, offset, mark === 'refused');
    const source = record.group?.source;
    if (source !== undefined) index.addWrite(room, source.writer, source.sequence, offset, false);
    if (record.stream !== undefined) index.addWrite(room, STREAM_STATE_KEY, 0, offset, false);
    if (record.producer !== undefined)
      index.addWrite(room, producerKeyOf(record.author, record.producer.id), 0, offset, false);
    if (record.firstOffset !== undefined) {
      const first = { offset: record.firstOffset, timestampMs: record.acceptedMs };
      index.addWrite(room, firstPositionKeyOf(first), 0, offset, false);
    }
    const awaited = mark === 'early' ? parseProof(record.proof ?? '') : undefined;
    if (awaited !== undefined)
      index.addWrite(room, earlyChangesKeyOf(awaited.writer), awaited.sequence, offset, false);
    if (mark === 'deleted') index.deleteRoom(room, offset);
    else if (mark !== undefined) {
      this.#indexChange(record);
      if (mark !== 'edited' && mark !== 'called') return;
    } else if (hasRows) index.addRow(room, record.key!, offset, timestampMs, record.value === null);
    else index.addEvent(room, offset, timestampMs, record.author);
    if (onSized === undefined) return;
    addSizes(index, record, hasRows);
    onSized(record, hasRows);
  }

  #indexChange(record: LogRecord): void {
    const change = changeIn(record);
    if (change === undefined) return;
    this.#options.index.addChange(record.room, record.offset, record.timestampMs, change);
    if (change.type !== 'edited') this.removals++;
  }
}
