/**
 * Presents a topic to an application in two layers. The lower layer is the records that are already in the topic. The
 * upper layer is the application's own changes that have not reached the topic yet.
 *
 * If a web page uses a topic on a server, both layers are stored in the browser, so reading also works offline. The
 * lower layer comes from a local copy of the topic. The changes in the upper layer are kept in the outbox (a log that
 * all tabs share) until the server has received them.
 */
import type {
  ConsumerRecord,
  Message,
  OffsetAndEpoch,
  OutgoingMessage,
  Topic,
} from '@odradek/client';
import type { BacklogListener, Fate, OutboxEntry } from '@odradek/client/outbox';
import { toRecord } from '@odradek/client/outgoing';
import { decode } from './decode.ts';
import { Refusals } from './refused-change.ts';
import type { RefusedChange } from './refused-change.ts';
import { hasServer } from './state-bus.ts';
import type { StateBus } from './state-bus.ts';
import { TopicFollower } from './topic-follower.ts';
import type { TopicPosition } from './topic-follower.ts';
import { UnsentMessages } from './unsent.ts';
import type { Numbered } from './unsent.ts';

export interface LayeredTopicEvents<K, V> {
  /** Messages of the topic, in the order of their partition. */
  received(messages: readonly Message<K, V | null>[]): void;
  /** All messages that were received are void. */
  restarted(): void;
  unsentAdded(change: Numbered<K, V>): void;
  /** The topic contains these changes now, or the server has refused them, or they are lost. */
  unsentRemoved(changes: readonly Numbered<K, V>[]): void;
  refused(change: RefusedChange<K, V>): void;
  /** A record does not fit the topic. It is left out. */
  invalid(error: unknown): void;
  /** One or several of the calls above are complete: the state is consistent. */
  changed(): void;
  /** The topic was read to its end. */
  ready(): void;
}

type DatedMessage<K, V> = OutgoingMessage<K, V | null> & { readonly timestampMs: number };

const UNSENT = { partition: -1, offset: -1 };

export class LayeredTopic<K, V> {
  readonly unsent = new UnsentMessages<K, V>();
  readonly #bus: StateBus;
  readonly #topic: Topic<K, V | null>;
  readonly #events: LayeredTopicEvents<K, V>;
  readonly #follower: TopicFollower;
  readonly #abort = new AbortController();
  /** The positions behind the messages that were passed on, by partition. */
  #passedOn: OffsetAndEpoch[];
  #unwatch: (() => void) | undefined;
  /** Resolves when the topic exists. */
  #existing: Promise<unknown> | undefined;
  /** Numbers the changes on a bus without an outbox. */
  #lastNumber = 0;
  readonly #refusals: Refusals<K, V>;

