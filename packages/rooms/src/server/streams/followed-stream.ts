/** The state of one stream in this server's memory. It is read through the store once, and then follows the log. */
import { recordOrTrace } from '../log/record-or-trace.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { RoomListener } from '../log/record-router.ts';
import { STREAM_STATE_KEY, type LogRecord } from '../log/log-record.ts';
import type { Changes } from '../waiting.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import type { Writer } from '../log/writes/write.ts';
import { StreamError } from './api.ts';
import { applied, emptyState, noteIn, type StreamState } from './stream-state.ts';
import { StreamWriter } from './stream-writer.ts';

export class FollowedStream implements RoomListener {
  /** No other stream of this server has it, nor this one after it is loaded again. */
  readonly id: number;
  readonly topic: string;
  readonly room: string;
  readonly partition: FollowedPartition;
  readonly writer: StreamWriter;
  /** Notified after each change of the state. */
  readonly watchers = new Set<Changes>();
  /** While there are any, the stream stays in memory. */
  users = 0;
  /** Of all records since the state was loaded. */
  appliedBytes = 0;
  /** The note that is on its way to renew the TTL, which all readers share. */
  renewal: Promise<unknown> | undefined;
  /** Never rejects. */
  readonly loaded: Promise<void>;
  /** Set for good when the state cannot be known any more. */
  failure: Error | undefined;
  readonly #unlisten: () => void;
  #state = emptyState(-1);
  /** What arrives while the state is loaded. */
  #held: LogRecord[] | undefined = [];

  constructor(log: RoomLog, room: string, writer: Writer, nextSequence: () => number) {
    this.id = nextSequence();
    this.topic = log.partition.client.topic;
    this.room = room;
    this.partition = log.partition;
    this.writer = new StreamWriter(this, log, writer, nextSequence);
    this.#unlisten = log.partition.listen(room, this);
    this.loaded = this.#load().catch((error: Error) => this.end(error));
  }

  /** As far as this server has read the log. Throws `failure`. */
  get state(): StreamState {
    if (this.failure !== undefined) throw this.failure;
    const { note, notedAt, usedAt, deletedAt, tail } = this.#state;
    const { logStart } = this.partition;
    // What retention has removed must not count here either, because other servers cannot read it.
    if (usedAt >= 0 && usedAt < logStart) this.#state = emptyState(deletedAt);
    else if (note !== undefined && notedAt < logStart)
      this.#state = { ...this.#state, note: undefined, notedAt: -1, tail: { ...tail, depth: 0 } };
    return this.#state;
  }

  onRecord(record: LogRecord): void {
    if (this.#held !== undefined) return void this.#held.push(record);
    try {
      this.#state = applied(this.#state, record);
    } catch (error) {
      return this.end(error as Error);
    }
    this.appliedBytes += record.sizeBytes;
    this.writer.onApplied(record);
    for (const changes of this.watchers) changes.notify();
  }

  onMark(record: LogRecord): void {
    this.onRecord(record);
  }

  end(
    failure: Error = new StreamError('Unavailable', 'the server cannot follow the stream now'),
  ): void {
    this.failure ??= failure;
    this.#unlisten();
    this.writer.giveUp(this.failure);
    for (const changes of this.watchers) changes.notify();
  }

  /** The last record since the room's deletion that the store has under this key. */
  async lastRecord(key: string): Promise<LogRecord | undefined> {
    const { partition, room } = this;
    const [found, deletedAt] = await partition.ask(
      ({ writes, rooms }) => [writes.find(room, key, 0), rooms.get(room).deletedAt] as const,
    );
    if (typeof found !== 'object' || found.offset <= deletedAt) return undefined;
    return recordOrTrace(partition, room, found.offset);
  }

  async #load(): Promise<void> {
    const { partition, room } = this;
    const end = partition.nextOffset;
    const [deletedAt, noted] = await Promise.all([
      partition.ask((store) => store.rooms.get(room).deletedAt),
      this.lastRecord(STREAM_STATE_KEY),
    ]);
    const range = { after: -1, before: Math.min(end, (noted && noteIn(noted).closedAt) ?? end) };
    const offsets = await partition.ask((store) => store.events.offsets(room, range, 1, 'newest'));
    const [event] = offsets[0] === noted?.offset ? [] : await partition.readAll(offsets);
    const last = [noted, event].filter((record) => record !== undefined);
    const records = [...last.sort((a, b) => a.offset - b.offset), ...this.#held!];
    this.#state = records.reduce(applied, emptyState(deletedAt));
    this.#held = undefined;
  }
}
