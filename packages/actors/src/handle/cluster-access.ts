/** What the handles of one kind share on a bus that speaks Kafka's protocol. */
import type { ProducerRecord } from '@odradek/client';
import { OutcomeUnknown } from '@odradek/client/errors';
import { abortable, throwIfAborted } from '@odradek/client/internals';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { partitionOfRoom } from '@odradek/rooms/records';
import { createTopics } from '../create-topics.ts';
import type { Durable } from '../kind.ts';
import { ASK_HEADER } from '../records/events.ts';
import type { Reply } from '../records/stored-actor.ts';
import { topicsOf, type ActorTopics } from '../records/topics.ts';
import type { AskOptions, ClusterBus } from './api.ts';
import { Follower, type KeyListener } from './follower.ts';
import { ASK_TIMEOUT_MS } from './link.ts';

export type Content = Required<Pick<ProducerRecord, 'value' | 'headers'>>;

export class ClusterAccess {
  readonly bus: ClusterBus;
  readonly kind: Durable;
  readonly #topics: ActorTopics;
  readonly #followers = new Map<string, Follower>();
  readonly #name: string;
  #asks = 0;
  #partitionCount: Promise<number> | undefined;
  /** By partition: an event waits here while the question before it waits for its follower. */
  readonly #lines = new Map<number, Promise<unknown>>();

  constructor(bus: ClusterBus, kind: Durable) {
    this.bus = bus;
    this.kind = kind;
    this.#topics = topicsOf(kind.name);
    const { random } = bus.cluster.host;
    this.#name = [0, 1, 2].map(() => random.uint32().toString(36)).join('-');
  }

  async stateFollowerOf(room: string): Promise<Follower> {
    return this.#follower(this.#topics.state, partitionOfRoom(room, await this.#count()));
  }

  async send(room: string, { value, headers }: Content): Promise<void> {
    const partition = partitionOfRoom(room, await this.#count());
    await this.#write({ key: utf8Encode(room), value, headers, partition }, undefined);
  }

  /** The reply still has its tags. */
  async ask(room: string, event: Content, options: AskOptions): Promise<Reply> {
    const { timeoutMs = ASK_TIMEOUT_MS, signal } = options;
    throwIfAborted(signal);
    const { clock } = this.bus.cluster.host;
    const key = `${this.#name}-${this.#asks++}`;
    let onRecord: KeyListener['onRecord'];
    let fail: (error: unknown) => void;
    const answered = new Promise<Uint8Array>((resolve, reject) => {
      onRecord = ({ value }) => resolve(value!);
      fail = reject;
    });
    const late = (): void =>
      fail(
        new OutcomeUnknown(
          `no host has answered for ${room} within ${timeoutMs} ms: an event that was written still gets its step`,
        ),
      );
    const timer = timeoutMs === Infinity ? undefined : clock.setTimeout(late, timeoutMs);
    let follower: Follower | undefined;
    try {
      let isOver = false;
      answered.catch(() => (isOver = true));
      // As in `send`, the write is the first thing after the count. That keeps the order of the calls.
      const write = (count: number): Promise<void> | undefined => {
        if (isOver) return;
        const partition = partitionOfRoom(room, count);
        follower = this.#follower(this.#topics.replies, partition);
        const listening = follower.listen(key, { onRecord, onFailure: fail });
        const headers = [...event.headers, { key: ASK_HEADER, value: utf8Encode(key) }];
        const record = { key: utf8Encode(room), value: event.value, partition, headers };
        return this.#write(record, Promise.race([listening, answered]));
      };
      this.#count().then(write).catch(fail!);
      return JSON.parse(utf8Decode(await abortable(answered, signal))) as Reply;
    } finally {
      if (timer !== undefined) clock.clearTimeout(timer);
      fail!(undefined);
      follower?.forget(key);
    }
  }

  /** Writes in the order of the calls, each when its `ready` has resolved. */
  async #write(
    record: ProducerRecord & { readonly partition: number },
    ready: Promise<unknown> | undefined,
  ): Promise<void> {
    const { partition } = record;
    const before = this.#lines.get(partition);
    const write = (): Promise<unknown> => this.bus.producer.send(this.#topics.events, record);
    if (before === undefined && ready === undefined) return void (await write());
    ready?.catch(() => {});
    const begun = Promise.resolve(before)
      .then(() => ready)
      .then(() => ({ written: write() }));
    const line: Promise<unknown> = begun
      .catch(() => {})
      .then(() => this.#lines.get(partition) === line && this.#lines.delete(partition));
    this.#lines.set(partition, line);
    await (
      await begun
    ).written;
  }

  #count(): Promise<number> {
    return (this.#partitionCount ??= createTopics(this.bus, this.kind).catch((error: unknown) => {
      this.#partitionCount = undefined;
      throw error;
    }));
  }

  #follower(topic: string, partition: number): Follower {
    const name = `${topic}/${partition}`;
    const follower = this.#followers.get(name) ?? new Follower(this.bus, { topic, partition });
    this.#followers.set(name, follower);
    return follower;
  }
}
