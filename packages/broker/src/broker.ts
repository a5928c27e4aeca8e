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
import { BrokerState, type BrokerParts, type BrokerPlugin } from './lifecycle/broker-state.ts';
import { abandon, giveUp, shutDown } from './lifecycle/shutdown.ts';
import { joinQuorum, recoverLogs, register, serve } from './lifecycle/start.ts';
import type { MetadataImage } from './metadata/image.ts';
import type { ListenerAddress } from './metadata/nodes.ts';
import { brokerMetrics } from './metrics/broker-metrics.ts';
import type { MetricFamily } from './metrics/types.ts';
import type { Principal } from './security/principal.ts';
import type { BrokerServices } from './services.ts';
import type { Settings } from './config/settings.ts';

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
    const state = new BrokerState(options);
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
    const { isBehind, parts, earlyConnections } = this.#state;
    if (isBehind) connection.destroy();
    else if (this.isReady && parts !== undefined)
      parts.connections.accept(connection, listenerName);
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
    const { isBehind, parts } = this.#state;
    if (isBehind || !this.isReady || parts === undefined) connection.destroy();
    else parts.connections.accept(connection, listenerName, principal);
  }

  /** How a listener identifies this client, for servers of other protocols. Undefined without metadata. */
  authenticationOf(
    connection: Pick<Connection, 'peerCertificate'>,
    listenerName: string,
  ): Authentication | undefined {
    return this.#state.parts?.connections.authenticationOf(connection, listenerName);
  }

  /** Decides about rights, for entrances that do not speak Kafka's protocol. Undefined without metadata. */
  get access(): BrokerServices['access'] | undefined {
    return this.#state.parts?.services.access;
  }

  /**
   * Takes over the connection of another cluster member. A standalone broker closes it. `tokenListener` is the listener
   * of a member in a page, which has no certificate and must send a token that this listener accepts.
   */
  acceptPeer(connection: Connection, tokenListener?: string): void {
    const { cluster, identity, parts } = this.#state;
    if (cluster === undefined || identity === undefined) return connection.destroy();
    if (tokenListener === undefined) return cluster.accept(connection);
    // A broker that starts may not know all ACLs yet. The page tries again.
    if (!this.isReady || parts === undefined) return connection.destroy();
    cluster.accept(connection, parts.connections.memberAdmission(tokenListener));
  }

  /** Adds a plugin to a running broker. The plugin is stopped before the broker's own parts. */
  attach<Plugin extends BrokerPlugin>(create: (services: BrokerServices) => Plugin): Plugin {
    const { parts, plugins } = this.#state;
    if (!this.isReady || parts === undefined)
      throw new BrokerFailure(`a plugin needs a running broker, but this one is ${this.state}`);
    const plugin = create(parts.services);
    plugins.push(plugin);
    return plugin;
  }

  /**
   * Adds a plugin that needs only the metadata. The plugin starts before the logs are opened, which can take long.
   * Rejects if the broker stops first.
   */
  async attachEarly(create: (services: BrokerServices) => BrokerPlugin): Promise<void> {
    await waitFor(this.#actor, (it) => !it.matches('starting'));
    if (this.#actor.getSnapshot().hasTag('isEnding'))
      throw new BrokerFailure('the broker was stopped while it started');
    this.#state.plugins.push(create(this.#parts.services));
  }

  /**
   * Whether the configuration makes this node a member of a cluster. The host opens the listeners of a member before
   * `recover`.
   */
  get isMember(): boolean {
    return this.#state.cluster !== undefined;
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

  get clusterId(): string {
    return this.image.clusterId;
  }

  /** Why the broker is not ready, and which partitions it cannot serve. Empty if there is no problem. */
  problems(): readonly string[] {
    const { metadataLog, parts } = this.#state;
    const problems: string[] = this.isReady ? [] : [`the broker is ${this.state}`];
    const fullVolumeError = metadataLog?.fullVolumeError;
    if (fullVolumeError !== undefined)
      problems.push(`topics cannot be created, changed or deleted: ${fullVolumeError.message}`);
    for (const { topic, partition, reason } of parts?.replicas.offline() ?? []) {
      problems.push(`partition ${topic}-${partition} is offline: ${reason}`);
    }
    return problems;
  }

  metrics(): readonly MetricFamily[] {
    const { requestMetrics, parts, quorum } = this.#state;
    return brokerMetrics({
      requests: requestMetrics,
      connections: parts?.connections,
      replicas: parts?.replicas,
      image: this.image,
      quorum,
      fetchSessions: parts?.services.fetchSessions,
      quotas: parts?.services.quotas,
      shareStates: parts?.services.shareStates,
    });
  }

  #machine(): typeof brokerMachine {
    const state = this.#state;
    return sharingStates(brokerMachine).provide({
      actors: {
        joinQuorum: fromPromise(() => this.#keepingError(joinQuorum(state, this.#actor))),
        recoverLogs: fromPromise(() => this.#keepingError(recoverLogs(state, this.#parts))),
        register: fromPromise(({ input }) => register(state, this.#parts, input.listeners)),
        shutDown: fromPromise(() => shutDown(state)),
        abandon: fromPromise(() => abandon(state)),
      },
      actions: {
        serve: () => this.#serve(),
        giveUp: (_, { reason }) => giveUp(state, reason),
      },
    });
  }

  /** The state machine uses the parts only after `joinQuorum`, which creates them. */
  get #parts(): BrokerParts {
    const { parts } = this.#state;
    if (parts === undefined) throw new Error('the broker has no parts yet');
    return parts;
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
    serve(this.#state, this.#parts);
    // In a microtask, because this transition must not start other state machines.
    void Promise.resolve().then(() => {
      for (const { connection, listenerName } of this.#state.earlyConnections.splice(0)) {
        this.accept(connection, listenerName);
      }
    });
  }
}
