/**
 * How far a user has read a topic in a room: an offset, in a row of the state topic. If a restore has lost the event at
 * that offset, a second row has its time. What was first accepted by then is read, at whichever offset it returns.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { Position } from '../../records/room-record.ts';
import { UNREAD_MAX } from '../../wire/messages.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Write } from '../log/writes/write.ts';
import type { Services } from '../services.ts';

/** Has the topic's id, because the offsets begin anew if the topic is created again. */
const TOPIC_HEADER = 'topic';
const OFFSETS_PER_READ = 500;
/** Lost events return with their authors' browsers. To count by time takes reads of the log, so it has to end. */
const RETURN_MS = 7 * 24 * 3600 * 1000;

export const markerKeyOf = (topic: string, user: string, field: keyof Position): string =>
  `${topic}${field === 'offset' ? '' : '@'}|${user}`;

export class ReadMarker {
  readonly #services: Services;
  readonly #partition: FollowedPartition;
  readonly #room: string;
  readonly #user: string;

  constructor(services: Services, partition: FollowedPartition, room: string, user: string) {
    this.#services = services;
    this.#partition = partition;
    this.#room = room;
    this.#user = user;
  }

  hasKey(key: string | null): boolean {
    return key === this.#keyOf('offset') || key === this.#keyOf('timestampMs');
  }

  /** Each is -1 if there is none. The time counts until the user reads on after `RETURN_MS`. */
  async read(): Promise<Position> {
    const { partition } = this.#services.logs.state;
    const byOffset = await partition.row(this.#room, this.#keyOf('offset'));
    const byTime = await partition.row(this.#room, this.#keyOf('timestampMs'));
    const counts = byTime && (byOffset?.timestampMs ?? 0) < byTime.timestampMs + RETURN_MS;
    return { offset: this.#numberIn(byOffset), timestampMs: counts ? this.#numberIn(byTime) : -1 };
  }

  async advance(field: keyof Position, to: number): Promise<void> {
    const { serverWriter, logs } = this.#services;
    const headers = [{ key: TOPIC_HEADER, value: utf8Encode(this.#partition.topicId) }];
    const decide: Write['decide'] = (row) =>
      this.#numberIn(row) >= to ? { offset: -1 } : { value: utf8Encode(String(to)), headers };
    const place = { room: this.#room, key: this.#keyOf(field) };
    await serverWriter.submit(logs.state, 0, {
      ...place,
      author: null,
      needsPrevious: true,
      decide,
    });
  }

  /** Whether the offset of a device's marker still means what it did. */
  async isInLog({ offset, timestampMs }: Position): Promise<boolean> {
    if (!(await this.#partition.reach(offset))) return false;
    // The record at the offset may be erased. Then the room's event in front of it tells.
    const earlier = await this.#partition.ask((store) =>
      store.events.offsets(this.#room, { after: -1, before: offset }, 1, 'newest'),
    );
    const record = (await this.#partition.readAll([...earlier, offset])).at(-1);
    return record === undefined || record.timestampMs <= timestampMs;
  }

  /** The events of others between the marker's offset and `before` that are read because of its time. */
  async countReadByTime({ offset: after, timestampMs }: Position, before: number): Promise<number> {
    if (timestampMs < 0) return 0;
    const [partition, room] = [this.#partition, this.#room];
    const offsets = await partition.ask((store) =>
      store.events.offsets(room, { after, before }, UNREAD_MAX, 'oldest'),
    );
    let readCount = 0;
    for (let at = 0; at < offsets.length;) {
      const { records, count } = await partition.read(
        room,
        offsets.slice(at, at + OFFSETS_PER_READ),
      );
      for (const { author, acceptedMs } of records)
        if (author !== this.#user && acceptedMs <= timestampMs) readCount++;
      at += count;
    }
    return readCount;
  }

  /** A row of an earlier release names no topic, and counts for the present one. */
  #numberIn(row: LogRecord | undefined): number {
    if (row?.value == null) return -1;
    const id = row.headers.find(({ key }) => key === TOPIC_HEADER)?.value;
    return id && utf8Decode(id) !== this.#partition.topicId ? -1 : Number(utf8Decode(row.value));
  }

  #keyOf(field: keyof Position): string {
    return markerKeyOf(this.#partition.client.topic, this.#user, field);
  }
}
