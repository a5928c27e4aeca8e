/**
 * A `Bus` on the broker in this browser that loads its client and starts its worker (local-bus.ts) at the first use.
 * Only its `cluster` is there from the beginning, because other classes need that at once.
 */
import type { Bus, BusSnapshot, BusStatus, CloseOptions, Cluster, Producer } from '@odradek/client';
import { CLOSE_OPTIONS } from '@odradek/client/close-options';
import type { ClusterProtocol } from '@odradek/client/cluster-base';
import { consumeOptions } from '@odradek/client/consume-options';
import { asyncDispose } from '@odradek/ports';
import type { Dial } from '@odradek/ports';
import { checkOptions } from '@odradek/ports/options';
import { createBrowserClientHost } from '../client-host.ts';
import { Listeners } from '../listeners.ts';
import type { UserGuard } from '../users/user-guard.ts';
import { HOSTED_ENDPOINT } from '../worker/endpoint.ts';
import { loadedAtLast } from './loaded.ts';
import type * as LocalBus from './local-bus.ts';
import type { LocalBroker } from './local-bus.ts';
import type { OpenBusOptions } from './options.ts';
import type { UserStores } from './outbox-order.ts';
import { PatientCluster } from './patient-cluster.ts';
import type { EarlyCalls, earlyCalls } from './stand-in.ts';

/** The status of a client that has not been needed yet. Nothing is wrong with its connection. */
const UNUSED: BusSnapshot = {
  ...{ connection: 'connected', lastError: undefined },
  ...{ producer: 'idle', consumers: [] },
};

const loadLocalBus = (): Promise<typeof LocalBus> =>
  loadedAtLast('the broker', () => import('./local-bus.ts'));

// oxlint-disable-next-line typescript/no-unsafe-declaration-merging -- the class defines each member
export interface LateBus extends Bus {}

