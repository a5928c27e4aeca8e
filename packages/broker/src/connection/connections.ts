/**
 * Manages all client connections of the broker: limits their number, closes idle ones, and drains them when the broker
 * stops, so that outstanding responses are still sent. An XState actor holds the state of each connection
 * (client-connection.machine.ts).
 */
import { sharingStates } from '@odradek/ports';
import type { Clock, Connection, Logger } from '@odradek/ports';
import { createActor, waitFor, type ActorRefFrom } from 'xstate';
import type { LiveActor } from '../actors/live-actor.ts';
import type { RequestMetrics } from '../metrics/request-metrics.ts';
import { ConnectionGate } from '../quotas/connection-gate.ts';
import { principalOfSubject } from '../security/certificate-principal.ts';
import { ANONYMOUS, type Principal } from '../security/principal.ts';
import type { ConnectionServices } from '../services.ts';
import { ClientConnection, hostOf } from './client-connection.ts';
import { clientConnectionMachine, type ConnectionEvent } from './client-connection.machine.ts';
import type { RequestBudget } from './request-budget.ts';
import type { ServeRequest } from './serve-request.ts';
import type { SaslListener } from '../security/logins.ts';

export interface Authentication {
  /** Undefined for a listener without SASL. */
  readonly sasl: SaslListener | undefined;
  /** The principal before a login. Undefined if the client must not be served. */
  readonly principal: Principal | undefined;
}

interface Open {
  readonly client: ClientConnection;
  readonly actor: ActorRefFrom<typeof clientConnectionMachine>;
  readonly host: string;
  readonly listenerName: string;
}

export class Connections {
  readonly budget: RequestBudget;
  readonly #broker: ConnectionServices;
  readonly #serve: ServeRequest;
  readonly #metrics: RequestMetrics;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #machine: typeof clientConnectionMachine;
  readonly #open = new Map<string, Open>();
  readonly #byHost = new Map<string, number>();
  readonly #gate: ConnectionGate;
  #counter = 0;
  #isDraining = false;

  constructor(options: {
    broker: ConnectionServices;
    /** Answers the allowed part of a request. */
    serve: ServeRequest;
    metrics: RequestMetrics;
    clock: Clock;
    logger: Logger;
  }) {
    this.#broker = options.broker;
    this.#serve = options.serve;
    this.#metrics = options.metrics;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.budget = options.broker.budget;
    this.#gate = new ConnectionGate(options.broker);
    this.#machine = this.#provide();
  }

  get size(): number {
    return this.#open.size;
  }

  *actors(): Iterable<LiveActor> {
    for (const [name, { actor }] of this.#open) yield { name, actor };
  }

  countByListener(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const { listenerName } of this.#open.values())
      counts.set(listenerName, (counts.get(listenerName) ?? 0) + 1);
    return counts;
  }

  /** How a client of this listener is identified. */
  authenticationOf(
    connection: Pick<Connection, 'peerCertificate'>,
    listenerName: string,
  ): Authentication {
    return {
      sasl: this.#broker.logins?.listeners.get(listenerName),
      principal: this.#principalOf(connection, listenerName),
    };
  }

  /**
   * Accepts or refuses the connection, at once or after a wait. The limits for new connections decide this. `known` is
   * the principal of a client that has already logged in elsewhere.
   */
  accept(connection: Connection, listenerName: string, known?: Principal): void {
    const arrival = {
      host: hostOf(connection.remoteAddress),
      accept: () => this.#accept(connection, listenerName, known),
      refuse: (reason: string) => this.#refuse(connection, reason),
    };
    if (this.#isDraining) arrival.accept();
    else this.#gate.pass(arrival, listenerName);
  }

  #refuse(connection: Connection, reason: string): void {
    this.#metrics.connectionsRefused += 1;
    this.#logger.warn(`connection refused: ${reason}`, { remoteAddress: connection.remoteAddress });
    connection.start({ onBytes() {}, onDrain() {}, onClose() {} });
    connection.destroy();
  }

  #accept(connection: Connection, listenerName: string, known: Principal | undefined): void {
    const config = this.#broker.settings.broker;
    const host = hostOf(connection.remoteAddress);
    const ofHost = this.#byHost.get(host) ?? 0;
    const { sasl, principal }: Authentication =
      known === undefined
        ? this.authenticationOf(connection, listenerName)
        : { sasl: undefined, principal: known };
    const refusal = this.#isDraining
      ? 'the broker is stopping'
      : this.#open.size >= config['max.connections']
        ? `max.connections (${config['max.connections']}) is reached`
        : ofHost >= config['max.connections.per.ip']
          ? `max.connections.per.ip (${config['max.connections.per.ip']}) is reached for ${host}`
          : principal === undefined
            ? `ssl.principal.mapping.rules gives no user for ${connection.peerCertificate?.subject}`
            : undefined;
    if (refusal !== undefined || principal === undefined) {
      this.#refuse(connection, refusal!);
      return;
    }
    this.#counter += 1;
    const id = `${listenerName}-${this.#counter}`;
    const actor = createActor(this.#machine, {
      input: { id, isSasl: sasl !== undefined },
      clock: this.#clock,
    });
    // The transport can report the end of the connection after the actor has stopped.
    const notify = (event: ConnectionEvent): void => {
      if (this.#open.has(id)) actor.send(event);
    };
    const client = new ClientConnection({
      id,
      number: this.#counter,
      connection,
      listenerName,
      principal,
      sasl,
      broker: this.#broker,
      serve: this.#serve,
      requestBytesMax: config['socket.request.max.bytes'],
      requestsInFlightMax: config['odradek.connection.max.in.flight.requests'],
      budget: this.budget,
      metrics: this.#metrics,
      clock: this.#clock,
      logger: this.#logger.child({ connection: id, remoteAddress: connection.remoteAddress }),
      events: {
        requestUnderstood: () => notify({ type: 'request.understood' }),
        authenticated: () => notify({ type: 'client.authenticated' }),
        endWanted: (reason) => {
          this.#logger.info(`connection is closed: ${reason}`, { connection: id });
          notify({ type: 'drain.requested', reason });
        },
        answersSent: () => notify({ type: 'answers.sent' }),
        ruleBroken: (reason) => notify({ type: 'rule.broken', reason }),
        peerClosed: () => notify({ type: 'peer.closed' }),
      },
    });
    this.#open.set(id, { client, actor, host, listenerName });
    this.#byHost.set(host, ofHost + 1);
    this.#metrics.connectionsAccepted += 1;
    actor.start();
    client.start();
  }

