/** Computes state, for example a sum, from the events of a topic, and keeps the state up to date. */
import type { Message, Topic } from '@odradek/client';
import { asError } from '@odradek/client/errors';
import { topic as describeTopic } from '@odradek/client/topic';
import { asyncDispose } from '@odradek/ports';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { callGuarded, guardedOption, report } from './guarded.ts';
import { LayeredTopic } from './layered-topic.ts';
import type { RefusedChange } from './refused-change.ts';
import { formatsOf, Snapshots } from './snapshots.ts';
import { assertReadable } from './state-bus.ts';
import type { RoomBus, StateBus } from './state-bus.ts';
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
   * a new version yourself. If the topic has a schema or a serde of your own, the state is stored only if you set a
   * version. Change it whenever you change the schema or the serde.
   */
  readonly version?: string;
  /** Is called when the server has refused an event. The state is then computed without it. */
  readonly onRefused?: (event: RefusedChange<K, V>) => void;
  /**
   * Is called for a record that cannot be decoded as the topic's definition requires, or for which `reduce` throws. The
   * record is ignored. Without this function, the first errors are written to the console.
   */
  readonly onInvalid?: (error: Error) => void;
}

/** An event of a room. Its partition is -1. */
export interface RoomEvent<V> extends Message<string, V> {
  /** The id of the user who has written it, verified by the server. */
  readonly author: string | null;
}

/** The options of a view of one room. Its state is not stored: it is computed from the browser's copy at each start. */
export interface RoomViewOptions<V, State> extends Omit<
  ViewOptions<string, V, State>,
  'bus' | 'reduce' | 'version'
> {
  /** A bus or a client that is connected to a room server, or a promise of one. */
  readonly bus: RoomBus | Promise<RoomBus>;
  /** The name of the room. */
  readonly room: string;
  /** As `reduce` of a view of a topic. */
  readonly reduce: (state: State, event: RoomEvent<V>) => State;
}

const VIEW_OPTIONS: OptionTable<
  ViewOptions<unknown, unknown, unknown> | RoomViewOptions<unknown, unknown>
> = {
  bus: 'object',
  room: 'string',
  topic: ['string', 'object'],
  initial: 'any',
  reduce: 'function',
  version: ['string', 'number'],
  onRefused: 'function',
  onInvalid: 'function',
};

/** Reading this many records at the start takes little time. */
const EVENTS_PER_SNAPSHOT = 1_000;
const DEFAULT_FORMATS = 'string,json';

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
export function view<K, V, State>(options: ViewOptions<K, V, State>): View<State>;
/** Computes state from the events that one room has in a topic. The state is `initial` again if the right to read ends. */
export function view<V, State>(options: RoomViewOptions<V, State>): View<State>;
export function view(options: object): View<unknown> {
  checkOptions('view', options, VIEW_OPTIONS);
  return new TopicView(options as ViewOptions<unknown, unknown, unknown>);
}

/** The result of `view`. React's `useSyncExternalStore` accepts `subscribe` and `getSnapshot`. */
export interface View<State> {
  /** The present state. It is the same object until an event changes it. */
  readonly getSnapshot: () => State;
  /** Calls `listener` after each change. Returns a function that removes the listener. */
  readonly subscribe: (listener: () => void) => () => void;
  /**
   * Resolves when the topic was read to its end. Offline, that is the end of this browser's copy. Rejects if the topic
   * cannot be read, for example for lack of rights, or if a promise in the option `bus` rejects.
   */
  readonly ready: Promise<void>;
  close(): Promise<void>;
}

/** Settles `ready`. */
interface Ending {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

class TopicView<K, V, State> implements View<State>, AsyncDisposable {
  readonly ready: Promise<void>;
  readonly #options: ViewOptions<K, V, State>;
  readonly #topic: Topic<K, V | null>;
  /** The id of the snapshot. Undefined if no snapshot could be trusted. */
  readonly #id: string | undefined;
  readonly #invalid: (error: Error) => void;
  /** Whether the state was computed again since the last snapshot. */
  #hasRestarted = false;
  #snapshots: Snapshots | undefined;
  readonly #listeners = new Set<() => void>();
  readonly #layers: Promise<{ close(): void }>;
  /** The state without unsent events. */
  #stored: State;
  #present: State;
  /** The number of events since the last snapshot. */
  #events = 0;
  #isClosed = false;

