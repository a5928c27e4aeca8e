/** Defines `TabBus`, the result of `openBus`: a bus on the broker in this browser, with a server, rooms and a user. */
import { preloadWorker } from '#worker-maker';
import type { Cluster, OutgoingMessage, Topic, WaitOptions } from '@odradek/client';
import { ClientClosed } from '@odradek/client/errors';
import type { Outbox } from '@odradek/client/outbox';
import { toRecord } from '@odradek/client/outgoing';
import { RESUME_OPTIONS } from '@odradek/client/resume-options';
import { WAIT_OPTIONS } from '@odradek/client/retry';
import type { AbortSignalLike } from '@odradek/ports';
import { checkOptions, rejectBadOptions } from '@odradek/ports/options';
import type { RefusedWrite, Room } from '@odradek/rooms/client';
import { IdlePreload } from '../idle-preload.ts';
import { Composed, toConsole } from '../listeners.ts';
import { isWantedBy, SELECTION_OPTIONS, toSelection } from '../mirror/selection.ts';
import type { MirrorSelection } from '../mirror/selection.ts';
import { originStorage } from '../origin-storage.ts';
import type { PageRooms } from '../rooms/page-rooms.ts';
import { pause } from '../timing.ts';
import type { SignOutOptions, SignedOut } from '../users/sign-out.ts';
import { openAsUser } from '../users/user-data.ts';
import type { UserData } from '../users/user-data.ts';
import { withFurther, type Unsent } from '../users/data-part.ts';
import type * as BusRooms from './bus-rooms.ts';
import { countRoomsOf, hasBroker, readerOf, reportRefused } from './further-buses.ts';
import { LateBus } from './late-bus.ts';
import { loaded } from './loaded.ts';
import type { OpenBusOptions } from './options.ts';
import type { UserStores } from './outbox-order.ts';
import type { ResumeOptions } from './shared-sender.ts';
import { tabSnapshotOf } from './tab-report.ts';
import type { StorageReport } from './tab-report.ts';
import type { Published, Uplink } from './uplink.ts';

/** Browsers have no event for the growth of the storage, so it is checked at this interval. */
const CHECK_MS = 5_000;
/** A page with rooms gets this long for its first messages, before the code of the broker is downloaded. */
const ROOMS_FIRST_MS = 3_000;

/**
 * The bus of one tab. `openBus` creates it. It has all functions of `Bus`. `send` and `consume` use the broker in this
 * browser, so one tab can read what another tab sends. Topics are created on first use, with one partition.
 */
export class TabBus extends LateBus {
  /** @internal Keeps Vue from wrapping this in a proxy, which would lack the private fields. */
  readonly __v_skip = true;
  /** The name that was passed to `openBus`. */
  readonly name: string;
  /** The name under which this user's data is stored. For the first user of a browser it is `name`. */
  readonly storageName: string;
  readonly #status = new Composed(() => {
    const rooms = this.#rooms?.getSnapshot();
    const ofOwn = this.broker?.uplink?.getSnapshot();
    const ofFurther = [...this.#further].flatMap((it) => it.broker?.uplink?.getSnapshot() ?? []);
    const topics = ofOwn && ofFurther.reduce(withFurther, ofOwn);
    const outbox = rooms ? this.#ofRooms!.outboxWith(rooms, topics) : topics;
    const own = { ...this.status.getSnapshot(), storage: this.#storage, rooms, outbox };
    return tabSnapshotOf(own, this.#data, this.broker?.report);
  });
  /** Returns the state of the bus. The result is the same object until something changes, as React and Svelte expect. */
  readonly getSnapshot = this.#status.getSnapshot;
  /** Calls `listener` after each change of the snapshot. Returns a function that removes the listener. */
  readonly subscribe = this.#status.subscribe;
  readonly #data: UserData;
  readonly #ofRooms: typeof BusRooms | undefined;
  /** The calls of `publish` that have not stored their message yet. */
  readonly #publishing = new Set<Promise<unknown>>();
  /** The names and patterns that were passed to `mirror`. */
  readonly #added = new Set<string>();
  readonly #checks = setInterval(() => void this.#check(), CHECK_MS);
  /** The buses of the user's further stores. */
  readonly #further = new Set<TabBus>();
  /** @internal */
  protected readonly stores: UserStores;
  #rooms: PageRooms | undefined;
  #preload: IdlePreload | undefined;
  #storage: StorageReport = { usageBytes: undefined, quotaBytes: undefined, isPersisted: false };
  #leaving: Promise<unknown> | undefined;

  /** @internal */
  static open(
    options: OpenBusOptions,
    isLate: boolean,
    ofRooms?: typeof BusRooms,
  ): Promise<TabBus> {
    const reader = readerOf(options, ofRooms?.storeReaderOf(options.rooms));
    return openAsUser<TabBus>(options, isLate, reader, async (data, main) => {
      const bus = new TabBus(
        main ? { ...options, mirror: undefined } : options,
        data,
        ofRooms,
        main,
      );
      try {
        const client = isLate ? undefined : bus.open();
        bus.#rooms = await ofRooms?.PageRooms.open(
          { ...options, url: options.rooms! },
          data,
          main && main.#rooms,
        );
        await client;
      } catch (error) {
        await bus.stop();
        throw error;
      }
      bus.#begin(isLate);
      if (main) main.#include(bus, options);
      return bus;
    });
  }

