/**
 * The topic in which servers tell each other of rechecks, members and signals. A server has one message on its way at a
 * time, and sends the next when it has read that one back. What accumulates meanwhile goes into one message.
 */
import { BrokerError } from '@odradek/client';
import { Fetched } from '@odradek/client/internals';
import { batchesIn } from '@odradek/protocol';
import { ErrorCode, utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { MarkOfBatch, NOTHING_READ, isInLog, type Checkpoint } from './checkpoint.ts';
import { isTooLarge } from './log-port.ts';
import type { PartitionClient } from './partition-client.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import { Changes, retryPauseMs } from '../waiting.ts';

/** The key of the servers' messages. Records with other keys go to `listen`. */
const KEY = 'server';
const FETCH_BYTES = 1024 * 1024;
const FETCH_WAIT_MS = 10_000;
const READ_BACK_MS = 5000;
const RETRY_MS_MAX = 1000;
const FAILURES_BEFORE_WARNING = 5;
/** Pages order two states of a view by the servers' clocks, if no row has changed between them (client/front/queries/ties.ts). */
const CLOCK_LEAD_MS_MAX = 2000;
/** A character can take three bytes, and a message has three such parts. */
const PART_CHARACTERS_MAX = 96 * 1024;

export interface Sender {
  readonly server: string;
  /** Counts the messages of the server. A message can arrive twice. */
  readonly number: number;
}

/** A part of the server that has fields in the messages. */
export interface Participant<Fields extends object> {
  /** Returns what has accumulated, in lists of about `charactersMax` of JSON. If more is left, it calls `send` again. */
  collect?(charactersMax: number): Fields;
  /** The cluster has refused the message with these fields as too large. `collect` follows, with a lower limit. */
  takeBack?(fields: Fields): void;
  /** Gets the messages of all servers, also its own. */
  receive?(message: Fields & Sender): void;
  /** Messages may have been missed. */
  onGap?(): void;
}

export class ControlChannel {
  readonly serverId: string;
  /** Notified when `confirmed` changes. */
  readonly changes: Changes;
  /** The last own message that was read back. All messages that were acknowledged before `sentMs` have been received. */
  confirmed = { number: 0, sentMs: -Infinity };
  readonly #client: PartitionClient;
  readonly #warnings: RareWarnings;
  readonly #participants: Participant<object>[] = [];
  readonly #listeners = new Map<string, (value: Uint8Array) => void>();
  #sent = this.confirmed;
  /** The message that `#sent` stands for. Undefined if it has to be put together. */
  #unconfirmed: { readonly parts: readonly object[]; readonly bytes: Uint8Array } | undefined;
  #charactersMax = PART_CHARACTERS_MAX;
  #isWanted = false;
  #nextOffset: number | undefined;
  #lastBatch: Checkpoint['lastBatch'];
  /** Whether the last fetch has succeeded. */
  #isFollowing = false;
  /** Whether `#nextOffset` has just been looked up. */
  #isAtNewPlace = false;
  /** Whether `#nextOffset` is known to be in the log that is followed. */
  #isPlaced = false;

  constructor(serverId: string, client: PartitionClient, warnings: RareWarnings) {
    this.serverId = serverId;
    this.#client = client;
    this.#warnings = warnings;
    this.changes = new Changes(client.cluster.host.clock);
  }

  /** When the message that is on its way, or else the last one, was sent. */
  get lastSentMs(): number {
    return this.#sent.sentMs;
  }

  /** Whether all messages that any server has had acknowledged were received. Only a standalone broker can tell. */
  get hasReceivedAll(): boolean {
    return this.#isPlaced && this.#client.certainEnd === this.#nextOffset;
  }

  add<Fields extends object>(participant: Participant<Fields>): void {
    this.#participants.push(participant as Participant<object>);
  }

  /** Passes on the records with another key than that of the servers' messages. `listener` must not throw. */
  listen(key: string, listener: (value: Uint8Array) => void): void {
    this.#listeners.set(key, listener);
  }

  /** Tries once to write a record. */
  async append(key: string, value: Uint8Array): Promise<void> {
    const timestampMs = this.#client.cluster.host.clock.wallTimeMs();
    await this.#client.append([{ key: utf8Encode(key), value, timestampMs }]);
  }

  /** Asks for a message, even if nothing has accumulated. Returns the number that it will have. */
  send(): number {
    const { number } = this.#sent;
    if (!this.#isWanted) {
      this.#isWanted = true;
      this.changes.notify();
    }
    return number + 1;
  }

  /** Runs until `close`. */
  async run(createTopic: () => Promise<void>): Promise<void> {
    await Promise.all([
      this.#repeat(() => this.#read(), createTopic),
      this.#repeat(() => this.#write()),
    ]);
  }

  close(): void {
    this.changes.close();
    this.#client.close();
  }

  async #repeat(step: () => Promise<void>, createTopic?: () => Promise<void>): Promise<void> {
    const { topic, cluster } = this.#client;
    for (let failures = 0; !this.changes.isClosed;) {
      try {
        if (failures > 0)
          await this.changes.pause(retryPauseMs(cluster.host.random, failures, RETRY_MS_MAX));
        await step();
        failures = 0;
      } catch (error) {
        if (++failures < FAILURES_BEFORE_WARNING || this.changes.isClosed) continue;
        this.#warnings.warn('pages get no records until the servers can use their topic again', {
          topic,
          error,
        });
        if (error instanceof BrokerError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
          await createTopic?.().catch((cause: unknown) =>
            this.#warnings.warn('the topic of the servers cannot be created', {
              topic,
              error: cause,
            }),
          );
      }
    }
  }

  async #write(): Promise<void> {
    const { clock } = this.#client.cluster.host;
    if (this.confirmed === this.#sent) {
      await this.changes.until(() => this.#isWanted && this.#nextOffset !== undefined);
      this.#isWanted = false;
      this.#sent = { number: this.#sent.number + 1, sentMs: clock.monotonicMs() };
      this.#unconfirmed = undefined;
    }
    const { parts, bytes } = (this.#unconfirmed ??= this.#collect());
    try {
      await this.append(KEY, bytes);
    } catch (error) {
      if (!isTooLarge(error) || this.#charactersMax === 0) throw error;
      this.#charactersMax = Math.floor(Math.min(this.#charactersMax, bytes.length) / 2);
      for (const [at, part] of parts.entries()) this.#participants[at]!.takeBack?.(part);
      this.#unconfirmed = undefined;
      return;
    }
    if (!(await this.changes.until(() => this.confirmed === this.#sent, READ_BACK_MS)))
      throw this.#client.error(
        ErrorCode.REQUEST_TIMED_OUT,
        'the server cannot read its own message',
      );
  }

  #collect(): { parts: readonly object[]; bytes: Uint8Array } {
    const sender: Sender = { server: this.serverId, number: this.#sent.number };
    const parts = this.#participants.map((it) => it.collect?.(this.#charactersMax) ?? {});
    return { parts, bytes: utf8Encode(JSON.stringify(Object.assign({}, ...parts, sender))) };
  }

  async #read(): Promise<void> {
    const { cluster, topic } = this.#client;
    const offset = this.#nextOffset;
    const isUnbroken = this.#isAtNewPlace || (this.#isFollowing && this.#client.isStillConnected);
    this.#isFollowing = this.#isAtNewPlace = false;
    this.#isPlaced = isUnbroken;
    this.#isPlaced ||= offset !== undefined && (await this.#isSameLog());
    const data = this.#isPlaced
      ? await this.#client.follow(offset!, FETCH_BYTES, FETCH_WAIT_MS)
      : undefined;
    if (data === undefined) {
      this.#isPlaced = false;
      this.#nextOffset = await this.#client.offsetAt('end');
      [this.#lastBatch, this.#isAtNewPlace] = [undefined, true];
      if (offset !== undefined) for (const participant of this.#participants) participant.onGap?.();
      return this.changes.notify();
    }
    for (const fetched = new Fetched(data.records ?? new Uint8Array(0), null); !fetched.isRead;) {
      const { records, nextOffset } = fetched.read(cluster.host, topic, 0, this.#nextOffset!);
      this.#nextOffset = nextOffset;
      for (const { key, value, timestampMs } of records)
        if (key !== null && value !== null) this.#receive(utf8Decode(key), value, timestampMs);
    }
    for (const batch of batchesIn(data.records ?? new Uint8Array(0)))
      this.#lastBatch = new MarkOfBatch(batch);
    this.#isFollowing = true;
    this.changes.notify();
  }

  /** A topic that was restored or created again can have other messages, and so rechecks, below the same offset. */
  async #isSameLog(): Promise<boolean> {
    const lastBatch = this.#lastBatch;
    return lastBatch !== undefined && isInLog(this.#client, { ...NOTHING_READ, lastBatch });
  }

  /** A message that seems old may just have been slow. So of two servers, the one whose clock is behind warns. */
  #compareClocks({ server }: Sender, sentMs: number): void {
    const aheadMs = sentMs - this.#client.cluster.host.clock.wallTimeMs();
    if (aheadMs <= CLOCK_LEAD_MS_MAX || server === this.serverId) return;
    const message =
      "another server's clock is ahead of this one's, so pages may wait for the server where they could show stored records: synchronise the clocks";
    this.#warnings.warn(message, { server, aheadMs });
  }

  #receive(key: string, value: Uint8Array, sentMs: number): void {
    if (key !== KEY) return this.#listeners.get(key)?.(value);
    try {
      const message = JSON.parse(utf8Decode(value)) as Sender;
      if (typeof message.server !== 'string' || typeof message.number !== 'number')
        throw new TypeError('it names no server');
      this.#compareClocks(message, sentMs);
      for (const participant of this.#participants) participant.receive?.(message);
      if (message.server === this.serverId && message.number === this.#sent.number)
        this.confirmed = this.#sent;
    } catch (error) {
      this.#warnings.warn('a record in the topic of the servers is not understood', {
        topic: this.#client.topic,
        error,
      });
      for (const participant of this.#participants) participant.onGap?.();
    }
  }
}
