/**
 * Connects a broker to the other members of its cluster. `Cluster` manages these connections, registers the broker,
 * sends its heartbeats, and runs replication. It also runs the controller while the broker leads the metadata quorum. A
 * standalone broker has no `Cluster`.
 */
import type { Clock, Connection, Dial, Endpoint, Logger, Probe, Random } from '@odradek/ports';
import type { Body, Input, Message, NodeId, Uuid } from '@odradek/protocol';
import type { QuorumMember, QuorumPeers } from '@odradek/quorum';
import type { LiveActor } from '../../actors/live-actor.ts';
import type { Voter } from '../../config/voters.ts';
import type { ClusterController } from './controller/cluster-controller.ts';
import type { Controller } from '../../controller/controller.ts';
import type { Features } from '../../features/features.ts';
import { whyTooOld } from '../../features/levels.ts';
import { MetMembers } from './met-members.ts';
import type { Identity } from '../../lifecycle/identity-file.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { Software } from '../../metadata/nodes.ts';
import type { Hello } from './peers/hello.ts';
import type { PeerToken } from './peers/peer-link.ts';
import { Peers } from './peers/peers.ts';
import { quorumPeers } from './peers/quorum-peers.ts';
import { periodically, type PeriodicTask } from '../../scheduling/periodically.ts';
import type { ReplicaManager } from '../../replicas/replica-manager.ts';
import type { Forwarding } from '../../service-interfaces.ts';
import type { BrokerServices } from '../../services.ts';
import type { Settings } from '../../config/settings.ts';
import { answerPeers } from './answer-peer.ts';
import { ControllerProxy } from './controller-proxy.ts';
import { forwarding } from './forwarding.ts';
import { LocalController } from './local-controller.ts';
import { askingHere, type AskHere } from './local-requests.ts';
import { Membership, RegistrationError } from './membership.ts';
import { PEER_LISTENER, peerListenerOf } from '../../config/peer-listener.ts';
import { Relay } from './relay.ts';
import { Replication } from './replication.ts';
import { RoutedController } from './routed-controller.ts';
import { describeMissingVoters, isWithoutMajority, refusalByVoters } from './voter-connections.ts';
import type { LeaderProxy, PeerApi, AdmitPeer } from '../../membership/peer-requests.ts';
import type { ClusterMember } from '../../membership/cluster-member.ts';
import { CONTROLLER_KEYS } from './controller-role.ts';
import { mayJoinByItself } from './voter-changes.ts';

/** How often the image is checked for this broker's own registration. */
const REGISTRATION_CHECK_MS = 5;

/** How often a broker without listeners checks whether it is connected to all others. */
const CONNECTION_CHECK_MS = 500;

export interface ClusterOptions {
  readonly nodeId: NodeId;
  readonly voters: readonly Voter[];
  readonly dial: Dial;
  /** Only for a broker in a page: returns a token for each connection to a server. */
  readonly newToken?: PeerToken | undefined;
  /** Whether other brokers can connect to this one. */
  readonly isReachable: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly features: Features;
  readonly identity: () => Identity;
  /** Identifies this process. */
  readonly processId: Uuid;
  readonly services: () => BrokerServices | undefined;
  readonly replicas: () => ReplicaManager | undefined;
  /** Whether this broker cannot apply metadata changes, and therefore must not serve clients. */
  readonly isBehind: () => boolean;
  /** For simulations only. */
  readonly probe?: Probe | undefined;
}

export class Cluster implements ClusterMember {
  readonly quorumPeers: QuorumPeers;
  readonly routedController: RoutedController;
  readonly forwarding: Forwarding;
  readonly relay: Relay;
  readonly replication: Replication;
  readonly #options: ClusterOptions;
  readonly #peers: Peers;
  readonly #proxy: ControllerProxy;
  readonly #askHere: AskHere;
  readonly #met = new MetMembers(() => void this.controller?.alignFeatures());
  #quorum: QuorumMember | undefined;
  #localController: LocalController | undefined;
  #membership: Membership | undefined;
  #connecting: PeriodicTask | undefined;
  #isStopped = false;