// oxlint-disable-next-line typescript/no-unsafe-declaration-merging -- see the interface
export abstract class LateBus {
  /** The connection to the broker in this browser. */
  readonly cluster: Cluster;
  /** @internal There as soon as the worker is. */
  protected broker: LocalBroker | undefined;
  /** Resolves when the broker has answered. Undefined before the first use, and after a failure. */
  protected opening: Promise<Bus> | undefined;
  protected onLocalTopic: ((topic: string) => void) | undefined;
  /** @internal */
  protected abstract readonly stores: UserStores;
  protected readonly changes = new Listeners();
  readonly #options: OpenBusOptions;
  readonly #guard: UserGuard;
  readonly #earlyCalls: typeof earlyCalls | undefined;
  readonly #unusedStatus = {
    getSnapshot: () => this.#client?.status.getSnapshot() ?? UNUSED,
    subscribe: (listener) => {
      const unsubscribe = this.changes.add(() => listener(this.status.getSnapshot()));
      return Object.assign(unsubscribe, { unsubscribe });
    },
  } as BusStatus;
  #starting: Promise<LocalBroker> | undefined;
  #client: Bus | undefined;

  /** @internal */
  protected constructor(options: OpenBusOptions, guard: UserGuard, early?: typeof earlyCalls) {
    const { secure, network } = options;
    this.#options = options;
    this.#guard = guard;
    this.#earlyCalls = early;
    const dial: Dial = async (endpoint, signal) => {
      void this.open();
      return (await this.#starting!).shared.clientHost.dial(endpoint, signal);
    };
    const protocol: ClusterProtocol = {
      metadataApi: {} as ClusterProtocol['metadataApi'],
      connect: async (...target) => {
        // A `close` during the download must find the bus opening.
        void this.open();
        const { kafkaProtocol } = await loadLocalBus();
        Object.assign(protocol.metadataApi, kafkaProtocol.metadataApi);
        return kafkaProtocol.connect(...target);
      },
    };
    const host = createBrowserClientHost(secure === undefined ? {} : { secure });
    this.cluster = new PatientCluster(
      { ...host, dial: network?.through('tabs', dial) ?? dial },
      { bootstrap: [HOSTED_ENDPOINT] },
      protocol,
      guard.storageName,
      () => this.broker,
    );
  }

  /** @internal Closes the subclass's own parts, when the application's handlers have ended. */
  protected abstract leave(): Promise<unknown>;

  /** Whether the broker in this browser can be reached, and the states of producer and consumers. */
  get status(): BusStatus {
    return this.#client?.status ?? this.#unusedStatus;
  }

  /** Creates topics in this browser, and does everything else that administrators do. */
  get admin(): Bus['admin'] {
    return this.#target.admin;
  }

  /** The producer behind `send`, for records whose keys and values are bytes. */
  get producer(): Producer {
    return this.#target.producer;
  }

  /** Writes to a topic of this origin's broker, as `Bus.send` does. The message does not reach any server. */
  readonly send: Bus['send'] = async (to, message, options) => {
    this.onLocalTopic?.(typeof to === 'string' ? to : to.name);
    return this.#target.send(to, message, options);
  };

  /** Reads a topic of this origin's broker, as `Bus.consume` does. A topic that does not exist is created. */
  readonly consume: Bus['consume'] = (from, options) => {
    checkOptions('bus.consume', options, consumeOptions());
    this.onLocalTopic?.(typeof from === 'string' ? from : from.name);
    return this.#target.consume(from, { mayCreateTopics: true, ...options });
  };

  /** Reads a topic of this origin's broker as a queue, as `Bus.queue` does. */
  readonly queue: Bus['queue'] = (from, options) => this.#target.queue(from, options);

  /** As `Bus.newConsumer`. */
  readonly newConsumer: Bus['newConsumer'] = (options) => this.#target.newConsumer(options);

  /** As `Bus.coordination`. */
  readonly coordination: Bus['coordination'] = async (options) =>
    (await this.open()).coordination(options);

  /**
   * Closes the bus of this tab, as `Bus.close` does. Other tabs continue. Published messages that are not sent yet are
   * sent by another tab, or after the next start.
   */
  close(options?: CloseOptions): Promise<void> {
    checkOptions('bus.close', options, CLOSE_OPTIONS);
    // The client's own result tells whether a handler awaits it.
    const close = (): Promise<void> => this.#client?.close(options) ?? this.stop();
    // Calls that wait for the client come first.
    return this.#client || !this.opening ? close() : this.opening.then(close, close);
  }

  /** For `await using`: the same as `close`. */
  [asyncDispose](): Promise<void> {
    return this.close();
  }

  protected open(): Promise<Bus> {
    if (this.opening !== undefined) return this.opening;
    this.opening = (this.#starting = this.#start()).then((broker) =>
      broker.open(this.cluster, this.#options, this.stores, {
        before: () => this.leave(),
        after: () => this.stop(),
      }),
    );
    this.opening
      .then((client) => (this.#client = client))
      .then(
        ({ status }) => {
          for (const each of [status, this.broker!.uplink]) each?.subscribe(this.changes.call);
          this.changes.call();
        },
        () => {
          void this.broker?.stop();
          this.broker = this.opening = undefined;
        },
      );
    return this.opening;
  }

  /** Unlike `close`, this does not wait for the application's handlers: no further record may be read or written. */
  protected async stop(): Promise<void> {
    this.cluster.close();
    this.#client?.close({ timeoutMs: 0 }).catch(() => {});
    await Promise.all([this.leave(), this.broker?.stop()]);
    this.#guard.close();
  }

  get #target(): EarlyCalls {
    return this.#client ?? this.#earlyCalls!(this.open(), this.changes.add);
  }

  async #start(): Promise<LocalBroker> {
    const { failure } = this.#guard.options.register;
    if (failure !== undefined) throw failure;
    const { Bus, LocalBroker } = await loadLocalBus();
    // For `instanceof`.
    Object.setPrototypeOf(LateBus.prototype, Bus.prototype);
    this.broker = await LocalBroker.start(this.#options, this.#guard, () => this.cluster.isClosed);
    this.broker.report.subscribe(this.changes.call);
    return this.broker;
  }
}
