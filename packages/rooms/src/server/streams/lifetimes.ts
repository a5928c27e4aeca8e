/**
 * How streams end: by deletion, or by expiry. A stream has expired only when that is in the log, so all servers agree.
 *
 * A deleted stream keeps its events while forks need them. A fork first writes a *reference* into the state topic, then
 * notes in the source that it is forked, which fails once that is deleted, and only then creates itself. So whoever
 * deletes the source sees the references of all forks that can ever exist.
 */
import { utf8Decode } from '@odradek/protocol/core';
import type { Services } from '../services.ts';
import { requestErasure } from '../erasure/files.ts';
import { NOTHING, noted, type Step } from './changes.ts';
import { ExpiryQueues } from './expiry-queues.ts';
import type { FollowedStream } from './followed-stream.ts';
import type { FollowedStreams } from './followed-streams.ts';
import {
  expiryOf,
  isEmpty,
  renewalOf,
  settingsOf,
  type Defaults,
  type Fork,
  type StreamState,
} from './stream-state.ts';
import { rowsIn } from '../log/room-rows.ts';
import { atRoom, type Call } from '../peers/calls/api.ts';
import { ownTopic, type InTopic } from '../peers/calls/same-topic.ts';

/** A reference without a fork counts for so long, because the fork may be about to be created. */
const CREATION_MS_MAX = 5 * 60_000;
/** For forks that have vanished without a word: by retention, with their room, or in a crash. */
const COLLECT_INTERVAL_MS = 24 * 3_600_000;

type Reference = Pick<Fork, 'room' | 'id'>;

/** No page can name this room. Its rows have the names of the forks. */
const referencesOf = (topic: string, source: string): string => `\u0000forks/${topic}/${source}`;

export class Lifetimes {
  readonly queues: ExpiryQueues;
  readonly #services: Services;
  readonly #collectSource: Call<InTopic, void>;
  readonly #forkIdOf: Call<InTopic, string | undefined>;
  /** The topics for which this server has asked. The setting holds for all later deletions. */
  readonly #erasing = new Set<string>();

  constructor(services: Services, streams: FollowedStreams) {
    this.#services = services;
    this.#collectSource = streams.atOwner('collect source', (source) => this.#collect(source));
    this.#forkIdOf = streams.atOwner('id of fork', async (fork) => {
      await fork.partition.sync();
      return fork.state.note?.fork?.id;
    });
    const inspect = atRoom(services, 'inspect stream', async (request: InTopic) => {
      const { name } = ownTopic(services.app, request);
      // A store that is being built must not hold up the streams of other topics, so this stream goes back into the queue.
      if (!services.logs.of(name, request.room).partition.hasCaughtUp) return this.#nowMs();
      return streams.use(name, request.room, (stream) => this.#inspect(stream));
    });
    this.queues = new ExpiryQueues(services, (topic, room) => inspect({ topic, room }));
  }

  /** Deletes the stream if its time is over. Undefined at once if it is not. */
  expire(stream: FollowedStream): Promise<void> | undefined {
    const isOver = (state: StreamState): boolean => expiryOf(state) <= this.#nowMs();
    return isOver(stream.state) ? this.#remove(stream, null, isOver) : undefined;
  }

  /** Starts the stream's TTL anew. Undefined at once if that was done lately. */
  renew(stream: FollowedStream): Promise<unknown> | undefined {
    const isDue = (state: StreamState): boolean => renewalOf(state) <= this.#nowMs();
    if (!isDue(stream.state)) return undefined;
    return (stream.renewal ??= stream.writer
      .change({
        author: null,
        decide: (state) => (isDue(state) ? noted(state, state.note!) : NOTHING),
      })
      .finally(() => (stream.renewal = undefined)));
  }

  delete(stream: FollowedStream, author: string, defaults: Defaults): Promise<void> {
    return this.#remove(stream, author, (state) => settingsOf(state, defaults) && !isEmpty(state));
  }

  /** Writes the name of the fork into the reference's row. Null deletes the row. */
  setReference(topic: string, { room, id }: Reference, fork: string | null): Promise<void> {
    return this.#services.logs.changeState(referencesOf(topic, room), id, () => fork);
  }

  async removeReference(topic: string, reference: Reference): Promise<void> {
    await this.setReference(topic, reference, null);
    await this.#collectSource({ topic, room: reference.room });
  }

  async #inspect(stream: FollowedStream): Promise<number> {
    await stream.partition.sync();
    await this.expire(stream);
    await this.#collect(stream);
    return stream.state.note?.isDeleted
      ? this.#nowMs() + COLLECT_INTERVAL_MS
      : expiryOf(stream.state);
  }

  async #remove(
    stream: FollowedStream,
    author: string | null,
    isWanted: (state: StreamState) => boolean,
  ): Promise<void> {
    const { topic, room } = stream;
    if (stream.state.note?.isForked)
      await this.queues.add(topic, room, this.#nowMs() + COLLECT_INTERVAL_MS);
    await this.#end(stream, author, (state) => {
      if (!isWanted(state)) return NOTHING;
      if (!state.note?.isForked) return { mark: 'deleted' };
      return { ...noted(state, { ...state.note, isDeleted: true }), mark: 'closed' };
    });
    if (stream.state.note?.isDeleted) await this.#collect(stream);
  }

  /** Deletes the events of a deleted stream that has no forks any more. */
  async #collect(stream: FollowedStream): Promise<void> {
    await stream.partition.sync();
    const { note, deletedAt } = stream.state;
    if (!note?.isDeleted || (await this.#hasForks(stream))) return;
    await this.#end(stream, null, (state) =>
      state.deletedAt === deletedAt ? { mark: 'deleted' } : NOTHING,
    );
  }

  async #end(
    stream: FollowedStream,
    author: string | null,
    decide: (state: StreamState) => Step,
  ): Promise<void> {
    let fork: Fork | undefined;
    const { step } = await stream.writer.change({
      author,
      decide(state) {
        fork = state.note?.fork;
        return decide(state);
      },
    });
    if (step.mark !== 'deleted') return;
    await this.#erase(stream);
    if (fork !== undefined) await this.removeReference(stream.topic, fork);
  }

  async #hasForks({ topic, room }: FollowedStream): Promise<boolean> {
    const { partition } = this.#services.logs.state;
    await partition.sync();
    for await (const rows of rowsIn(partition, referencesOf(topic, room)))
      for (const { key, value, timestampMs } of rows) {
        if (this.#nowMs() - timestampMs < CREATION_MS_MAX) return true;
        if ((await this.#forkIdOf({ topic, room: utf8Decode(value!) })) === key) return true;
        await this.setReference(topic, { room, id: key! }, null);
      }
    return false;
  }

  async #erase({ topic, partition }: FollowedStream): Promise<void> {
    if (this.#erasing.has(topic)) return;
    this.#erasing.add(topic);
    await requestErasure(partition.client.cluster, topic).catch((error: unknown) => {
      this.#erasing.delete(topic);
      const message = 'deleted streams stay in the files of their topic until the next deletion';
      this.#services.warnings.warn(message, { topic, error });
    });
  }

  #nowMs(): number {
    return this.#services.clock.wallTimeMs();
  }
}
