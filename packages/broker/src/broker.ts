/**
 * Runs a broker inside another program, the host. The host passes in a clock, random numbers and storage. The host also
 * opens the listeners and passes each accepted connection to `accept`. A state machine (broker.machine.ts) drives
 * the steps of startup and shutdown. These steps are implemented in lifecycle/. The following example starts and stops a
 * single broker, and its comments name the machine's states:
 *
 *   const broker = new Broker(options)
 *   await broker.recover()                    // starting -> recovering -> awaitingListeners
 *   ...open listeners...
 *   await broker.open(addresses)              // registering -> running
 *   await broker.stop()                       // controlledShutdown -> stopped
 *
 * If the broker is a member of a cluster, the host opens the listeners before it calls `recover`.
 */
import { sharingStates, type Connection } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import { createActor, fromPromise, waitFor, type ActorRefFrom } from 'xstate';
import { BrokerFailure, type BrokerOptions } from './broker-options.ts';
import { brokerMachine } from './lifecycle/broker.machine.ts';
import type { Authentication } from './connection/connections.ts';
import { BrokerState, type BrokerCore, type BrokerPlugin } from './lifecycle/broker-state.ts';
import { abandon, giveUp, shutDown } from './lifecycle/shutdown.ts';
import { joinQuorum, recoverLogs, register, serve } from './lifecycle/start.ts';
import { readLogTail, type LogTail } from './log-tail.ts';
import type { MetadataImage } from './metadata/image.ts';
import type { ListenerAddress } from './metadata/nodes.ts';
import { brokerMetrics } from './metrics/broker-metrics.ts';
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { Principal } from './security/principal.ts';
import type { Settings } from './config/settings.ts';
import { catalog } from './parts/catalog.ts';
import type { AllServices } from './parts/services.ts';
import type { AccessService } from './service-interfaces.ts';

export type { BrokerPlugin };

export class Broker {
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly #state: BrokerState;
  readonly #actor: ActorRefFrom<typeof brokerMachine>;
  /**
   * The first error of `recover`. The state machine's context has only its message, but the host needs the error
   * itself.
   */
  #startError: unknown;
  #hasBegun = false;