  constructor(
    bus: StateBus,
    topic: Topic<K, V | null>,
    events: LayeredTopicEvents<K, V>,
    from?: TopicPosition,
  ) {
    this.#bus = bus;
    this.#topic = topic;
    this.#events = events;
    this.#passedOn = [...(from?.partitions ?? [])];
    this.#refusals = new Refusals<K, V>(bus.outbox, (change) => events.refused(change));
    const watched = hasServer(bus, topic.name) ? this.#watch().catch(() => {}) : undefined;
    // A new copy in the browser is empty at first.
    const copied =
      watched && from === undefined
        ? bus.mirrored?.(topic.name, this.#abort.signal).catch(() => false)
        : undefined;
    const ready = async (): Promise<void> => {
      await Promise.all([watched, copied]);
      if (!this.#abort.signal.aborted) events.ready();
    };
    // Nothing can be read if the server does not have the topic, or cannot be reached.
    void copied?.then((isCopied) => (isCopied ? undefined : ready()));
    this.#follower = new TopicFollower(
      bus,
      topic.name,
      {
        // A copy appears when the server has the topic. The server gets the topic with the first record.
        opening: async () => {
          this.#existing = undefined;
          if (bus.cluster.isMirrored?.(topic.name) !== true) await this.#ensureTopic();
        },
        received: (records) => this.#received(records),
        restarted: () => {
          this.#passedOn = [];
          events.restarted();
          events.changed();
        },
        caughtUp: () => void ready(),
      },
      from,
    );
  }

  /** How far the messages were passed on. Undefined until the topic is known. */
  get position(): TopicPosition | undefined {
    const { topicId } = this.#follower;
    return topicId === undefined ? undefined : { topicId, partitions: [...this.#passedOn] };
  }

  /**
   * Writes a change. Resolves when the browser has stored it (or, without an outbox, the broker), and `unsent` contains
   * it. If that is not possible, it is reported as refused, and the promise rejects.
   */
  async write(change: OutgoingMessage<K, V | null>): Promise<void> {
    const outgoing = { timestampMs: this.#bus.cluster.host.clock.wallTimeMs(), ...change };
    try {
      await this.#store(outgoing);
    } catch (error) {
      const message = await this.#asReceived(outgoing);
      if (!this.#abort.signal.aborted)
        this.#refusals.unstored(message, error, () => this.write(outgoing));
      throw error;
    }
  }

  async #store(outgoing: DatedMessage<K, V>): Promise<void> {
    const { outbox } = this.#bus;
    if (outbox !== undefined && hasServer(this.#bus, this.#topic.name)) {
      const { localOffset } = await this.#bus.publish!(this.#topic, outgoing);
      const message = await this.#asReceived(outgoing);
      // The server may have answered already.
      const fate = outbox.fateOf({ localOffset });
      this.#add(localOffset, message);
      if (fate !== undefined) this.#settled(localOffset, fate);
      return;
    }
    await this.#ensureTopic();
    const { partition, offset } = await this.#bus.send(this.#topic, outgoing);
    const message = await this.#asReceived(outgoing);
    if (offset < this.#nextOffset(partition)) return;
    this.#lastNumber += 1;
    this.#add(this.#lastNumber, message);
    this.unsent.stored(this.#lastNumber, partition, offset);
  }

  #ensureTopic(): Promise<unknown> {
    this.#existing ??= this.#bus.admin.ensureTopic(this.#topic).catch((error: unknown) => {
      this.#existing = undefined;
      throw error;
    });
    return this.#existing;
  }

  close(): void {
    this.#abort.abort();
    this.#follower.close();
    this.#unwatch?.();
  }

  /** Follows the changes of all tabs that wait in the outbox, and reports those that the server has refused. */
  async #watch(): Promise<void> {
    const outbox = this.#bus.outbox!;
    const listener: BacklogListener = {
      appended: (entry) => void this.#appended(entry),
      settled: (local, fate) => this.#settled(local, fate),
      cleared: () => this.#removed(this.unsent.clear()),
    };
    const unwatch = await outbox.watch(this.#topic.name, listener);
    if (this.#abort.signal.aborted) unwatch();
    else this.#unwatch = unwatch;
    void this.#reportRefused().catch(() => {});
  }

  /** The changes that were refused earlier, perhaps while no page was open. */
  async #reportRefused(): Promise<void> {
    for (const letter of (await this.#bus.outbox!.refused?.()) ?? [])
      if (letter.topic === this.#topic.name && !this.#abort.signal.aborted)
        this.#refusals.refused(letter.local, await this.#decode(letter.record), letter);
  }

  async #appended({ localOffset, record }: OutboxEntry): Promise<void> {
    try {
      const decoded = this.#decode(record);
      this.#add(localOffset, decoded instanceof Promise ? await decoded : decoded);
    } catch (error) {
      this.#events.invalid(error);
    }
  }

  /** A message that the topic does not contain yet. */
  #decode(record: OutboxEntry['record']): Message<K, V | null> | Promise<Message<K, V | null>> {
    const { timestampMs, key = null, value = null, headers = [] } = record;
    return decode(
      this.#topic,
      { key, value, headers: headers as Message['headers'] },
      { ...UNSENT, timestampMs },
    );
  }

  /** The application gets its own changes as others receive them. */
  async #asReceived(outgoing: DatedMessage<K, V>): Promise<Message<K, V | null>> {
    const { timestampMs } = outgoing;
    return this.#decode({ ...(await toRecord(this.#topic, outgoing)), timestampMs });
  }

  #add(local: number, message: Message<K, V | null>): void {
    if (!this.unsent.add(local, message)) return;
    this.#events.unsentAdded([local, message]);
    this.#events.changed();
  }

  #settled(local: number, fate: Fate): void {
    if (fate.state === 'sent') {
      this.unsent.stored(local, fate.partition, fate.offset);
      this.#removed(this.#takeStored());
    } else if (fate.state === 'refused') {
      const message = this.unsent.remove(local);
      if (message === undefined) return;
      this.#removed([[local, message]]);
      this.#refusals.refused(local, message, fate);
    }
  }

  async #received(records: readonly ConsumerRecord[]): Promise<void> {
    const messages: Message<K, V | null>[] = [];
    for (const record of records)
      try {
        const decoded = decode(this.#topic, record, record);
        messages.push(decoded instanceof Promise ? await decoded : decoded);
      } catch (error) {
        this.#events.invalid(error);
      }
    const last = records.at(-1);
    if (this.#abort.signal.aborted || last === undefined) return;
    this.#passedOn[last.partition] = { offset: last.offset + 1, leaderEpoch: last.leaderEpoch };
    this.#events.received(messages);
    this.#events.unsentRemoved(this.#takeStored());
    this.#events.changed();
  }

  #takeStored(): readonly Numbered<K, V>[] {
    return this.unsent.removeStored((partition) => this.#nextOffset(partition));
  }

  #nextOffset(partition: number): number {
    return this.#passedOn[partition]?.offset ?? 0;
  }

  #removed(changes: readonly Numbered<K, V>[]): void {
    if (changes.length === 0) return;
    this.#events.unsentRemoved(changes);
    this.#events.changed();
  }
}