  constructor(options: ClusterOptions) {
    this.#options = options;
    const { clock, random, logger, image, settings, dial } = options;
    const brokerEpoch = (): number => this.brokerEpoch;
    const answer = answerPeers({
      quorum: () => this.#quorum,
      controllerRequests: () => this.#localController?.requests,
      services: options.services,
      listenerName: PEER_LISTENER,
      brokerEpoch,
      softwareOf: (member) => this.#met.identify(member),
      whyTooOld: (id, software) => whyTooOld(id, software, image),
    });
    this.#peers = new Peers({
      self: () => this.#self(),
      dial,
      newToken: options.newToken,
      address: (id) => this.#addressOf(id),
      answer,
      onUp: (other, channel) => this.#met.connected(other, channel),
      onLost: (id, wasLast) => {
        if (wasLast) this.#localController?.linkLost(id);
        if (id === this.#quorum?.snapshot.leaderId) this.#membership?.heartbeatNow();
      },
      clock,
      random,
      logger: logger.child({ part: 'peers' }),
    });
    this.#askHere = askingHere(answer, () => this.#self());
    this.quorumPeers = quorumPeers(this.#peers, (id) => {
      const software = this.#met.of(id);
      const reason = software && whyTooOld(id, software, image);
      // The member may return with another version, and only a new connection shows that.
      if (reason !== undefined) this.#peers.reach(id);
      return reason;
    });
    this.#proxy = new ControllerProxy({
      nodeId: options.nodeId,
      leaderId: () => this.#quorum?.snapshot.leaderId ?? null,
      peers: this.#peers,
      clock,
      answerHere: this.#askHere,
    });
    this.routedController = new RoutedController(this.#proxy, options.nodeId, brokerEpoch);
    this.forwarding = forwarding({
      proxy: this.#proxy,
      isControllerHere: () => this.#localController?.isActive === true,
      catchUp: async () => this.#quorum?.sync(),
    });
    this.relay = new Relay({ nodeId: options.nodeId, image, peers: this.#peers });
    this.replication = new Replication({
      nodeId: options.nodeId,
      brokerEpoch,
      directory: () => options.identity().directoryId,
      peers: this.#peers,
      proxy: this.#proxy,
      image,
      settings,
      clock,
      logger: logger.child({ part: 'replication' }),
      onDiverged: (key, epoch, truncation) => options.replicas()?.diverged(key, epoch, truncation),
      replicas: () => options.replicas()?.all() ?? [],
      probe: options.probe,
    });
  }

  /** Whether clients may use the API on this node. */
  serves(apiKey: number): boolean {
    const isBroker = this.#options.settings.broker['process.roles'].includes('broker');
    return isBroker || CONTROLLER_KEYS.has(apiKey);
  }

  /** Whether a node may become a voter without being added. */
  mayJoin(quorum: QuorumMember, id: NodeId): boolean {
    return mayJoinByItself(quorum, id);
  }

  linkActors(): Iterable<LiveActor> {
    return this.#peers.actors();
  }

  /** Takes over the connection of another member. If `admit` is given, the member has to send a token. */
  accept(connection: Connection, admit?: AdmitPeer): void {
    this.#peers.accept(connection, admit);
  }

  /** From now on this node answers requests to the metadata quorum, and may be the controller. */
  attach(quorum: QuorumMember, controller: Controller): void {
    const { nodeId: own, image, settings, clock, logger, random } = this.#options;
    this.#quorum = quorum;
    this.#localController = new LocalController({
      nodeId: own,
      quorum,
      controller,
      image,
      settings,
      features: this.#options.features,
      clock,
      random,
      logger,
      ask: (to, api, request, timeoutMs) =>
        to === own ? this.#askHere(api, request) : this.#peers.ask(to, api, request, timeoutMs),
      unreachable: () => this.#peers.unreachable(),
    });
  }

  /** Sends a request to another member. Rejects with PeerError. */
  ask<Request extends Message, Response extends Message>(
    to: NodeId,
    api: PeerApi<Request, Response>,
    body: Input<Request>,
    timeoutMs: number,
  ): Promise<Body<Response>> {
    return this.#peers.ask(to, api, body, timeoutMs);
  }

  /** Sends requests to the leader of the metadata quorum, wherever it is. */
  get leaderProxy(): LeaderProxy {
    return this.#proxy;
  }

  /** Undefined while another node is the controller. */
  get controller(): ClusterController | undefined {
    return this.#localController?.cluster;
  }

  /** Undefined until `attach`. */
  get quorum(): QuorumMember | undefined {
    return this.#quorum;
  }

  /** Undefined if this node has never been connected to the member. */
  softwareOf(id: NodeId): Software | undefined {
    return this.#met.of(id);
  }

  topicConfigsChanged(topics: ReadonlySet<string>): void {
    this.#localController?.topicConfigsChanged(topics);
  }

  /**
   * Resolves when the broker is registered, and its own metadata image contains the registration. Until then its
   * replicas must neither lead nor follow. An older image may say that this broker leads a partition, although it has
   * lost the last records of that leader epoch.
   */
  async register(options: {
    readonly listeners: Parameters<Membership['register']>[0];
    readonly previousBrokerEpoch: number;
  }): Promise<void> {
    const { nodeId: own, image, clock } = this.#options;
    const membership = this.#createMembership(options.previousBrokerEpoch);
    this.#membership = membership;
    await membership.register(options.listeners);
    if (!this.#options.isReachable) this.#stayConnected();
    while (image.brokers.get(own)?.brokerEpoch !== membership.brokerEpoch) {
      if (this.#isStopped) throw new RegistrationError('the broker was stopped while it started');
      await new Promise<void>((resolve) => clock.setTimeout(resolve, REGISTRATION_CHECK_MS));
    }
  }

  #createMembership(previousBrokerEpoch: number): Membership {
    const { nodeId: own, image, settings, clock, logger, processId, identity } = this.#options;
    return new Membership({
      nodeId: own,
      clusterId: () => image.clusterId,
      directoryId: identity().directoryId,
      processId,
      rack: settings.broker['broker.rack'],
      software: this.#options.features.software,
      previousBrokerEpoch,
      proxy: this.#proxy,
      clock,
      logger,
      heartbeatIntervalMs: () => settings.broker['broker.heartbeat.interval.ms'],
      metadataOffset: () => this.#quorum?.snapshot.appliedOffset ?? -1,
      sessionTimeoutMs: () => settings.broker['broker.session.timeout.ms'],
      registeredAddresses: () =>
        image.brokers
          .get(own)
          ?.listeners.map(({ name, host, port }) => `${name} ${host}:${port}`)
          .join(', '),
      isWithoutMajority: () => isWithoutMajority(this.#peers, this.#quorum?.snapshot.voters ?? []),
      isBehind: this.#options.isBehind,
    });
  }

  /**
   * Keeps a connection to every other broker, because the other brokers cannot connect to this one. They use these
   * connections to fetch from this broker and to send it the requests of their clients.
   */
  #stayConnected(): void {
    const { nodeId: own, image, clock, logger } = this.#options;
    this.#connecting = periodically(
      'the check of connections to other brokers',
      () => CONNECTION_CHECK_MS,
      clock,
      logger,
      async () => {
        for (const { nodeId: id, fenced } of image.brokers.values())
          if (id !== own && !fenced && this.#addressOf(id) !== undefined) this.#peers.reach(id);
      },
    );
  }

  /**
   * Call this when the broker can no longer apply metadata changes. A heartbeat then asks the controller to fence it.
   */
  fellBehind(): void {
    this.#membership?.heartbeatNow();
  }

  /** Resolves when the broker is unfenced or stops. Call this after `register`. */
  async serve(): Promise<void> {
    if (this.#membership === undefined) throw new Error('the broker is not registered');
    await this.#membership.serve();
  }

  /** Why this node cannot join its cluster. Undefined if it can. */
  get refusal(): string | undefined {
    return refusalByVoters(this.#peers, this.#options.voters);
  }

  /** The other voters and what is known about the connections to them, for a log message. */
  get missingVoters(): string {
    return describeMissingVoters(this.#peers, this.#options.voters, this.#options.nodeId);
  }

  /** -1 before the broker is registered. */
  get brokerEpoch(): number {
    return this.#membership?.brokerEpoch ?? -1;
  }

  /** Lets other brokers take over the leaderships of this one, which is about to stop. */
  async leave(): Promise<void> {
    await this.#membership?.leave();
  }

  /** Stops heartbeats, replication and the requests of this node. The quorum member still uses the connections. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#membership?.stop();
    this.#localController?.stopBalancing();
    void this.#connecting?.stop();
    this.#proxy.close();
    await this.replication.stop();
  }

  /** Closes the connections. Close the quorum member first, because it still notifies the other members. */
  close(): void {
    this.#localController?.stop();
    this.#peers.close();
  }

  #self(): Hello {
    const { clusterId, directoryId } = this.#options.identity();
    const { nodeId: own, features } = this.#options;
    return { nodeId: own, clusterId, directoryId, software: features.software };
  }

  /**
   * The address of a configured voter is in the configuration. The addresses of other nodes are in their registrations,
   * or in the requests that made them voters.
   */
  #addressOf(id: NodeId): Endpoint | undefined {
    const voter = this.#options.voters.find((it) => it.id === id);
    if (voter !== undefined) return { host: voter.host, port: voter.port };
    const listeners = this.#options.image.brokers.get(id)?.listeners ?? [];
    const endpoints = this.#quorum?.voterSet.find((it) => it.id === id)?.endpoints ?? [];
    const found = peerListenerOf([...listeners, ...endpoints]);
    return found && { host: found.host, port: found.port };
  }
}
