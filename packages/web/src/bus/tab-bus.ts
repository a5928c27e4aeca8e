/**
 * Defines `TabBus`, the client through which a tab uses the broker that runs in the browser and is shared by all tabs.
 * `TabBus` extends `Bus`, the general client class of packages/client, in two ways: it creates topics on first use, and
 * it adds methods such as `publish` and `flush` for sending records to a remote server.
 */
import { Bus, toRecord } from '@odradek/client';
import type {
  Cluster,
  ConsumeOptions,
  Consumption,
  OutgoingMessage,
  Topic,
  WaitOptions,
} from '@odradek/client';
import type { Outbox } from '@odradek/client/outbox';
import type { SharedBroker } from '../worker/share-broker.ts';
import type { ResumeOptions } from './sender-election.ts';
import { TabReport } from './tab-report.ts';
import type { TabBusSnapshot } from './tab-report.ts';
import type { Published, Uplink } from './uplink.ts';
import { whenCopied } from './when-copied.ts';

export interface TabBusParts {
  readonly name: string;
  readonly local: Cluster;
  readonly shared: SharedBroker;
  readonly uplink: Uplink | undefined;
}

/**
 * The bus of one tab. `openBus` creates it. It has all functions of `Bus`. `send` and `consume` use the broker in this
 * browser, so one tab can read what another tab sends. Topics are created on first use, with one partition.
 */
export class TabBus extends Bus {
  /** The name that was passed to `openBus`. */
  readonly name: string;
  readonly #shared: SharedBroker;
  readonly #uplink: Uplink | undefined;
  readonly #report: TabReport;
  #leaving: Promise<void> | undefined;

  constructor({ name, local, shared, uplink }: TabBusParts) {
    super(local, { mayCreateTopics: true });
    this.name = name;
    this.#shared = shared;
    this.#uplink = uplink;
    this.#report = new TabReport({ name, shared, status: this.status, uplink });
  }

  /**
   * The client's `Cluster` for the server, for reading its topics directly: `new Bus(bus.server)` has all functions of
   * the client. Undefined without `upstream`. It is closed with this bus.
   */
  get server(): Cluster | undefined {
    return this.#uplink?.server;
  }

  /**
   * The outbox. Its functions `refused`, `resend` and `discard` are for records that the server has refused. Undefined
   * without `upstream`.
   */
  get outbox(): Outbox | undefined {
    return this.#uplink?.outbox;
  }

  /** Reads a topic of this origin's broker, as `Bus.consume` does. A topic that does not exist is created. */
  override consume<K, V>(
    from: Topic<never, never, K, V> | string,
    options: ConsumeOptions = {},
  ): Consumption<K, V> {
    return super.consume(from, { mayCreateTopics: true, ...options });
  }

  /**
   * Sends a message to a topic of the server, once and in order, now or as soon as the server can be reached. Resolves
   * when this browser's broker has stored the message. After that the tab can be closed, and another tab or the next
   * start sends the message. `settled()` of the result waits for the server.
   *
   * If the server does not have the topic, the topic is created. If `to` is a result of `topic()`, its settings are
   * used. If `to` is only a name, the server's default settings are used.
   *
   * Unlike `publish`, `send` does not reach the server. It is for messages between the tabs of this browser.
   *
   * @throws RangeError when the bus was opened without `upstream`
   * @throws OutboxFull when too many messages wait for the server
   *
   * @example
   * ```js
   * import { openBus } from 'odradek/bus';
   *
   * const bus = await openBus({ name: 'my-app', upstream: 'ws://127.0.0.1:9094' });
   * const order = await bus.publish('orders', { key: '42', value: { total: 5 } });
   * const { state } = await order.settled();
   * console.log(state); // 'sent', or 'refused' with a reason
   * await bus.close();
   * ```
   */
  async publish<K, V>(
    to: Topic<K, V, unknown, unknown> | string,
    message: OutgoingMessage<NoInfer<K>, NoInfer<V>>,
    options?: WaitOptions,
  ): Promise<Published> {
    const uplink = this.#uplinked();
    const record = toRecord(to, message);
    const { name, keep, partitions } = typeof to === 'string' ? { name: to } : to;
    return uplink.publish(name, record instanceof Promise ? await record : record, {
      ...options,
      keep,
      partitions,
    });
  }

  /** Resolves when the server has accepted or refused all messages that any tab has published so far. */
  flush(options?: WaitOptions): Promise<void> {
    return this.#uplinked().outbox.flush(options);
  }

  /**
   * Resumes sending published messages to the server, after an error has stopped it. While sending is stopped,
   * `getSnapshot().outbox.stalled` contains the error. Any tab can call this method.
   */
  resume(options?: ResumeOptions): void {
    this.#uplinked().senderElection.resume(options);
  }

  /**
   * Waits for this browser's copy of a server topic (see the `mirror` option of `openBus`). Resolves with true when the
   * copy has caught up with the server. Resolves with false if it cannot catch up now, because the page is offline, or
   * because the server does not have the topic.
   */
  mirrored(topic: string, signal: AbortSignal): Promise<boolean> {
    return whenCopied(this, this.cluster.host.clock, topic, signal);
  }

  /**
   * Returns the state of the bus. The result is the same object until something changes, as React and Svelte expect.
   */
  readonly getSnapshot = (): TabBusSnapshot => this.#report.getSnapshot();

  /** Calls `listener` after each change of the snapshot. Returns a function that removes the listener. */
  readonly subscribe = (listener: () => void): (() => void) => this.#report.subscribe(listener);

  /**
   * Closes the bus of this tab. Other tabs continue. Published messages that are not sent yet are sent by another tab,
   * or after the next start.
   */
  override close(): Promise<void> {
    return (this.#leaving ??= this.#leave());
  }

  async #leave(): Promise<void> {
    this.#report.close();
    await this.#uplink?.close();
    await super.close();
    await this.#shared.close();
  }

  #uplinked(): Uplink {
    if (this.#uplink === undefined)
      throw new RangeError('the bus has no server: open it with `upstream`');
    return this.#uplink;
  }
}
