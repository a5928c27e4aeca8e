/** Computes state, for example a sum, from the events of a topic, and keeps the state up to date. */
import type { Message, Topic } from '@odradek/client';
import { asError } from '@odradek/client/errors';
import { topic as describeTopic } from '@odradek/client/topic';
import { asyncDispose } from '@odradek/ports';
import { LayeredTopic } from './layered-topic.ts';
import type { RefusedChange } from './refused-change.ts';
import { Snapshots } from './snapshots.ts';
import { assertReadable } from './state-bus.ts';
import type { StateBus } from './state-bus.ts';
import type { TopicPosition } from './topic-follower.ts';

export interface ViewOptions<K, V, State> {
  /**
   * The bus of the page, from `openBus`, or a client, from `connect`. With a promise the page need not wait until the
   * bus is open.
   */
  readonly bus: StateBus | Promise<StateBus>;
  readonly topic: Topic<K, V> | string;
  /** The state before the first event. */
  readonly initial: State;
  /**
   * Returns the state after an event. It must not change the old state, and must return the same result for the same
   * events. It is also called for events that this browser has published, but that have not arrived in the topic yet.
   * These events have the offset -1.
   */
  readonly reduce: (state: State, event: Message<K, V>) => State;
  /**
   * A label for the state that is stored in the browser. If the stored state has a different version, the state is
   * computed from all events again. The default is the source text of `reduce`, so an edit of `reduce` itself changes
   * the version, but an edit of a function that it calls does not. If such an edit changes the results of `reduce`, set
   * a new version yourself.
   */
  readonly version?: string;
  /** Is called when the server has refused an event. The state is then computed without it. */
  readonly onRefused?: (event: RefusedChange<K, V>) => void;
  /**
   * Is called for a record that cannot be decoded as the topic's definition requires, or for which `reduce` throws. The
   * record is ignored.
   */
  readonly onInvalid?: (error: Error) => void;
}

/** Reading this many records at the start takes little time. */
const EVENTS_PER_SNAPSHOT = 1_000;

/**
 * Computes state from the events of a topic, and keeps it up to date. When this browser publishes an event, the event
 * is applied to the state at once, even offline. The state is stored in the browser, so the next start reads only the
 * events that came later.
 *
 * The events must stay in the topic for as long as new readers need them: use `keep: 'forever'`.
 *
 * @throws RangeError when the bus has a server, and the topic is not in the `mirror` option of `openBus`
 *
 * @example
 * ```ts
 * import { openBus, topic } from 'odradek/bus';
 * import { view } from 'odradek/state';
 *
 * const sales = topic<string, { price: number }>('sales', { keep: 'forever' });
 * const bus = await openBus({ name: 'shop', upstream: '127.0.0.1:9094', mirror: ['sales'] });
 * const revenue = view({ bus, topic: sales, initial: 0, reduce: (sum, { value }) => sum + value.price });
 *
 * revenue.subscribe(() => console.log(revenue.getSnapshot()));
 * await bus.publish(sales, { value: { price: 12.5 } });
 * ```
 */
export const view = <K, V, State>(options: ViewOptions<K, V, State>): View<State> =>
  new TopicView(options);

/** The result of `view`. React's `useSyncExternalStore` accepts `subscribe` and `getSnapshot`. */
export interface View<State> {
  /** The present state. It is the same object until an event changes it. */
  readonly getSnapshot: () => State;
  /** Calls `listener` after each change. Returns a function that removes the listener. */
  readonly subscribe: (listener: () => void) => () => void;
  /**
   * Resolves when the topic was read to its end. If you passed a promise as the `bus` option and that promise rejects,
   * `ready` rejects, too.
   */
  readonly ready: Promise<void>;
  close(): Promise<void>;
}

class TopicView<K, V, State> implements View<State>, AsyncDisposable {
  readonly ready: Promise<void>;
  readonly #options: ViewOptions<K, V, State>;
  readonly #topic: Topic<K, V | null>;
  readonly #id: string;
  #snapshots: Snapshots | undefined;
  readonly #listeners = new Set<() => void>();
  readonly #layers: Promise<LayeredTopic<K, V>>;
  /** The state without unsent events. */
  #stored: State;
  #present: State;
  /** The number of events since the last snapshot. */
  #events = 0;
  #isClosed = false;

  constructor(options: ViewOptions<K, V, State>) {
    const { bus, initial, reduce, version = String(reduce) } = options;
    this.#options = options;
    this.#topic = (
      typeof options.topic === 'string' ? describeTopic(options.topic) : options.topic
    ) as Topic<K, V | null>;
    if (!(bus instanceof Promise)) assertReadable(bus, this.#topic.name);
    this.#id = `view/${this.#topic.name}/${version}`;
    this.#stored = initial;
    this.#present = initial;
    let resolveReady!: () => void;
    const read = new Promise<void>((resolve) => (resolveReady = resolve));
    this.#layers = this.#open(resolveReady);
    this.ready = this.#layers.then(() => read);
    this.ready.catch(() => {});
  }

  readonly getSnapshot = (): State => this.#present;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  async close(): Promise<void> {
    this.#isClosed = true;
    (await this.#layers.catch(() => undefined))?.close();
    await this.#snapshots?.close();
  }

  [asyncDispose](): Promise<void> {
    return this.close();
  }

  async #open(ready: () => void): Promise<LayeredTopic<K, V>> {
    const { initial, onRefused, onInvalid } = this.#options;
    const bus = await this.#options.bus;
    assertReadable(bus, this.#topic.name);
    this.#snapshots = bus.name === undefined ? undefined : new Snapshots(bus.name);
    const nowMs = (): number => bus.cluster.host.clock.wallTimeMs();
    const snapshot = await this.#snapshots?.load(this.#id);
    if (snapshot !== undefined) this.#stored = snapshot.parts[0] as State;
    const layers = new LayeredTopic<K, V>(
      bus,
      this.#topic,
      {
        received: (events) => {
          for (const event of events) this.#stored = this.#after(this.#stored, event);
          this.#events += events.length;
          if (this.#events >= EVENTS_PER_SNAPSHOT) this.#store(layers.position, nowMs());
        },
        restarted: () => (this.#stored = initial),
        unsentAdded() {},
        unsentRemoved() {},
        changed: () => this.#changed(layers),
        ready,
        refused: (event) => onRefused?.(event),
        invalid: (error) => onInvalid?.(asError(error)),
      },
      snapshot?.position,
    );
    this.#changed(layers);
    return layers;
  }

  #after(state: State, event: Message<K, V | null>): State {
    try {
      return this.#options.reduce(state, event as Message<K, V>);
    } catch (error) {
      this.#options.onInvalid?.(asError(error));
      return state;
    }
  }

  #changed(layers: LayeredTopic<K, V>): void {
    let present = this.#stored;
    for (const event of layers.unsent.values()) present = this.#after(present, event);
    if (this.#isClosed || Object.is(present, this.#present)) return;
    this.#present = present;
    for (const listener of [...this.#listeners]) listener();
  }

  /** If the browser refuses to store the state, the next start reads more events. */
  #store(position: TopicPosition | undefined, atMs: number): void {
    if (position === undefined) return;
    this.#events = 0;
    void this.#snapshots
      ?.save(this.#id, { position, atMs }, new Map([[0, this.#stored]]), undefined)
      .catch(() => {});
  }
}
