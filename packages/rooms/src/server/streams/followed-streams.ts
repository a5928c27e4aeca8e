/** The streams whose state a server has in memory: those in use, and some that were used last. */
import type { RoomLogs } from '../log/room-logs.ts';
import type { Writer } from '../log/writes/write.ts';
import { FollowedStream } from './followed-stream.ts';
import { streamWriterOf } from './stream-state.ts';

const UNUSED_MAX = 1024;

export class FollowedStreams {
  readonly #logs: RoomLogs;
  readonly #writer: Writer;
  readonly #all = new Map<string, FollowedStream>();
  /** Oldest first. */
  readonly #unused = new Set<FollowedStream>();
  #sequence = 0;

  constructor(logs: RoomLogs, serverId: string) {
    const id = streamWriterOf(serverId);
    this.#logs = logs;
    this.#writer = { id, key: id, mayBeRepeated: false };
  }

  /** The caller awaits `loaded`, and calls `release` in the end. */
  take(topic: string, room: string): FollowedStream {
    const name = `${topic}|${room}`;
    let stream = this.#all.get(name);
    if (stream === undefined || stream.failure !== undefined) {
      const log = this.#logs.of(topic, room);
      stream = new FollowedStream(log, room, this.#writer, () => this.#sequence++);
      this.#all.set(name, stream);
    }
    stream.users++;
    this.#unused.delete(stream);
    return stream;
  }

  release(stream: FollowedStream): void {
    if (--stream.users > 0) return;
    this.#unused.add(stream);
    if (this.#unused.size <= UNUSED_MAX) return;
    const oldest = this.#unused.values().next().value!;
    const name = `${oldest.topic}|${oldest.room}`;
    this.#unused.delete(oldest);
    if (this.#all.get(name) === oldest) this.#all.delete(name);
    oldest.end();
  }

  async use<T>(
    topic: string,
    room: string,
    work: (stream: FollowedStream) => Promise<T>,
  ): Promise<T> {
    const stream = this.take(topic, room);
    try {
      await stream.loaded;
      return await work(stream);
    } finally {
      this.release(stream);
    }
  }

  /** What waits for any of the streams fails. */
  forget(): void {
    for (const stream of this.#all.values()) stream.end();
    this.#all.clear();
    this.#unused.clear();
  }
}