  /**
   * Returns undefined if the client must not be served. With SASL the client is ANONYMOUS until it has authenticated.
   */
  #principalOf(
    { peerCertificate }: Pick<Connection, 'peerCertificate'>,
    listenerName: string,
  ): Principal | undefined {
    if (
      peerCertificate === undefined ||
      this.#broker.logins?.listeners.get(listenerName) !== undefined
    )
      return ANONYMOUS;
    const config = this.#broker.settings.ofListener(listenerName);
    return principalOfSubject(peerCertificate.subject, config['ssl.principal.mapping.rules']);
  }

  /** Closes connections that were idle for longer than `connections.max.idle.ms`. */
  closeIdle(): void {
    const idleMs = this.#broker.settings.broker['connections.max.idle.ms'];
    if (idleMs < 0) return;
    const now = this.#clock.monotonicMs();
    for (const { client, actor } of this.#open.values()) {
      if (client.requestsInFlight === 0 && now - client.lastActivityMs() > idleMs) {
        actor.send({ type: 'drain.requested', reason: `idle for more than ${idleMs} ms` });
      }
    }
  }

  /** Stops reading requests. Resolves when all remaining responses are sent, or after the drain timeout. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    this.#gate.close('the broker is stopping');
    const all = [...this.#open.values()];
    for (const { actor } of all)
      actor.send({ type: 'drain.requested', reason: 'the broker is stopping' });
    await Promise.all(all.map(({ actor }) => waitFor(actor, (it) => it.status !== 'active')));
  }

  /**
   * Closes all connections immediately and accepts no new ones. Used after the broker has failed, when it must not
   * respond any more.
   */
  cutAll(reason: string): void {
    this.#isDraining = true;
    this.#gate.close(reason);
    this.sendAway(reason);
  }

  /** Closes all connections immediately. Clients may connect again. */
  sendAway(reason: string): void {
    for (const { actor } of [...this.#open.values()]) actor.send({ type: 'rule.broken', reason });
  }

  /**
   * The actors of all connections share these actions. An action gets the id of a connection, and looks up the
   * connection.
   */
  #provide(): typeof clientConnectionMachine {
    const clientOf = (id: string): ClientConnection | undefined => this.#open.get(id)?.client;
    return sharingStates(clientConnectionMachine).provide({
      actions: {
        stopReading: (_, { id }) => clientOf(id)?.stopReading(),
        closeGently: (_, { id }) => clientOf(id)?.closeGently(),
        cutOff: (_, { id, reason }) => {
          this.#logger.warn(`connection closed: ${reason}`, { connection: id });
          clientOf(id)?.cutOff();
        },
        release: (_, { id }) => this.#release(id),
      },
    });
  }

  #release(id: string): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    this.#open.delete(id);
    const left = (this.#byHost.get(open.host) ?? 1) - 1;
    if (left === 0) this.#byHost.delete(open.host);
    else this.#byHost.set(open.host, left);
    open.client.release();
  }
}