  constructor(options: ViewOptions<K, V, State>) {
    const { bus, initial, reduce, version } = options;
    this.#options = options;
    this.#topic = (
      typeof options.topic === 'string' ? describeTopic(options.topic) : options.topic
    ) as Topic<K, V | null>;
    const hasRoom = 'room' in options;
    if (!hasRoom && !(bus instanceof Promise)) assertReadable(bus, this.#topic.name);
    const formats = formatsOf(this.#topic.key, this.#topic.value);
    const label = formats === undefined || formats === DEFAULT_FORMATS ? '' : `${formats}/`;
    if (formats !== undefined || version !== undefined)
      this.#id = `view/${this.#topic.name}/${label}${version ?? String(reduce)}`;
    this.#invalid = guardedOption(
      'onInvalid',
      options.onInvalid,
      `an event of ${this.#topic.name} is ignored`,
    );
    this.#stored = initial;
    this.#present = initial;
    let ending!: Ending;
    const read = new Promise<void>((resolve, reject) => (ending = { resolve, reject }));
    const refused = guardedOption(
      'onRefused',
      options.onRefused,
      `an event of ${this.#topic.name} was refused`,
    );
    this.#layers = hasRoom ? this.#openRoom(ending, refused) : this.#open(ending, refused);
    this.ready = Promise.all([this.#layers, read]).then(() => {});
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

  async #openRoom(
    { resolve, reject }: Ending,
    refused: (event: RefusedChange<K, V>) => void,
  ): Promise<{ close(): void }> {
    const { bus, room, initial } = this.#options as unknown as RoomViewOptions<V, State>;
    const [opened, { reduceRoom }] = await Promise.all([bus, import('./room/index.ts')]);
    return reduceRoom<State>(
      { bus: opened, room, topic: this.#topic as Topic<string, unknown>, initial },
      {
        reduce: (state, event) => this.#after(state, event as Message<K, V>),
        changed: (state) => this.#show(state),
        ready: resolve,
        failed: reject,
        refused: refused as (event: RefusedChange) => void,
        invalid: (error) => this.#invalid(asError(error)),
        report,
      },
    );
  }

  async #open(
    { resolve, reject }: Ending,
    refused: (event: RefusedChange<K, V>) => void,
  ): Promise<LayeredTopic<K, V>> {
    const { initial } = this.#options;
    const bus = await this.#options.bus;
    assertReadable(bus, this.#topic.name);
    this.#snapshots = this.#id === undefined ? undefined : Snapshots.of(bus);
    const nowMs = (): number => bus.cluster.host.clock.wallTimeMs();
    const snapshot = await this.#snapshots?.load(this.#id!);
    if (snapshot !== undefined) this.#stored = snapshot.parts[0] as State;
    const layers = new LayeredTopic<K, V>(
      bus,
      this.#topic,
      {
        received: (events) => {
          for (const event of events)
            if ('error' in event) this.#invalid(asError(event.error));
            else this.#stored = this.#after(this.#stored, event.message);
          this.#events += events.length;
          if (this.#events >= EVENTS_PER_SNAPSHOT && !layers.hasPassedPending)
            this.#store(layers.position, nowMs());
        },
        restarted: () => {
          this.#stored = initial;
          this.#hasRestarted = true;
        },
        unsentAdded() {},
        unsentRemoved() {},
        changed: () => this.#changed(layers),
        ready: resolve,
        failed: reject,
        refused,
        invalid: (error) => this.#invalid(asError(error)),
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
      this.#invalid(asError(error));
      return state;
    }
  }

  #changed(layers: LayeredTopic<K, V>): void {
    let present = this.#stored;
    for (const event of layers.unsent.values()) present = this.#after(present, event);
    this.#show(present);
  }

  #show(present: State): void {
    if (this.#isClosed || Object.is(present, this.#present)) return;
    this.#present = present;
    for (const listener of [...this.#listeners]) callGuarded('a listener of a view', listener);
  }

  /** If the browser refuses to store the state, the next start reads more events. */
  #store(position: TopicPosition | undefined, atMs: number): void {
    if (position === undefined) return;
    this.#events = 0;
    void this.#snapshots
      ?.save(
        this.#id!,
        { position, atMs },
        new Map([[0, this.#stored]]),
        undefined,
        this.#hasRestarted,
      )
      .catch(() => {});
    this.#hasRestarted = false;
  }
}