  constructor(options: BrokerOptions) {
    const state = new BrokerState(options, catalog);
    this.#state = state;
    this.nodeId = state.nodeId;
    this.image = state.image;
    this.settings = state.settings;
    this.#actor = createActor(this.#machine(), {
      input: { nodeId: this.nodeId },
      clock: options.clock,
    });
  }

  /**
   * Resolves when every log is open. A member of a cluster must already have opened its listeners, and passes their
   * addresses. Rejects with the error that made the start impossible.
   */
  async recover(listeners: readonly ListenerAddress[] = []): Promise<void> {
    this.#hasBegun = true;
    this.#state.listeners = listeners;
    this.#actor.start();
    await this.#reaches('awaitingListeners');
  }

  /**
   * Call this when the listeners are open. Clients get these addresses. Resolves when the broker is registered and
   * runs.
   */
  async open(listeners: readonly ListenerAddress[]): Promise<void> {
    this.#actor.send({ type: 'listeners.opened', listeners });
    await this.#reaches('running');
  }

  /**
   * Takes over a client connection. During the start, up to `max.connections` connections wait until the broker runs.
   * During the shutdown, connections are closed.
   */
  accept(connection: Connection, listenerName: string): void {
    const { isBehind, core, earlyConnections } = this.#state;
    if (isBehind) connection.destroy();
    else if (this.isReady && core !== undefined) core.connections.accept(connection, listenerName);
    else if (this.#actor.getSnapshot().hasTag('isEnding')) connection.destroy();
    else if (earlyConnections.length < this.settings.broker['max.connections']) {
      earlyConnections.push({ connection, listenerName });
    } else connection.destroy();
  }

  /**
   * Serves a client that the caller has identified. The client needs no login, whatever the listener requires. Closes
   * the connection if the broker is not ready.
   */
  acceptAs(principal: Principal, connection: Connection, listenerName: string): void {
    const { isBehind, core } = this.#state;
    if (isBehind || !this.isReady || core === undefined) connection.destroy();
    else core.connections.accept(connection, listenerName, principal);
  }

  /** How a listener identifies this client, for servers of other protocols. Undefined without metadata. */
  authenticationOf(
    connection: Pick<Connection, 'peerCertificate'>,
    listenerName: string,
  ): Authentication | undefined {
    return this.#state.core?.connections.authenticationOf(connection, listenerName);
  }

  /** Decides about rights, for entrances that do not speak Kafka's protocol. Undefined without metadata. */
  get access(): AccessService | undefined {
    return this.#state.core?.services.access;
  }

  /**
   * Takes over the connection of another cluster member. A standalone broker closes it. `tokenListener` is the listener
   * of a member in a page, which has no certificate and must send a token that this listener accepts.
   */
  acceptPeer(connection: Connection, tokenListener?: string): void {
    const { cluster, identity, core } = this.#state;
    if (cluster === undefined || identity === undefined) return connection.destroy();
    if (tokenListener === undefined) return cluster.accept(connection);
    // A broker that starts may not know all ACLs yet. The page tries again.
    if (!this.isReady || core === undefined) return connection.destroy();
    cluster.accept(connection, core.services.logins!.memberAdmission(tokenListener));
  }

  /**
   * Adds a plugin to a running broker. The plugin is stopped before the broker's own parts. With
   * `loadsPartsOnDemand`, `services` has only the services of the parts that run.
   */
  attach<Plugin extends BrokerPlugin>(create: (services: AllServices) => Plugin): Plugin {
    const { core, plugins } = this.#state;
    if (!this.isReady || core === undefined)
      throw new BrokerFailure(`a plugin needs a running broker, but this one is ${this.state}`);
    const plugin = create(core.services as AllServices);
    plugins.push(plugin);
    return plugin;
  }

  /**
   * Adds a plugin that needs only the metadata. The plugin starts before the logs are opened, which can take long.
   * Rejects if the broker stops first.
   */
  async attachEarly(create: (services: AllServices) => BrokerPlugin): Promise<void> {
    await waitFor(this.#actor, (it) => !it.matches('starting'));
    if (this.#actor.getSnapshot().hasTag('isEnding'))
      throw new BrokerFailure('the broker was stopped while it started');
    this.#state.plugins.push(create(this.#core.services as AllServices));
  }

  /**
   * Whether the configuration makes this node a member of a cluster. The host opens the listeners of a member before
   * `recover`.
   */
  get isMember(): boolean {
    return this.#state.isMember;
  }

  /** Answers the requests in progress, flushes and closes the logs, and marks a clean stop. */
  async stop(): Promise<void> {
    if (!this.#hasBegun) return;
    if (this.#actor.getSnapshot().status === 'active') this.#actor.send({ type: 'stop.requested' });
    await this.stopped;
  }

  /** Resolves when the broker has stopped. Rejects if it had to give up. */
  get stopped(): Promise<void> {
    return waitFor(this.#actor, (it) => it.hasTag('isOver')).then((state) => {
      if (state.matches('failed')) throw new BrokerFailure(state.context.failure ?? 'unknown');
    });
  }

  get isReady(): boolean {
    return this.#actor.getSnapshot().hasTag('isReady');
  }

  /** The state of broker.machine.ts, for example "running". */
  get state(): string {
    return String(this.#actor.getSnapshot().value);
  }

  /** The versions of Odradek that the running members have, as far as this broker knows them. */
  get versionsInCluster(): readonly string[] {
    const members = this.#state.features.members();
    return members.flatMap(({ software, isAway }) => (isAway ? [] : (software?.version ?? [])));
  }

  /** The names of the optional parts that run. */
  get runningParts(): readonly string[] {
    return this.#state.parts.names;
  }

  get clusterId(): string {
    return this.image.clusterId;
  }

  /** Why the broker is not ready, and which partitions it cannot serve. Empty if there is no problem. */
  problems(): readonly string[] {
    const { metadataLog, core } = this.#state;
    const problems: string[] = this.isReady ? [] : [`the broker is ${this.state}`];
    problems.push(...this.#state.parts.problems());
    const whyReadOnly = this.#state.options.whyReadOnly?.();
    if (whyReadOnly !== undefined) problems.push(whyReadOnly);
    const fullVolumeError = metadataLog?.fullVolumeError;
    if (fullVolumeError !== undefined)
      problems.push(`topics cannot be created, changed or deleted: ${fullVolumeError.message}`);
    for (const { topic, partition, reason } of core?.replicas.offline() ?? []) {
      problems.push(`partition ${topic}-${partition} is offline: ${reason}`);
    }
    return problems;
  }

  /** Undefined if this broker has no open replica of the partition. */
  async readTail(topic: string, partition: number): Promise<LogTail | undefined> {
    const log = this.#state.core?.replicas.get(topic, partition)?.log;
    return log && readLogTail(log);
  }

  metrics(): readonly MetricFamily[] {
    const { requestMetrics, core, quorum } = this.#state;
    const ofCore = brokerMetrics({
      requests: requestMetrics,
      connections: core?.connections,
      replicas: core?.replicas,
      image: this.image,
      quorum,
      fetchSessions: core?.services.fetchSessions,
    });
    return [...ofCore, ...this.#state.parts.metrics()];
  }

  #machine(): typeof brokerMachine {
    const state = this.#state;
    return sharingStates(brokerMachine).provide({
      actors: {
        joinQuorum: fromPromise(() => this.#keepingError(joinQuorum(state, this.#actor))),
        recoverLogs: fromPromise(() => this.#keepingError(recoverLogs(state, this.#core))),
        register: fromPromise(({ input }) => register(state, this.#core, input.listeners)),
        shutDown: fromPromise(() => shutDown(state)),
        abandon: fromPromise(() => abandon(state)),
      },
      actions: {
        serve: () => this.#serve(),
        giveUp: (_, { reason }) => giveUp(state, reason),
      },
    });
  }

  /** The state machine uses the core only after `joinQuorum`, which creates it. */
  get #core(): BrokerCore {
    const { core } = this.#state;
    if (core === undefined) throw new Error('the broker has no core yet');
    return core;
  }

  async #reaches(state: 'awaitingListeners' | 'running'): Promise<void> {
    const snapshot = await waitFor(this.#actor, (it) => it.matches(state) || it.hasTag('isOver'));
    if (snapshot.matches('failed')) {
      throw this.#startError ?? new BrokerFailure(snapshot.context.failure ?? 'unknown');
    }
    if (!snapshot.matches(state))
      throw new BrokerFailure('the broker was stopped while it started');
  }

  async #keepingError(step: Promise<void>): Promise<void> {
    try {
      await step;
    } catch (error) {
      this.#startError ??= error;
      throw error;
    }
  }

  #serve(): void {
    serve(this.#state, this.#core);
    // In a microtask, because this transition must not start other state machines.
    void Promise.resolve().then(() => {
      for (const { connection, listenerName } of this.#state.earlyConnections.splice(0)) {
        this.accept(connection, listenerName);
      }
    });
  }
}
