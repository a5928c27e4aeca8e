/**
 * A replacement for the browser's BroadcastChannel. It stores its messages in a topic, on a broker that all tabs share.
 */
import type { Bus, Consumer, ConsumerRecord } from '@odradek/client';
import { serdes } from '@odradek/client/serdes';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { channelTopic } from './channel-topic.ts';
import { assertPlain } from './plain.ts';

export interface ChannelOptions {
  /**
   * `earliest` also delivers the stored messages that were posted before the channel was opened.
   *
   * @defaultValue 'latest'
   */
  readonly from?: 'earliest' | 'latest';
}

const CHANNEL_OPTIONS: OptionTable<ChannelOptions> = { from: 'string' };

/** There is one partition, so that all channels receive the messages in the same order. */
const PARTITION = 0;
const POSTER_HEADER = 'odradek.channel';

/**
 * Opens a channel with the interface of BroadcastChannel. A message reaches all other channels of the same name in all
 * tabs of the origin, in the same order everywhere. In contrast to BroadcastChannel, messages are stored.
 *
 * @example
 * ```js
 * import { openBus, openChannel } from 'odradek/bus';
 *
 * const bus = await openBus({ name: 'my-app' });
 * const channel = openChannel(bus, 'news');
 * channel.onmessage = ({ data }) => console.log(data);
 * await channel.postMessage({ title: 'stored' });
 * ```
 */
export const openChannel = (bus: Bus, name: string, options?: ChannelOptions): DurableChannel =>
  new DurableChannel(bus, name, options);

/** The result of `openChannel`. */
export class DurableChannel extends EventTarget {
  readonly name: string;
  /** The topic that stores the messages, for `bus.consume` and other Kafka clients. */
  readonly topic: string;
  onmessage: ((event: MessageEvent) => void) | null = null;
  onmessageerror: ((event: MessageEvent) => void) | null = null;
  readonly #bus: Bus;
  readonly #id = crypto.randomUUID();
  readonly #consumer: Consumer;
  /**
   * Settles when the start position of the consumer is known. Messages are sent only after that, so that this channel
   * receives the replies to them.
   */
  readonly #positioned: Promise<void>;
  readonly #unsubscribe: () => void;
  #isClosed = false;

  constructor(bus: Bus, name: string, options: ChannelOptions = {}) {
    super();
    checkOptions('openChannel', options, CHANNEL_OPTIONS);
    const { from = 'latest' } = options;
    this.#bus = bus;
    this.name = name;
    this.topic = channelTopic(name);
    // If the log no longer has the consumer's position, the consumer continues at the earliest record and skips
    // nothing.
    this.#consumer = bus.newConsumer({ from: 'earliest', mayCreateTopics: true });
    this.#positioned = this.#seek(from);
    void this.#listen();
    // A listener calls the handler. So if the handler throws, the browser reports the error, and the next message still
    // arrives.
    this.addEventListener('message', (event) => this.onmessage?.(event as MessageEvent));
    this.addEventListener('messageerror', (event) => this.onmessageerror?.(event as MessageEvent));
    this.#unsubscribe = bus.cluster.status.subscribe(() => {
      if (bus.cluster.isClosed) this.close();
    });
  }

  /**
   * Sends a message to all other channels of the same name, in all tabs. Resolves when this browser's broker has stored
   * the message. You need not wait for that.
   *
   * @throws DOMException `DataCloneError` when JSON cannot represent the message, `InvalidStateError` when the channel
   * is closed. Both are thrown synchronously, as by BroadcastChannel.
   */
  postMessage(message: unknown): Promise<void> {
    if (this.#isClosed) throw new DOMException('the channel is closed', 'InvalidStateError');
    assertPlain(message);
    const value = serdes.json.serialize(message);
    const headers = [{ key: POSTER_HEADER, value: utf8Encode(this.#id) }];
    const record = { partition: PARTITION, value, headers };
    return this.#positioned.then(async () => {
      await this.#bus.producer.send(this.topic, record);
    });
  }

  /** Stops receiving. Messages that were posted are still delivered. Closing the bus closes its channels. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#unsubscribe();
    void this.#positioned.catch(() => {}).then(() => this.#consumer.close({ abandon: true }));
  }

  async #seek(from: 'earliest' | 'latest'): Promise<void> {
    const partition = { topic: this.topic, partition: PARTITION };
    await this.#consumer.assign([partition]);
    if (from === 'earliest') return;
    const [end] = await this.#bus.admin.listPartitionOffsets([partition], 'latest');
    this.#consumer.seek(partition, end!.offset);
  }

  /** An error that a retry cannot fix is reported as an unhandled rejection. */
  async #listen(): Promise<void> {
    try {
      await this.#positioned;
      while (!this.#isClosed) {
        const { records } = (await this.#consumer.poll())!;
        for (const record of records) {
          if (this.#isClosed) return;
          if (!isBy(this.#id, record)) this.#dispatch(record);
          this.#consumer.finished(record);
        }
      }
    } catch (error) {
      if (!this.#isClosed) throw error;
    }
  }

  #dispatch({ value, offset }: ConsumerRecord): void {
    const common = { origin: location.origin, lastEventId: String(offset) };
    let event: MessageEvent;
    try {
      event = new MessageEvent('message', { ...common, data: serdes.json.deserialize(value!) });
    } catch {
      // Another program has written to the topic in another format.
      event = new MessageEvent('messageerror', common);
    }
    this.dispatchEvent(event);
  }
}

const isBy = (id: string, { headers }: ConsumerRecord): boolean =>
  headers.some(({ key, value }) => key === POSTER_HEADER && value && utf8Decode(value) === id);
