/** The events of one partition that wait for their steps. */
import { Consumer, listOffsets, type ReadRecord, type TopicPartition } from '@odradek/client';
import { abortable } from '@odradek/client/internals';
import type { AbortSignalLike } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import {
  ACTOR_VERSION_HEADER,
  AUTHOR_HEADER,
  MARK_HEADER,
  REMOVED_HEADER,
  SEPARATOR,
  partitionOfRoom,
  problemOfRoom,
  versionInHeader,
} from '@odradek/rooms/records';
import { ActorError } from '../errors.ts';
import { ASK_HEADER, KEY_HEADER } from '../records/events.ts';
import type { WaitingEvent } from '../records/stored-actor.ts';
import type { Progress } from './actor-index.ts';
import type { KindContext } from './context.ts';
import { readRecords } from './read-records.ts';

const READ_AHEAD = 1000;
const REREAD_MAX = 64;
const MAX_WAIT_MS = 5000;
/** Headers are copied into states and replies. If a broker refused those, the partition would stop. */
const HEADER_BYTES_MAX = 1024;
const [LATEST, EARLIEST] = [-1, -2];

export interface Arrival {
  /** Undefined if the key names no actor of this partition. */
  readonly id: string | undefined;
  readonly record: ReadRecord;
  readonly author: string | undefined;
  /** The key of the reply that is wanted. */
  readonly ask: Uint8Array | undefined;
  readonly version: number;
  readonly idempotencyKey: string | undefined;
}

export class Inbox {
  lastEvent: Progress['lastEvent'];
  readonly #context: KindContext;
  readonly #place: TopicPartition;
  readonly #consumer: Consumer;
  readonly #keyStart: string;
  #topicId: string | undefined;
  #arrivals: Arrival[] = [];
  /** By offset. Undefined for one that the topic has lost. */
  readonly #reread = new Map<number, Arrival | undefined>();
  #next = 0;
  #backlogEnd = 0;
  #backlogMs = 0;
  #isReplaced = false;

