/**
 * In the demo, several people share a board of cards. A `Session` holds the state of one browser tab: the board, the
 * list of people, the status of the brokers, and the tab's Kafka client.
 */
import { Bus } from '@odradek/client';
import type { Cluster } from '@odradek/client';
import { messageOf } from '@odradek/client/errors';
import { BusNetwork, openBus } from '@odradek/web/bus';
import type { TabBus, TabBusSnapshot } from '@odradek/web/bus';
import { SharedCluster, clusterWorker } from '@odradek/web/shared-cluster';
import type { ClusterOrder, SharedBrokerState } from '@odradek/web/shared-cluster';
import { ActivityLog } from '../board/activities.ts';
import { Board } from '../board/board.ts';
import type { ColumnId } from '../board/columns.ts';
import { boardTopic } from '../board/parts.ts';
import { Pointers, createPointersTopic } from '../bus/pointers.ts';
import type { Person, PointerPosition } from '../bus/pointers.ts';
import { retryUntilDone } from '../bus/retry.ts';
import { boardInTabs, boardOnServer } from './board-bus.ts';
import type { BoardBus } from './board-bus.ts';
import { placeOfBoard, type StorageKind } from './board-place.ts';
import { ClusterEvents } from './cluster-events.ts';
import type { ClusterEvent } from './cluster-events.ts';
import { watchCluster } from './cluster-watch.ts';
import type { ClusterFacts } from './cluster-watch.ts';
import { HostTab } from './host-tab.ts';
import type { Host } from './host-tab.ts';
import { OfflineSwitch } from './offline-switch.ts';
import { ownName } from './own-name.ts';
import { ReplicaLogs } from './replica-logs.ts';

export interface SessionSnapshot {
  readonly phase: 'starting' | 'open' | 'failed';
  readonly failure: string | undefined;
  readonly name: string;
  /** Where the brokers keep their logs. Undefined until that is decided. */
  readonly storage: StorageKind | undefined;
  readonly isOffline: boolean;
  readonly people: readonly Person[];
  /** The brokers in this browser. */
  readonly brokers: readonly SharedBrokerState[];
  /** The tab whose workers run them. */
  readonly host: Host | undefined;
  /** What has happened to them, the latest first. */
  readonly events: readonly ClusterEvent[];
  readonly facts: ClusterFacts | undefined;
  /** Undefined without a server, and while the server cannot be reached. */
  readonly serverFacts: ClusterFacts | undefined;
  readonly bus: TabBusSnapshot | undefined;
  /** The progress of changes that the brokers do not have yet. `sent`: they are on their way. */
  readonly waitingStage: 'pending' | 'sent';
}

/**
 * The timeouts are short, because visitors watch how the cluster detects a disconnected broker by its missing
 * heartbeats.
 */
const BROKERS = {
  'broker.session.timeout.ms': '2000',
  'broker.heartbeat.interval.ms': '400',
  'min.insync.replicas': '2',
};

/** The cards of a new board. They suggest what to try. */
const FIRST_CARDS: readonly (readonly [ColumnId, string])[] = [
  ['ideas', 'Open another tab: it shows every move immediately'],
  ['ideas', 'Kill the leader: the board still works'],
  ['ideas', 'Go offline, move some cards, and come back'],
  ['doing', 'Drag this card to Done'],
  ['done', 'Start three brokers in a browser'],
];

