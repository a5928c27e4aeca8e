/**
 * Presents a topic to an application in two layers. The lower layer is the records that are already in the topic. The
 * upper layer is the application's own changes that have not reached the topic yet.
 *
 * If a web page uses a topic on a server, both layers are stored in the browser, so reading also works offline. The
 * lower layer comes from a local copy of the topic. The changes in the upper layer are kept in the outbox (a log that
 * all tabs share) until the local copy has them.
 */
import type {
  ConsumerRecord,
  Message,
  OffsetAndEpoch,
  OutgoingMessage,
  Topic,
} from '@odradek/client';
import type {
  BacklogListener,
  CopyListener,
  Fate,
  OutboxEntry,
  SentFate,
} from '@odradek/client/outbox';
import { toRecord } from '@odradek/client/outgoing';
import { asError } from '@odradek/client/errors';
import { watchCopy } from './copy-watch.ts';
import { decode, type Decoded } from './decode.ts';
import { report } from './guarded.ts';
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
  received(records: readonly (Decoded<K, V> | Undecodable)[]): void;
  /** All messages that were received are void. */
  restarted(): void;
  unsentAdded(local: number, change: Decoded<K, V>): void;
  /** The topic contains these changes now, or the server has refused them, or they are lost. */
  unsentRemoved(changes: readonly Numbered<K, V>[]): void;
  refused(change: RefusedChange<K, V>): void;
  /** An unsent record does not fit the topic. It is left out. */
  invalid(error: unknown): void;
  /** One or several of the calls above are complete: the state is consistent. */
  changed(): void;
  /** The topic was read to its end. */
  ready(): void;
  /** The topic cannot be read. `ready` follows if that changes. */
  failed(error: Error): void;
}

/** A record that does not fit the topic. */
export interface Undecodable {
  readonly record: ConsumerRecord;
  readonly error: unknown;
}

/** Makes the bytes of a change's value, in place of the topic's codec. */
type EncodeValue = () => Promise<Uint8Array>;

type DatedMessage<K, V> = OutgoingMessage<K, V | null> & { readonly timestampMs: number };

const UNSENT = { partition: -1, offset: -1 };
const NO_ENDS: ReadonlyMap<number, number> = new Map();

const lackOfOwnChanges = (topic: string): Error =>
  new Error(
    `the copy of ${topic} lacks more changes of this browser than the outbox keeps, and cannot get them from the server now`,
  );