  constructor(context: KindContext, partition: number) {
    this.#context = context;
    this.#place = { topic: context.topics.events, partition };
    this.#keyStart = `${context.kind.name}/`;
    this.#consumer = new Consumer(context.cluster, {
      from: 'none',
      maxWaitMs: MAX_WAIT_MS,
      onTopicReplaced: () => (this.#isReplaced = true),
    });
  }

  /** Of the next event to take. */
  get offset(): number {
    return this.#arrivals[this.#next]?.record.offset ?? this.#consumer.position(this.#place)!;
  }

  get topicId(): string | undefined {
    return this.#topicId;
  }

  /** Whether events that were written before the takeover, or before `findEnd`, are still to come. */
  get hasBacklog(): boolean {
    return this.offset < this.#backlogEnd;
  }

  /** All events that were written before this time have been taken. */
  get completeMs(): number {
    return this.hasBacklog ? 0 : this.#backlogMs;
  }

  /** An empty inbox proves nothing: the host may have been frozen, or a fetch may be on its way. */
  async findEnd(nowMs: number, signal: AbortSignalLike): Promise<void> {
    const { topic, partition } = this.#place;
    const ends = listOffsets(this.#context.cluster, topic, [partition], LATEST);
    this.#backlogEnd = (await abortable(ends, signal)).get(partition)!;
    this.#backlogMs = nowMs;
  }

  async open(progress: Progress, signal: AbortSignalLike): Promise<void> {
    const { cluster, report } = this.#context;
    const { topic, partition } = this.#place;
    const offsetAt = async (time: number): Promise<number> =>
      (await abortable(listOffsets(cluster, topic, [partition], time), signal)).get(partition)!;
    this.#topicId = (await abortable(cluster.topic(topic), signal)).topicId;
    const [start, end] = await Promise.all([offsetAt(EARLIEST), offsetAt(LATEST)]);
    const isSame =
      progress.eventsTopicId === this.#topicId || (await this.#isCopy(progress, start, end));
    const offset = isSame ? progress.eventOffset : 0;
    if (isSame) this.lastEvent = progress.lastEvent;
    if (offset > end)
      throw new ActorError(
        `${topic}-${partition} ends at offset ${end}, but the actors have taken the events up to ${offset}: restore all of their topics from one backup, or delete this topic`,
      );
    if (offset < start)
      report(
        new ActorError(
          `retention has deleted the offsets ${offset} to ${start - 1} of ${topic}-${partition} before a host has read them`,
        ),
      );
    this.#backlogEnd = end;
    await this.#consumer.assign([this.#place], { signal });
    this.#consumer.seek(this.#place, Math.max(start, offset));
  }

  peek(): Arrival | undefined {
    if (this.#next === this.#arrivals.length) this.#fill();
    return this.#arrivals[this.#next];
  }

  shift(): void {
    const { offset, timestampMs } = this.#arrivals[this.#next++]!.record;
    this.lastEvent = { offset, timestampMs };
  }

  upcoming(count: number): string[] {
    return this.#arrivals.slice(this.#next, this.#next + count).flatMap(({ id }) => id ?? []);
  }

  /** Resolves with the first of an actor's waiting events, or with undefined if the topic no longer has it. */
  async reread(id: string, events: readonly WaitingEvent[]): Promise<Arrival | undefined> {
    const [first] = events[0]!;
    if (this.#reread.has(first)) return this.#reread.get(first);
    const { cluster } = this.#context;
    const { topic, partition } = this.#place;
    const times = new Map(events.slice(0, REREAD_MAX).map(([offset, timeMs]) => [offset, timeMs]));
    const start = (await listOffsets(cluster, topic, [partition], EARLIEST)).get(partition)!;
    this.#reread.clear();
    for (const offset of times.keys()) this.#reread.set(offset, undefined);
    const offsets = [...times.keys()].filter((it) => it >= start && it < this.offset);
    await readRecords(cluster, this.#place, offsets, (record) => {
      const arrival = this.#arrivalOf(record);
      if (arrival?.id === id && record.timestampMs === times.get(record.offset))
        this.#reread.set(record.offset, arrival);
    });
    return this.#reread.get(first);
  }

  /** Resolves when `peek` may have something new, or at the signal. */
  wait(signal: AbortSignalLike): Promise<void> {
    return this.#consumer.wait(signal);
  }

  close(): Promise<void> {
    return this.#consumer.close({ abandon: true });
  }

  /** For a topic with another id. Throws for a copy with other offsets, because its events would be taken again. */
  async #isCopy({ lastEvent }: Progress, start: number, end: number): Promise<boolean> {
    if (lastEvent === undefined || start === end) return false;
    const { cluster } = this.#context;
    const { topic, partition } = this.#place;
    const { offset, timestampMs } = lastEvent;
    const times = new Map<number, number>();
    const wanted = offset >= start && offset < end ? [start, offset] : [start];
    await readRecords(cluster, this.#place, wanted, (it) => times.set(it.offset, it.timestampMs));
    if (times.get(offset) === timestampMs) return true;
    if ((times.get(start) ?? Infinity) > timestampMs) return false;
    throw new ActorError(
      `${topic}-${partition} seems to be a copy with other offsets, so the actors would take its events again: copy it with a link, or delete it`,
    );
  }

  #fill(): void {
    if (this.#isReplaced) throw new ActorError(`${this.#place.topic} was created again`);
    this.#arrivals = [];
    this.#next = 0;
    for (let record; this.#arrivals.length < READ_AHEAD && (record = this.#consumer.take());) {
      this.#consumer.finished(record);
      const arrival = this.#arrivalOf(record);
      if (arrival !== undefined) this.#arrivals.push(arrival);
    }
  }

  /** Undefined for the notes of room servers and hosts. */
  #arrivalOf(record: ReadRecord): Arrival | undefined {
    let author: string | undefined;
    let ask: Uint8Array | undefined;
    let idempotencyKey: string | undefined;
    let version = 1;
    for (const { key, value } of record.headers)
      if (key === MARK_HEADER || key === REMOVED_HEADER) return undefined;
      else if (key === AUTHOR_HEADER)
        author = value === null ? '' : utf8Decode(value.subarray(0, HEADER_BYTES_MAX));
      else if (key === ASK_HEADER) ask = value?.subarray(0, HEADER_BYTES_MAX);
      else if (key === KEY_HEADER && value !== null) idempotencyKey = utf8Decode(value);
      else if (key === ACTOR_VERSION_HEADER) version = versionInHeader(value);
    const id = record.key === null ? undefined : this.#idOf(record.key);
    return { id, record, author, ask, version, idempotencyKey };
  }

  #idOf(key: Uint8Array): string | undefined {
    const [room] = utf8Decode(key).split(SEPARATOR, 1) as [string];
    const isOurs =
      room.length > this.#keyStart.length &&
      room.startsWith(this.#keyStart) &&
      problemOfRoom(room) === undefined &&
      partitionOfRoom(room, this.#context.partitionCount) === this.#place.partition;
    return isOurs ? room.slice(this.#keyStart.length) : undefined;
  }
}