export class Session {
  /** The id of this page. It changes with each load. */
  readonly id = crypto.randomUUID();
  readonly board: Board;
  readonly activities: ActivityLog;
  readonly logs: ReplicaLogs = new ReplicaLogs();
  /**
   * For example "127.0.0.1:9094", or several addresses separated by commas. Undefined for a board that only exists in
   * this browser.
   */
  readonly server: string | undefined;
  readonly #network = new BusNetwork();
  readonly #offline: OfflineSwitch;
  readonly #listeners = new Set<() => void>();
  readonly #events = new ClusterEvents();
  #storage: StorageKind | undefined;
  #cluster: SharedCluster | undefined;
  #hostTab: HostTab | undefined;
  #pointers: Pointers | undefined;
  #bus: TabBus | undefined;
  #boardBus: BoardBus | undefined;
  #recordsWritten = 0;
  #facts: Pick<SessionSnapshot, 'facts' | 'serverFacts'> = {
    facts: undefined,
    serverFacts: undefined,
  };
  #failure: string | undefined;
  #snapshot: SessionSnapshot | undefined;

  constructor(server: string | undefined, chosenStorage: string | undefined) {
    this.server = server;
    // Without a server, a page can leave the other tabs. With a server, the whole browser leaves the server.
    this.#offline = new OfflineSwitch({
      sharedAs: server,
      changed: (isOffline) => {
        const way = server === undefined ? 'tabs' : 'server';
        if (isOffline) this.#network.cut(way);
        else this.#network.mend(way);
        // Lets the outbox send immediately instead of waiting for its next attempt.
        if (!isOffline) dispatchEvent(new Event('online'));
        this.#changed();
      },
    });
    const bus = this.#open(chosenStorage);
    bus.then(
      (opened) => (this.#boardBus = opened),
      (error: unknown) => {
        this.#failure = messageOf(error);
        this.#changed();
      },
    );
    // If the user changes the board before the client is connected, the change waits for the connection.
    this.board = new Board({
      bus,
      headers: () => ({
        author: this.id,
        name: ownName.get(),
        // Earlier versions of the page need it.
        number: String((this.#recordsWritten += 1)),
      }),
    });
    this.activities = new ActivityLog(bus);
  }

  readonly getSnapshot = (): SessionSnapshot =>
    (this.#snapshot ??= {
      phase: this.#failure !== undefined ? 'failed' : this.#bus === undefined ? 'starting' : 'open',
      failure: this.#failure,
      name: ownName.get(),
      storage: this.#storage,
      isOffline: this.#offline.isOffline,
      people: this.#pointers?.getSnapshot() ?? [],
      brokers: this.#cluster?.getSnapshot() ?? [],
      host: this.#hostTab?.host,
      events: this.#events.getSnapshot(),
      ...this.#facts,
      bus: this.#bus?.getSnapshot(),
      waitingStage: this.#isConnected ? 'sent' : 'pending',
    });

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /**
   * The number of changes that are not stored by the brokers yet. For a board on a server, that means the server's
   * brokers.
   */
  get pending(): number {
    return this.#boardBus?.pending() ?? 0;
  }

  /** The client of the brokers in this browser. Undefined until they have started. */
  get cluster(): Cluster | undefined {
    return this.#bus?.cluster;
  }

  /** The topic whose replicas the page shows. With a server, the brokers in this browser store only the outbox. */
  get topic(): string {
    return this.#bus?.outbox?.topics.entries ?? boardTopic.name;
  }

  get #isConnected(): boolean {
    const { serverFacts, facts } = this.#facts;
    return (
      !this.#offline.isOffline && (this.server === undefined ? facts : serverFacts) !== undefined
    );
  }

  rename(name: string): void {
    ownName.set(name);
    this.#changed();
  }

  setOffline(isOffline: boolean): void {
    this.#offline.set(isOffline);
  }

  /** Returns the class of a person's colour in the style sheet. People who have left have no colour. */
  hueOf(id: string): string {
    const hue =
      id === this.id
        ? this.#pointers?.hue
        : this.getSnapshot().people.find((it) => it.id === id)?.hue;
    return `hue-${hue ?? 'none'}`;
  }

  order(order: ClusterOrder, nodeId: number): void {
    this.#cluster?.order(order, nodeId);
  }

  pointAt(spot: PointerPosition | undefined): void {
    this.#pointers?.moveTo(spot);
  }

  async #open(chosenStorage: string | undefined): Promise<BoardBus> {
    const { server } = this;
    const { name, storage } = await placeOfBoard(server, chosenStorage);
    this.#storage = storage;
    const cluster = new SharedCluster(name);
    this.#cluster = cluster;
    cluster.subscribe(() => {
      this.#events.seeBrokers(cluster.getSnapshot());
      this.#changed();
    });
    this.#hostTab = new HostTab(name, (host, before) => {
      if (before !== undefined && before.id !== host.id) this.#events.tabTookOver(host.name);
      this.#changed();
    });
    const bus = await openBus({
      name,
      storage,
      worker: clusterWorker,
      config: BROKERS,
      network: this.#network,
      ...(server !== undefined && { upstream: server.split(',') }),
    });
    this.#bus = bus;
    bus.subscribe(() => this.#changed());
    this.#changed();
    await createPointersTopic(bus);
    this.logs.watch(cluster, this.topic);
    const seeFacts = (facts: ClusterFacts | undefined): void => {
      this.#events.seeFacts(facts);
      // A disconnected page keeps showing the last known state.
      if (facts !== undefined || !this.#network.isCut('tabs')) this.#setFacts({ facts });
    };
    watchCluster(bus.cluster, this.topic, seeFacts, () => this.#events.isChanging);
    const created = (): void => {
      for (const card of FIRST_CARDS) this.board.add(...card, { isExample: true });
    };
    if (server === undefined) {
      this.#showPeople([bus]);
      return boardInTabs(bus, this.id, created);
    }
    const remote = new Bus(bus.server!);
    this.#showPeople([bus, remote]);
    void retryUntilDone(() => createPointersTopic(remote));
    watchCluster(remote.cluster, boardTopic.name, (serverFacts) => this.#setFacts({ serverFacts }));
    return boardOnServer(bus, remote, created);
  }

  #showPeople(buses: readonly Bus[]): void {
    const pointers = new Pointers({
      id: this.id,
      nameOf: () => ownName.get(),
      isDelayed: () => this.#events.isChanging,
      buses,
    });
    this.#pointers = pointers;
    pointers.subscribe(() => {
      const namesakes = pointers.getSnapshot().filter(({ name }) => name === ownName.get());
      // If two people have the same name, one of them takes another name, unless that person chose the name.
      if (namesakes.some(({ id }) => id < this.id))
        ownName.pickAnother(pointers.getSnapshot().map(({ name }) => name));
      this.#changed();
    });
  }

  #setFacts(facts: Partial<Pick<SessionSnapshot, 'facts' | 'serverFacts'>>): void {
    this.#facts = { ...this.#facts, ...facts };
    this.#changed();
  }

  #changed(): void {
    const isHost = this.#bus?.getSnapshot().isLeader === true;
    this.#hostTab?.setOwn(isHost ? { id: this.id, name: ownName.get() } : undefined);
    const before = this.#snapshot;
    this.#snapshot = undefined;
    // The board shows the progress of the cards.
    if (before?.waitingStage !== this.getSnapshot().waitingStage) this.board.changed();
    for (const listener of [...this.#listeners]) listener();
  }
}