export class LayeredTopic<K, V> {
  readonly unsent = new UnsentMessages<K, V>();
  readonly #bus: StateBus;
  readonly #topic: Topic<K, V | null>;
  readonly #events: LayeredTopicEvents<K, V>;
  readonly #follower: TopicFollower;
  readonly #abort = new AbortController();
  /** The positions behind the messages that were passed on, by partition. */
  #passedOn: OffsetAndEpoch[];
  /** The local numbers of changes that were passed on, although the outbox has no answer for them yet. */
  readonly #arrived = new Set<number>();
  /** The copy has own changes that the outbox no longer has when these partitions have reached these offsets. */
  #missingEnds = new Map<number, number>();
  #unwatch: (() => void) | undefined;
  /** Resolves when the upper layer has the changes that were in the outbox at the start. */
  readonly #watched: Promise<void>;
  /** Set while those changes are added. A view applies all changes again for each `changed`, so it gets only one. */
  #isFilling = false;
  /** Resolves when the topic exists. */
  #existing: Promise<unknown> | undefined;
  /** Numbers the changes on a bus without an outbox. */
  #lastNumber = 0;
  readonly #refusals: Refusals<K, V>;
  /** Resolves when the last change was encoded. A schema takes longer for some changes, but they keep their order. */
  #encoding: Promise<unknown> = Promise.resolve();
  /** Resolves when the events of the outbox were applied. Undefined while none of them waits for a schema. */
  #applying: Promise<void> | undefined;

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
    const isOfServer = hasServer(bus, topic.name);
    const isCopy = isOfServer && bus.mirrored !== undefined;
    const { signal } = this.#abort;
    // State that was ready stays usable, because a live query never leaves its error state.
    let wasReady = false;
    const failed = (error: unknown): void => {
      if (signal.aborted) return;
      if (!wasReady) events.failed(asError(error));
      else if (!bus.cluster.isClosed) report(`the state of ${topic.name} is not updated`, error);
    };
    // An outbox may report its records at once, and the caller needs this object before it gets events.
    const watched = Promise.resolve().then(() => (isOfServer ? this.#watch(awaitEnds) : undefined));
    let hasToldOfMissing = false;
    /** `isFinal` says that the copy has got all that it can get for now. */
    const ready = (isFinal: boolean): void =>
      void watched.then(() => {
        if (signal.aborted || isRefused) return;
        if (this.#missingEnds.size === 0) {
          wasReady = true;
          events.ready();
        } else if (isFinal && !hasToldOfMissing) {
          hasToldOfMissing = true;
          failed(lackOfOwnChanges(topic.name));
        }
      }, failed);
    let isSettled = !isCopy;
    let isAbsent = false;
    const awaitEnds = (ends: ReadonlyMap<number, number>): void => {
      if (ends.size === 0 && this.#missingEnds.size === 0) return;
      this.#missingEnds = new Map(
        [...ends].filter(([partition, end]) => this.#nextOffset(partition) < end),
      );
      if (isAbsent) ready(true);
      this.#follower.catchUp();
    };
    // A new copy is empty at first, so its end means nothing. With a snapshot there are rows to show in any case.
    let isEndMeaningful = !isCopy || from !== undefined;
    let isRefused = false;
    this.#watched = watched.catch(failed);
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
        restarted: (hasGap) => {
          this.#passedOn = [];
          this.#arrived.clear();
          events.restarted();
          // After a gap the copy still gets the sent records, unless the outbox says that the server has lost them.
          if (!hasGap || !isCopy) {
            this.#missingEnds.clear();
            events.unsentRemoved(this.unsent.removeStored(() => Infinity));
          }
          events.changed();
        },
        caughtUp: (reached) => {
          // Retention or compaction may have removed a change before the copy could get it.
          this.#removed(this.unsent.removeStored(reached));
          isAbsent = false;
          for (const [partition, end] of this.#missingEnds)
            if (reached(partition) >= end) this.#missingEnds.delete(partition);
          if (isEndMeaningful) ready(isSettled);
        },
        needsMore: () => this.#missingEnds.size > 0,
        failed,
      },
      from,
    );
    const copyEvents = {
      settled: (exists: boolean): void => {
        [isEndMeaningful, isRefused] = [true, false];
        isSettled = true;
        isAbsent = !exists;
        if (exists) this.#follower.catchUpWithCopy();
        else ready(true);
      },
      refused(error: Error): void {
        isRefused = true;
        failed(error);
      },
    };
    if (isCopy) watchCopy(bus, topic.name, copyEvents, signal);
    this.#dropWhenClosed();
  }

  /** How far the messages were passed on. Undefined until the topic is known. */
  get position(): TopicPosition | undefined {
    const { topicId } = this.#follower;
    return topicId === undefined ? undefined : { topicId, partitions: [...this.#passedOn] };
  }

  /** Whether a change before `position` is still pending. A reader that began there would get it again from the outbox. */
  get hasPassedPending(): boolean {
    return this.#arrived.size > 0;
  }

  /**
   * Writes a change. Resolves when the browser has stored it (or, without an outbox, the broker), and `unsent` contains
   * it. If that is not possible, it is reported as refused, and the promise rejects.
   */
  async write(change: OutgoingMessage<K, V | null>, encodeValue?: EncodeValue): Promise<void> {
    const outgoing = { timestampMs: this.#bus.cluster.host.clock.wallTimeMs(), ...change };
    const encoding = this.#encoding.then(() => this.#encode(outgoing, encodeValue));
    this.#encoding = encoding.catch(() => {});
    try {
      await this.#store(outgoing, await encoding);
    } catch (error) {
      const { key = null, value, timestampMs } = outgoing;
      const message = (await encoding.catch(() => undefined))?.message ?? {
        key,
        value,
        timestampMs,
        headers: [],
      };
      if (!this.#abort.signal.aborted)
        this.#refusals.unstored(message, error, () => this.write(outgoing, encodeValue));
      throw error;
    }
  }

  /** The application gets its own changes as others receive them. */
  async #encode(
    outgoing: DatedMessage<K, V>,
    encode: EncodeValue | undefined,
  ): Promise<Decoded<K, V>> {
    const topic = this.#topic;
    const record = await toRecord(
      encode ? { ...topic, value: { ...topic.value, encode } } : topic,
      outgoing,
    );
    return this.#decode({ ...record, timestampMs: outgoing.timestampMs });
  }

  async #store(outgoing: DatedMessage<K, V>, change: Decoded<K, V>): Promise<void> {
    const { outbox } = this.#bus;
    const topic = { ...this.#topic, value: { ...this.#topic.value, encode: () => change.bytes! } };
    if (outbox !== undefined && hasServer(this.#bus, topic.name)) {
      const { localOffset } = await this.#bus.publish!(topic, outgoing);
      await this.#watched;
      await this.#applying;
      // The server may have answered already.
      const fate = outbox.fateOf({ localOffset });
      if (fate?.state === 'sent' && this.#wasPassedOn(fate)) return;
      this.#add(localOffset, change);
      if (fate !== undefined) this.#settled(localOffset, fate);
      return;
    }
    await this.#ensureTopic();
    const { partition, offset } = await this.#bus.send(topic, outgoing);
    if (this.#wasPassedOn({ partition, offset })) return;
    this.#lastNumber += 1;
    this.#add(this.#lastNumber, change);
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

  /** After a sign-out, or when another user has signed in, the page must not go on showing this user's data. */
  #dropWhenClosed(): void {
    const unsubscribe = this.#bus.subscribe?.(() => {
      const closed = this.#bus.getSnapshot?.().closed;
      if (closed === undefined) return;
      this.close();
      this.#events.restarted();
      this.#events.unsentRemoved(this.unsent.clear());
      this.#events.changed();
      this.#events.failed(new Error(`the bus is closed: ${closed}`));
    });
    this.#abort.signal.addEventListener('abort', () => unsubscribe?.());
  }

  /** Follows the changes of all tabs that wait in the outbox, and reports those that the server has refused. */
  async #watch(awaitEnds: (ends: ReadonlyMap<number, number>) => void): Promise<void> {
    const outbox = this.#bus.outbox!;
    const listener: BacklogListener = {
      appended: (entry) => this.#inOrder(() => this.#appended(entry)),
      settled: (local, fate) => this.#inOrder(() => this.#settled(local, fate)),
      cleared: () =>
        this.#inOrder(() => {
          this.#arrived.clear();
          awaitEnds(NO_ENDS);
          this.#removed(this.unsent.clear());
        }),
    };
    const copy: CopyListener = {
      lacks: (entry, fate) => this.#inOrder(() => this.#appended(entry, fate)),
      lacksMore: awaitEnds,
      doubted: () => {
        awaitEnds(NO_ENDS);
        this.#inOrder(() => this.#removed(this.unsent.removeStored(() => Infinity)));
      },
    };
    this.#isFilling = true;
    const unwatch = await outbox.watch(this.#topic.name, listener, copy).finally(async () => {
      await this.#applying;
      this.#isFilling = false;
    });
    if (this.unsent.size > 0 && !this.#abort.signal.aborted) this.#events.changed();
    if (this.#abort.signal.aborted) unwatch();
    else this.#unwatch = unwatch;
    void this.#reportRefused().catch(
      (error: unknown) =>
        this.#bus.cluster.isClosed || report('refused changes cannot be read', error),
    );
    await this.#applying;
  }

  #inOrder(apply: () => Promise<void> | void): void {
    const applying = this.#applying?.then(apply) ?? apply();
    if (applying === undefined) return;
    const done: Promise<void> = applying.finally(() => {
      if (this.#applying === done) this.#applying = undefined;
    });
    this.#applying = done;
  }

  /** The changes that were refused earlier, perhaps while no page was open. */
  async #reportRefused(): Promise<void> {
    for (const letter of (await this.#bus.outbox!.refused?.()) ?? [])
      if (letter.topic === this.#topic.name && !this.#abort.signal.aborted)
        try {
          this.#refusals.refused(letter.local, (await this.#decode(letter.record)).message, letter);
        } catch (error) {
          this.#events.invalid(error);
        }
  }

  #appended({ localOffset, record }: OutboxEntry, sent?: SentFate): Promise<void> | void {
    const add = (change: Decoded<K, V>): void => {
      if (sent && this.#wasPassedOn(sent)) return;
      this.#add(localOffset, change);
      if (sent) this.unsent.stored(localOffset, sent.partition, sent.offset);
    };
    const invalid = (error: unknown): void => this.#events.invalid(error);
    try {
      const decoded = this.#decode(record);
      return decoded instanceof Promise ? decoded.then(add, invalid) : add(decoded);
    } catch (error) {
      invalid(error);
    }
  }

  /** A message that the topic does not contain yet. */
  #decode(record: OutboxEntry['record']): Decoded<K, V> | Promise<Decoded<K, V>> {
    const { timestampMs, key = null, value: bytes = null, headers = [] } = record;
    return decode(
      this.#topic,
      { key, value: bytes, headers: headers as Message['headers'] },
      { ...UNSENT, timestampMs },
    );
  }

  #add(local: number, change: Decoded<K, V>): void {
    if (this.#abort.signal.aborted || this.#arrived.has(local)) return;
    if (!this.unsent.add(local, change.message)) return;
    this.#events.unsentAdded(local, change);
    if (!this.#isFilling) this.#events.changed();
  }

  #settled(local: number, fate: Fate): void {
    if (fate.state !== 'pending') this.#arrived.delete(local);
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
    const messages: (Decoded<K, V> | Undecodable)[] = [];
    for (const record of records)
      try {
        const decoded = decode(this.#topic, record, record);
        messages.push(decoded instanceof Promise ? await decoded : decoded);
      } catch (error) {
        messages.push({ record, error });
      }
    const last = records.at(-1);
    if (this.#abort.signal.aborted || last === undefined) return;
    this.#passedOn[last.partition] = { offset: last.offset + 1, leaderEpoch: last.leaderEpoch };
    const arrived = this.#takeArrived(records);
    this.#events.received(messages);
    this.#events.unsentRemoved([...arrived, ...this.#takeStored()]);
    this.#events.changed();
  }

  #takeArrived(records: readonly ConsumerRecord[]): readonly Numbered<K, V>[] {
    const taken: Numbered<K, V>[] = [];
    for (const record of records) {
      const local = this.#bus.outbox?.pendingAt?.(record);
      if (local === undefined) continue;
      this.#arrived.add(local);
      const message = this.unsent.remove(local);
      if (message !== undefined) taken.push([local, message]);
    }
    return taken;
  }

  #wasPassedOn({ partition, offset }: Pick<SentFate, 'partition' | 'offset'>): boolean {
    return offset < this.#nextOffset(partition);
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
