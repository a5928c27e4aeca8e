/** What the collection and the view of a room share: reading one topic, telling when it is ready, and refusals. */
import type { Topic } from '@odradek/client';
import { orElse, whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import { lifted, withVersion } from '@odradek/client/versions';
import type { Loading, RefusedWrite, Room, RoomMessage } from '@odradek/rooms/client';
import { updatedRow, withoutHidden, type RoomRecord } from '@odradek/rooms/records';
import type { RefusedChange } from '../refused-change.ts';
import type { RoomBus } from '../state-bus.ts';
import type { RoomEvent } from '../view.ts';

export interface RoomTopicOptions {
  readonly bus: RoomBus;
  readonly room: string;
  readonly topic: Topic<string, unknown>;
}

export interface RoomTopicEvents {
  ready(): void;
  /** The room cannot be read. `ready` follows if that changes. */
  failed(error: Error): void;
  invalid(error: unknown): void;
  /** Gets the errors that the application has no function for. */
  report(what: string, error: unknown): void;
}

/** The value of a record, or why it does not fit the topic. */
export type Decoded = { readonly bytes: Uint8Array } & (
  | { readonly value: unknown }
  | { readonly error: unknown }
);

export class RoomTopic {
  readonly room: Room;
  /** Writes bytes as they are, and reads them together with their value. */
  readonly raw: Topic<string, Uint8Array | null, string, Decoded | null> & {
    isRaw: true;
    isUnfit(value: Decoded): boolean;
    withoutHidden(value: Decoded | null, record: RoomRecord): Decoded | null;
  };
  readonly #topic: Topic<string, unknown>;
  readonly #events: RoomTopicEvents;
  #wasReady = false;
  /** The last `ready` or failure that was told. */
  #told: string | true | undefined;
  #lastId = 0;
  #refusals: Promise<void> = Promise.resolve();
  #isClosed = false;
  #stopRefusals: (() => void) | undefined;

  /** Throws if the bus has no rooms, or is closed, or if the name is invalid. */
  constructor({ bus, room, topic }: RoomTopicOptions, events: RoomTopicEvents) {
    if (typeof bus.room !== 'function')
      throw new RangeError('this bus has no rooms: connect to a room server, such as "/bus"');
    const status: { closed?: unknown; connection?: unknown } = bus.getSnapshot?.() ?? {};
    if (status.closed !== undefined || status.connection === 'closed')
      throw new Error('the bus is closed');
    this.room = bus.room(room);
    this.#topic = topic;
    this.#events = events;
    const encode = (bytes: Uint8Array | null): Uint8Array => bytes!;
    const value = { ...topic.value, encode, decode: (bytes: Uint8Array) => this.decode(bytes) };
    this.raw = {
      ...topic,
      value,
      tombstones: true,
      isRaw: true,
      isUnfit: (it) => 'error' in it,
      withoutHidden: (it, record) =>
        it && 'value' in it ? { ...it, value: withoutHidden(it.value, record, topic) } : it,
    };
  }

  /** Returns a promise only if the schema does, so that a write shows within its call. */
  decode(bytes: Uint8Array): MaybePromise<Decoded> {
    return orElse<Decoded>(
      () => whenKnown(this.#topic.value.decode(bytes, true), (value) => ({ bytes, value })),
      (error) => ({ bytes, error }),
    );
  }

  /** A refused write, which an earlier version of the app may have made. Undefined if it gives no value. */
  async decodeWritten(
    record: RefusedWrite['record'],
    row?: Uint8Array,
  ): Promise<Decoded | undefined> {
    const { removed } = record;
    try {
      const present = row && { value: row, headers: withVersion([], this.#topic.version ?? 1) };
      const whole = removed ? updatedRow(this.#topic, present, { ...record, removed }) : record;
      const { value } = lifted(this.#topic, whole);
      return value === null ? undefined : await this.decode(value);
    } catch {
      return undefined;
    }
  }

  /** Undefined if the record does not fit the topic. That is reported. */
  eventOf(
    message: Omit<RoomMessage<Decoded | null>, 'id' | 'isPending'>,
  ): RoomEvent<unknown> | undefined {
    const { offset, timestampMs, author, key, value } = message;
    if (value !== null && 'error' in value) return void this.#events.invalid(value.error);
    const headers = message.headers as RoomEvent<unknown>['headers'];
    const place = { topic: this.#topic.name, partition: -1, offset, timestampMs };
    return { ...place, author, key, value: value && value.value, headers };
  }

  /** Call it after each change of the store. */
  tell({ isReady, error }: Loading): void {
    const hasLeft = this.room.getSnapshot().state === 'left';
    const failure = hasLeft ? new Error('the room was left, or the bus was closed') : error;
    const told = failure?.message ?? (isReady || undefined);
    if (told === this.#told) return;
    this.#told = told;
    if (told === true) {
      this.#wasReady = true;
      this.#events.ready();
    } else if (failure === undefined) return;
    // State that was ready stays usable, because a live query never leaves its error state.
    else if (!this.#wasReady) this.#events.failed(failure);
    else if (!hasLeft)
      this.#events.report(`the state of ${this.#topic.name} is not updated`, failure);
  }

  /** Reports the topic's refused writes in their order. `valueOf` makes the value that the application gets. */
  onRefused<V>(
    valueOf: (write: RefusedWrite) => Promise<V | null>,
    listener: (change: RefusedChange<string, V>) => void,
  ): void {
    this.#stopRefusals = this.room.onRefused((write) => {
      if (write.topic !== this.#topic.name) return;
      const { key, errorName, reason, record } = write;
      const tell = async (): Promise<void> => {
        const value = await valueOf(write);
        if (this.#isClosed) return;
        listener({
          ...{ id: this.newId(), key, value, errorName, reason, timestampMs: record.timestampMs },
          headers: record.headers as RefusedChange['headers'],
          discard: () => write.discard(),
          resend: async () => void (await write.resend()),
        });
      };
      this.#refusals = this.#refusals.then(tell).catch((error) => this.#events.invalid(error));
    });
  }

  /** Numbers a refused change. */
  newId(): number {
    return ++this.#lastId;
  }

  close(): void {
    this.#isClosed = true;
    this.#stopRefusals?.();
  }
}
