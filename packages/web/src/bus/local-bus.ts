/** The part of a tab's bus that needs the broker in this browser: its worker, a client of it, and the outbox for topics. */
import { makeWorker } from '#worker-maker';
import type { Cluster } from '@odradek/client';
import { Bus } from '@odradek/client/bus';
import { kafkaProtocol } from '@odradek/client/cluster';
import { ClientClosed } from '@odradek/client/errors';
import { preloadClient } from '@odradek/client/preload';
import { ErrorCode } from '@odradek/protocol/core';
import { AllWishes } from '../mirror/all-wishes.ts';
import { toSelection } from '../mirror/selection.ts';
import type { Unsent } from '../users/data-part.ts';
import type { UserGuard } from '../users/user-guard.ts';
import { shareWithoutPreload } from '../worker/share-broker.ts';
import type { SharedBroker } from '../worker/share-broker.ts';
import { BrokerReport } from './broker-report.ts';
import { loaded } from './loaded.ts';
import type { OpenBusOptions } from './options.ts';
import type { UserStores } from './outbox-order.ts';
import { untilOpen } from './until-open.ts';
import type { Uplink } from './uplink.ts';

export { Bus, kafkaProtocol, preloadClient };

const OUTBOX_TOPIC = 'odradek.outbox';
/** The options of `openBus` that are not for the worker. */
const OF_PAGE = [
  ...['upstream', 'rooms', 'mirror', 'credentials', 'user', 'userOfToken'],
  ...['persist', 'network', 'onError', 'transport'],
];

export class LocalBroker {
  readonly shared: SharedBroker;
  readonly wishes: AllWishes;
  readonly report: BrokerReport;
  uplink: Uplink | undefined;
  readonly #guard: UserGuard;
  #stopping: Promise<void> | undefined;

  /** Starts this tab's worker, unless the bus is closed by then. */
  static async start(
    given: OpenBusOptions,
    guard: UserGuard,
    isClosed: () => boolean,
  ): Promise<LocalBroker> {
    const { upstream, mirror, credentials, config, storage } = given;
    // A bus with a server can mirror even if this tab wants nothing yet. A member of a cluster cannot.
    const canMirror = upstream !== undefined && (mirror ?? !config?.['controller.quorum.voters']);
    const worker = given.worker ?? (await makeWorker('tab', storage));
    if (isClosed()) throw new ClientClosed('the bus is closed');
    const shared = shareWithoutPreload({
      ...Object.fromEntries(Object.entries(given).filter(([name]) => !OF_PAGE.includes(name))),
      name: guard.storageName,
      ...(worker && { worker }),
      ...(canMirror && { mirror: { ...toSelection(mirror ?? []), upstream } }),
      ...(canMirror && credentials && { credentials: guard.credentials }),
    });
    return new LocalBroker(shared, guard);
  }

  private constructor(shared: SharedBroker, guard: UserGuard) {
    this.shared = shared;
    this.#guard = guard;
    this.wishes = new AllWishes(guard.storageName);
    void this.wishes.refresh();
    this.report = new BrokerReport(guard.storageName, shared);
    // The broker starts again when the storage was cleared or erased.
    shared.subscribe(() => guard.checkRegister());
  }

  /** Resolves when the broker answers. When the result is closed, `closing` runs around its own parts. */
  async open(
    local: Cluster,
    { upstream, network, credentials }: OpenBusOptions,
    stores: UserStores,
    closing: Readonly<Record<'before' | 'after', () => Promise<unknown>>>,
  ): Promise<Bus> {
    const guard = this.#guard;
    await untilOpen(local.host.clock, this.shared, async () => {
      await local.metadata({ topics: [] });
      if (upstream === undefined) return;
      const { Uplink } = await loaded('the connection to the server', import('./uplink.ts'));
      const server = { name: guard.storageName, local, upstream, network, stores };
      this.uplink = await Uplink.open({ ...server, credentials: credentials && guard.credentials });
    });
    guard.checkRegister();
    void this.report.check();
    const { uplink } = this;
    return new (class extends Bus {
      protected override async closeParts(): Promise<void> {
        await closing.before();
        await uplink?.close();
        await super.closeParts();
        await closing.after();
      }
    })(local, { mayCreateTopics: true });
  }

  /** The tab that runs the broker may be changing. */
  unsent(local: Cluster): Promise<Unsent[]> {
    return untilOpen(local.host.clock, this.shared, async () => {
      // Other tabs may have been opened with `upstream`.
      const { topics } = await local.metadata({ topics: [OUTBOX_TOPIC] });
      if (topics[0]?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return [];
      return [await (await loaded('the outbox', import('./uplink.ts'))).countUnsent(local)];
    });
  }

  stop(): Promise<void> {
    this.report.close();
    this.wishes.close();
    this.uplink?.server.close();
    return (this.#stopping ??= this.shared.close());
  }
}
