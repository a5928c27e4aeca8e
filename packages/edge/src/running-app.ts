/** Everything that runs while an object is awake: the broker, the room server, the HTTP handler and the actors' hosts. */
import { OnDemandHost, type Durable, type Rest } from '@odradek/actors/on-demand';
import { AMQP_SERVER, type Broker } from '@odradek/broker';
import { localBrokerOf } from '@odradek/broker/local-broker';
import { runUpkeep } from '@odradek/broker/upkeep';
import { Admin, Cluster } from '@odradek/client';
import { createHttpHandler, type HttpHandler, type Identification } from '@odradek/http';
import type { BlobStore, Connection, TimerHandle } from '@odradek/ports';
import { startRoomServer, stateTopicOf, type RoomServer } from '@odradek/rooms/server';
import { openStores } from '@odradek/rooms/store';
import { openDurableObjectVolume } from '@odradek/storage/durable-object';
import { forgetFailedAlarms } from './alarm-retries.ts';
import { createEdgeAsyncContext } from './async-context.ts';
import { EDGE_BUDGETS } from './budgets.ts';
import { LightWaking, STRETCH_BYTES } from './light-waking.ts';
import type { Notes } from './notes.ts';
import { PageSockets } from './pages/page-sockets.ts';
import { createReadPace } from './read-pace.ts';
import { localEnds, runBroker } from './running-broker.ts';
import type { HibernatingSocket, ObjectState } from './runtime.ts';
import type { Settings } from './settings.ts';
import type { Wakeful } from './sleeper.ts';
import { openObjectEngine } from './store-engine.ts';
import { WakingAlarm } from './waking-alarm.ts';

const HTTP_BUFFER_BYTES = 16 * 1024 * 1024;
const UNANSWERED_BYTES = 1024 * 1024;
const FULL = `the object stores more than ${EDGE_BUDGETS.quota.bytes / 1e9} GB: delete rows or rooms`;
const TOO_FULL =
  'the storage is too full for the store of the state topic. Delete rooms until it fits: export and deletion still work (docs/reference/edge.md#a-full-object)';
/** A start that has not ended looks this often whether it lacks space. */
const SPACE_CHECK_MS = 1000;
/** An object that could not start tries again after this time, because its actors and handlers may have work. */
const START_AGAIN_MS = 3_600_000;

export interface RunningAppOptions {
  readonly state: ObjectState;
  readonly settings: Settings;
  readonly identification: Identification;
  readonly blobs: BlobStore | undefined;
  readonly actors: readonly Durable[];
  readonly path: string;
  readonly sleepAfterMs: number;
  readonly notes: Notes;
  /** See `PageSockets.resume`. */
  readonly closedSockets: ReadonlySet<HibernatingSocket>;
}

export class RunningApp implements Wakeful {
  broker!: Broker;
  rooms!: RoomServer;
  http!: HttpHandler;
  sockets!: PageSockets;
  readonly #options: RunningAppOptions;
  readonly #alarm: WakingAlarm;
  readonly #hosts = new Map<string, OnDemandHost>();
  /** They run in the opposite order. */
  readonly #stops: (() => unknown)[] = [];
  #sleep: { readonly actors: Record<string, Rest>; readonly dueMs: number } | undefined;
  #isStopping = false;
  /** Undefined while only the broker runs, because the rooms lack the space to start. */
  #opened: Promise<void> | undefined;

  static async start(options: RunningAppOptions): Promise<RunningApp> {
    const app = new RunningApp(options);
    try {
      await app.#start();
    } catch (error) {
      await app.stop(true).catch(() => {});
      throw error;
    }
    return app;
  }

