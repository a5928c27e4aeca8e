/** The streams whose state a server has in memory: those in use, and some that were used last. */
import type { Writer } from '../log/writes/write.ts';
import { FollowedStream } from './followed-stream.ts';
import { streamWriterOf } from './stream-state.ts';
import { atRoom, type Call } from '../peers/calls/api.ts';
import { ownTopic, type InTopic } from '../peers/calls/same-topic.ts';
import type { Services } from '../services.ts';

const UNUSED_MAX = 1024;

export class FollowedStreams {
  readonly #services: Services;
  readonly #writer: Writer;
  readonly #all = new Map<string, FollowedStream>();
  /** Oldest first. */
  readonly #unused = new Set<FollowedStream>();
  #sequence = 0;

  constructor(services: Services) {
    const id = streamWriterOf(services.serverId);
    this.#services = services;
    services.shares?.onRelease((isReleased) => this.forget(isReleased));
    this.#writer = { id, key: id, mayBeRepeated: false };
  }

  /** The caller awaits `loaded`, and calls `release` in the end. */
  take(topic: string, room: string): FollowedStream {
    const name = `${topic}|${room}`;
    let stream = this.#all.get(name);
    if (stream === undefined || stream.failure !== undefined) {
      const log = this.#services.logs.of(topic, room);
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

  /** Makes a call that uses a stream on the server that has its room. */
  atOwner<Request extends InTopic, Answer>(
    name: string,
    work: (stream: FollowedStream, request: Request) => Promise<Answer>,
  ): Call<Request, Answer> {
    return atRoom(this.#services, name, (request: Request) =>
      this.use(ownTopic(this.#services.app, request).name, request.room, (it) => work(it, request)),
    );
  }

  /** What waits for any of these streams fails. */
  forget(isMeant: (room: string) => boolean = () => true): void {
    for (const [name, stream] of this.#all) {
      if (!isMeant(stream.room)) continue;
      stream.end();
      this.#all.delete(name);
      this.#unused.delete(stream);
    }
  }
}