  private constructor(
    options: OpenBusOptions,
    data: UserData,
    ofRooms?: typeof BusRooms,
    main?: TabBus,
  ) {
    super(options, data.guard, ofRooms?.earlyCalls);
    this.name = options.name;
    this.storageName = data.guard.storageName;
    this.#data = data;
    this.#ofRooms = ofRooms;
    const { guard } = data;
    this.stores = main?.stores ?? {
      mayBeSeveral: () =>
        guard.user === undefined
          ? !!options.credentials
          : guard.furtherStores.some((it) => it.store.user),
      look: async () => (await data.whenFurther).lookAgain(),
      uplinks: () => [this, ...this.#further].flatMap((bus) => bus.broker?.uplink ?? []),
      report: options.onError ?? toConsole,
    };
    data.parts.push({ unsent: () => this.#unsent(), stop: () => this.stop() });
    for (const subscribe of [data.subscribe, this.changes.add]) subscribe(this.#status.changed);
  }

  /**
   * The client's `Cluster` for the server, for reading its topics directly: `new Bus(bus.server)` has all functions of
   * the client. Undefined without `upstream`. It is closed with this bus.
   */
  get server(): Cluster | undefined {
    return this.broker?.uplink?.server;
  }

  /**
   * The outbox. Its functions `refused`, `resend` and `discard` are for records that the server has refused. Undefined
   * without `upstream`.
   */
  get outbox(): Outbox | undefined {
    return this.broker?.uplink?.outbox;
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
    checkOptions('bus.publish', options, WAIT_OPTIONS);
    const uplink = this.#uplinked();
    const record = toRecord(to, message);
    const { name, keep, partitions } = typeof to === 'string' ? { name: to } : to;
    const publishing = (async () =>
      uplink.publish(name, record instanceof Promise ? await record : record, {
        signal: options?.signal,
        keep,
        partitions,
      }))();
    this.#publishing.add(publishing);
    return publishing.finally(() => this.#publishing.delete(publishing));
  }

  /**
   * Returns a room of the app, the same object for the same name. It is joined while any of its stores, loops or
   * listeners is in use. Everything but presence and signals also works offline.
   *
   * @throws RangeError when the name is invalid, or the bus was opened without a room server
   */
  room(name: string): Room {
    return this.#withRooms().room(name);
  }

  /**
   * As `onRefused` of a room, for all rooms. If nobody listens, a refusal goes to `onError`.
   *
   * @throws RangeError when the bus was opened without a room server
   */
  onRefused(listener: (write: RefusedWrite) => void): () => void {
    return this.#withRooms().onRefused(listener);
  }

  /** Resolves when the server has accepted or refused all messages that any tab has published so far, also in rooms. */
  flush(options?: WaitOptions): Promise<void> {
    const rejected = rejectBadOptions('flush', options, WAIT_OPTIONS);
    if (rejected !== undefined) return rejected;
    // The rooms also wait for the further stores.
    const flushing = this.#rooms
      ? [this.#rooms.flush(options), this.outbox?.flush(options)]
      : [this.#uplinked().outbox.flush(options), this.#data.further?.flush(options)];
    return Promise.all(flushing).then(() => {});
  }

  /**
   * Resumes sending published messages to the server, after an error has stopped it. While sending is stopped,
   * `getSnapshot().outbox.stalled` contains the error. Any tab can call this method.
   */
  resume(options?: ResumeOptions): void {
    checkOptions('bus.resume', options, RESUME_OPTIONS);
    const uplink = this.#rooms === undefined ? this.#uplinked() : this.broker?.uplink;
    if (this.#leaving !== undefined) return;
    // An application calls this after a login, which may be that of another user.
    if (this.#rooms === undefined) this.#data.guard.check();
    for (const each of [uplink, ...Array.from(this.#further, (it) => it.broker?.uplink)])
      each?.sender.resume({ acceptCluster: options?.acceptCluster });
    if (this.#rooms) this.#rooms.resume();
    else void this.#data.further?.lookAgain();
  }

  /**
   * Copies further topics of the server, as the option `mirror` of `openBus` does. Returns a function that releases
   * them. The bus updates a copy as long as any open tab wants it. After that the copy stays in the browser as it is.
   *
   * @throws RangeError when the bus was opened without `upstream`
   *
   * @example
   * ```js
   * import { openBus } from 'odradek/bus';
   *
   * const bus = await openBus({ name: 'my-app', upstream: 'ws://127.0.0.1:9094' });
   * const release = bus.mirror(['project.7.*']);
   * release();
   * await bus.close();
   * ```
   */
  mirror(topics: readonly string[] | MirrorSelection): () => void {
    if (!Array.isArray(topics)) checkOptions('bus.mirror', topics, SELECTION_OPTIONS);
    this.#uplinked();
    if (this.#leaving !== undefined) throw new ClientClosed('the bus is closed');
    const selection = toSelection(topics);
    for (const topic of selection.topics) this.#added.add(topic);
    return this.broker!.shared.want(selection);
  }

  /**
   * Whether this tab has asked for a copy of the topic. It stays true after the topic was released, so that a
   * collection goes on sending its changes to the server. `cluster.isMirrored` tells whether any tab wants it now.
   */
  isMirrored(topic: string): boolean {
    return isWantedBy([...(this.broker?.shared.wanted ?? []), { topics: [...this.#added] }], topic);
  }

  /**
   * Waits for this browser's copy of a server topic (see the `mirror` option of `openBus`). Resolves with true when the
   * copy has caught up with the server. Resolves with false if it cannot catch up now, because the page is offline, or
   * because the server does not have the topic.
   */
  async mirrored(topic: string, signal: AbortSignal): Promise<boolean> {
    const { whenCopied } = await loaded('mirrors', import('./uplink.ts'));
    return whenCopied(this, this.cluster.host.clock, topic, signal);
  }

  /**
   * Runs `work` whenever this tab is the one that leads under this name, until `signal` is aborted. The signal of `work` is
   * also aborted when another tab takes over, which can be before this tab notices. The hosts of durable actors use it.
   */
  async whileLeading(
    name: string,
    signal: AbortSignalLike,
    work: (signal: AbortSignalLike) => Promise<void>,
  ): Promise<void> {
    const { whileLeading } = await loaded('tabs', import('./leading.ts'));
    const lock = `odradek/${this.storageName}/leading/${name}`;
    return whileLeading({ lock, clock: this.cluster.host.clock, signal, work });
  }

  /**
   * Downloads the code that the start of the bus did not need. When it resolves, all features of the bus work offline
   * at their first use. The bus also does this by itself when the page is idle, so call it only to know when.
   *
   * @throws ConnectionLost when the code cannot be loaded
   */
  async preload(): Promise<void> {
    const parts = [
      this.broker?.shared.preload() ?? preloadWorker(),
      import('./local-bus.ts').then(({ preloadClient }) => preloadClient()),
      import('./uplink.ts'),
      import('./leading.ts'),
      import('./bus-rooms.ts'),
      import('@odradek/compression/portable'),
    ];
    await loaded('working offline', Promise.all(parts));
  }

  /**
   * Closes the bus in all tabs, and deletes everything that it has stored for this user: local topics, copies, the
   * outbox, and the snapshots of collections and views. It also works offline. If the page ends before the data is
   * deleted, the next `openBus` deletes the rest.
   *
   * @throws UnsentRecords when the outbox has more pending and refused records than `discardUnsent` allows. Nothing has
   * changed then.
   * @throws ConnectionLost when the user has local topics, and the code that counts their records is neither
   * loaded (see `preload`) nor reachable. `discardUnsent: true` needs no count.
   * @throws ClientClosed when the bus is closed because of another user, or is closed and cannot count the records
   *
   * @example
   * ```js
   * import { UnsentRecords, openBus } from 'odradek/bus';
   *
   * const bus = await openBus({ name: 'my-app', user: 'alice' });
   * try {
   *   await bus.signOut();
   * } catch (error) {
   *   if (!(error instanceof UnsentRecords)) throw error;
   *   if (confirm(`Delete ${error.count} unsent changes?`)) await bus.signOut({ discardUnsent: error.count });
   * }
   * ```
   */
  signOut(options?: SignOutOptions): Promise<SignedOut> {
    return this.#data.signOut(options);
  }

  /** @internal */
  protected leave(): Promise<unknown> {
    this.#preload?.close();
    clearInterval(this.#checks);
    return (this.#leaving ??= Promise.resolve(this.#rooms?.stop()));
  }

  #include(further: TabBus, options: OpenBusOptions): void {
    this.#further.add(further);
    further.subscribe(this.#status.changed);
    further.#data.guard.closed.addEventListener('abort', () => {
      this.#further.delete(further);
      this.#status.changed();
    });
    this.#status.changed();
    if (further.outbox) void reportRefused(further.outbox, options);
  }

  #begin(isLate: boolean): void {
    const { clock } = this.cluster.host;
    this.#rooms?.subscribe(this.#status.changed);
    this.onLocalTopic = this.#rooms && this.#ofRooms!.watchLocalTopics(this.#rooms);
    void this.#check();
    this.#preload = new IdlePreload({
      clock,
      load: () => this.preload(),
      whenQuiet: () =>
        isLate
          ? pause(ROOMS_FIRST_MS).then(() => this.#rooms?.front.flush())
          : Promise.allSettled([this.producer.flush(), ...this.#publishing]),
    });
  }

  async #check(): Promise<void> {
    const [{ usage, quota, isPersisted }] = await Promise.all([
      originStorage(),
      this.broker?.report.check(),
    ]);
    this.#storage = { usageBytes: usage, quotaBytes: quota, isPersisted };
    this.#status.changed();
  }

  /** What other tabs, which may have been opened with other options, have left in the outboxes. */
  async #unsent(): Promise<Unsent[]> {
    const name = this.storageName;
    await Promise.allSettled(this.#publishing);
    if (!navigator.locks || (this.#data.guard.options.register.failure && this.#rooms)) return [];
    const ofTopics =
      (this.opening ?? (await hasBroker(name)))
        ? await this.open().then(() => this.broker!.unsent(this.cluster))
        : [];
    return this.#rooms ? ofTopics : [...ofTopics, ...(await countRoomsOf(name))];
  }

  #uplinked(): Uplink {
    if (this.broker?.uplink !== undefined) return this.broker.uplink;
    throw new RangeError(
      this.#rooms === undefined
        ? 'the bus has no server: open it with `upstream`'
        : 'the server of this bus has rooms: use `publish`, `timeline` and `rows` of `bus.room(name)`',
    );
  }

  #withRooms(): PageRooms {
    if (this.#rooms !== undefined) return this.#rooms;
    throw new RangeError(
      'the bus has no room server: pass its address, such as "/bus", as `rooms`',
    );
  }
}