  private constructor(options: RunningAppOptions) {
    const { state, settings } = options;
    this.#options = options;
    this.#alarm = new WakingAlarm(state.storage, settings.host.clock, settings.logger, (error) => {
      settings.logger.error('the alarm cannot be set, so the object starts again', { error });
      state.abort('the alarm cannot be set');
    });
  }

  get usedMs(): number {
    return this.rooms.suspension.usedMs;
  }

  /** Whether it takes pages. */
  get isOpen(): boolean {
    return this.http !== undefined;
  }

  /** Ends the start, if that has stopped for lack of space. Rejects while the space is still lacking. */
  async open(): Promise<void> {
    if (this.#opened === undefined && !(await this.#whenServing())) throw new Error(TOO_FULL);
    await (this.#opened ??= this.#open());
  }

  /** Comes before the deletion of a room while the store of the state topic, which that needs, has no space. */
  async makeSpace(room: string): Promise<void> {
    await this.rooms.makeSpace(room);
    if (this.rooms.isStateFull()) throw new Error(TOO_FULL);
  }

  async prepareSleep(): Promise<boolean> {
    const { settings, sleepAfterMs } = this.#options;
    if (!this.isOpen) return this.#prepareSleepOfBroker();
    // An object that is never idle gets its upkeep from the broker's own timers.
    if (this.http.isBusy) return false;
    const { nextDueAtMs = Infinity, hasSessions } = await runUpkeep(this.broker);
    if (hasSessions || !(await this.rooms.suspension.isIdle())) return false;
    const actors: Record<string, Rest> = {};
    let dueMs = Math.min(
      nextDueAtMs,
      (await this.rooms.streams.nextSweepMs()) ?? Infinity,
      this.rooms.nextFileSweepMs() ?? Infinity,
    );
    for (const [name, host] of this.#hosts) {
      const rest = await host.rest();
      if (rest === undefined) return false;
      actors[name] = rest;
      dueMs = Math.min(dueMs, rest.dueMs ?? Infinity);
    }
    this.#sleep = { actors, dueMs };
    // One kind may have sent an event to a kind that was asked before it.
    for (const [name, host] of this.#hosts)
      if (JSON.stringify(await host.rest()) !== JSON.stringify(actors[name])) return false;
    // Waking costs more than waiting for such a short time.
    return dueMs > settings.host.clock.wallTimeMs() + sleepAfterMs && !this.http.isBusy;
  }

  async stop(isForGood: boolean): Promise<void> {
    const { notes } = this.#options;
    this.#isStopping = true;
    const closeHosts = (): Promise<unknown> =>
      Promise.all(Array.from(this.#hosts.values(), (host) => host.close()));
    const suspend = isForGood || !this.isOpen ? [] : [() => this.sockets.suspend()];
    const errors: unknown[] = [];
    for (const step of [closeHosts, ...suspend, ...this.#stops.toReversed()])
      try {
        await step();
      } catch (error) {
        errors.push(error);
      }
    // After a failure the watchdog stays.
    if (errors.length > 0) throw errors[0];
    if (isForGood) return;
    const { actors, dueMs } = this.#sleep!;
    if (this.isOpen) await notes.keep(actors, this.rooms.suspension.saveDebts());
    await this.#alarm.sleepUntil(dueMs);
  }

  async #prepareSleepOfBroker(): Promise<boolean> {
    const { nextDueAtMs = Infinity, hasSessions } = await runUpkeep(this.broker);
    const againMs = this.#options.settings.host.clock.wallTimeMs() + START_AGAIN_MS;
    this.#sleep = { actors: {}, dueMs: Math.min(nextDueAtMs, againMs) };
    if (this.rooms.isStateFull()) return !hasSessions;
    await this.open();
    return false;
  }

  /** Resolves with false if the start of the rooms waits for space. */
  async #whenServing(): Promise<boolean> {
    const { clock } = this.#options.settings.host;
    let timer: TimerHandle | undefined;
    const isFull = new Promise<false>((resolve) => {
      const check = (): void => {
        if (this.rooms.isStateFull()) resolve(false);
        else timer = clock.setTimeout(check, SPACE_CHECK_MS);
      };
      timer = clock.setTimeout(check, SPACE_CHECK_MS);
    });
    try {
      return await Promise.race([this.rooms.serving.then(() => true), isFull]);
    } finally {
      clock.clearTimeout(timer!);
    }
  }

  async #start(): Promise<void> {
    const { state, settings, identification, actors, notes } = this.#options;
    const { logger, host } = settings;
    const { clock, random, crc32c } = host;
    let waking!: LightWaking;
    const { broker, stop } = await runBroker(
      settings,
      openDurableObjectVolume(state.storage, {
        quota: { ...EDGE_BUDGETS.quota, bytes: EDGE_BUDGETS.appLogQuotaBytes },
        paceRead: createReadPace(clock),
        through: (stored) => (waking = new LightWaking(stored, () => this.#alarm.beforeWrite())),
        mayGrowAfterStop: true,
      }),
      (request) => this.rooms.inspect(request),
    );
    waking.isStarting = false;
    this.broker = broker;
    this.#stops.push(stop);
    const resetUnlessStopping = (error?: unknown): void => {
      if (this.#isStopping) return;
      logger.error('the broker has stopped, so the object starts again', { error });
      state.abort('the broker has stopped');
    };
    broker.stopped.then(resetUnlessStopping, resetUnlessStopping);

    const bus = actors.length === 0 ? undefined : this.#busOf('odradek-actors');
    const onError = (error: unknown): void => logger.error('the actors report', { error });
    const hostOptions = { onError, memoryBytes: EDGE_BUDGETS.actorBytes };
    // Before the rooms, which would create the same topics with more partitions.
    for (const kind of actors)
      this.#hosts.set(
        kind.name,
        await OnDemandHost.open(bus!, kind, notes.restOf(kind.name), hostOptions),
      );

    const volume = openDurableObjectVolume(state.storage, { folder: '~derived' });
    this.#stops.push(() => volume.close());
    const storedBytes = (): number => state.storage.sql.databaseSize ?? 0;
    const stateStore = `${stateTopicOf(identification.app.name)}-0`;
    const server = (this.rooms = startRoomServer({
      app: identification.app,
      cluster: this.#clusterOf('odradek-rooms'),
      localBroker: localBrokerOf(broker),
      stores: openStores({
        engine: openObjectEngine(state.storage, EDGE_BUDGETS.storeQuotaBytes, (name) =>
          name === stateStore ? EDGE_BUDGETS.stateStoreReserveBytes : 0,
        ),
        oldIndexes: { volume, crc32c },
        clock,
        random,
        logger,
        memoryBytes: EDGE_BUDGETS.storeBytes,
        isWorthStoring: (logBytes) => !waking.isLight || logBytes > STRETCH_BYTES,
        hasSpaceForIndexes: () => storedBytes() <= EDGE_BUDGETS.indexQuotaBytes,
      }),
      whyFull: () => (storedBytes() > EDGE_BUDGETS.quota.bytes ? FULL : undefined),
      blobs: this.#options.blobs,
      logger,
      createAsyncContext: createEdgeAsyncContext,
      isAlone: true,
      budgets: EDGE_BUDGETS.rooms,
      unansweredBytes: UNANSWERED_BYTES,
    }));
    this.#stops.push(() => server.close());
    if (await this.#whenServing()) await (this.#opened = this.#open());
    else logger.error(`the rooms cannot start: ${TOO_FULL}`);
  }

  async #open(): Promise<void> {
    const { state, settings, identification, path, notes, closedSockets } = this.#options;
    const { logger, parsed, host } = settings;
    const { clock, random } = host;
    const server = this.rooms;
    server.suspension.resumeDebts(notes.debts);
    await this.#alarm.started();
    const maxConnections = parsed.config['max.connections'];
    this.sockets = new PageSockets({
      state,
      server,
      identification,
      maxConnections,
      clock,
      random,
      logger,
    });
    await this.sockets.resume(closedSockets);
    for (const each of this.#hosts.values()) each.run();

    this.http = createHttpHandler({
      server,
      path,
      verify: identification.verify,
      allowedHosts: [],
      bufferBytes: HTTP_BUFFER_BYTES,
      maxConnections,
      clock,
      random,
      logger,
    });
    this.#stops.push(() => this.http.close());
    await forgetFailedAlarms(state.storage);
  }

  #busOf(clientId: string): { readonly cluster: Cluster; readonly admin: Admin } {
    const cluster = this.#clusterOf(clientId);
    this.#stops.push(() => cluster.close());
    return { cluster, admin: new Admin(cluster) };
  }

  #clusterOf(clientId: string): Cluster {
    const { host, listener } = this.#options.settings;
    const dial = async (): Promise<Connection> => {
      const [near, far] = localEnds();
      this.broker.acceptAs(AMQP_SERVER, far, listener.name);
      return near;
    };
    return new Cluster({ ...host, dial }, { bootstrap: [listener], clientId });
  }
}
