/**
 * Manages the connections between this broker and the other members of the cluster. Normally, the member that wants to
 * send a request opens the connection. A broker that runs in a browser page is the exception, because it cannot accept
 * connections. It connects to the other members, and they send their requests back over the same connections.
 */
import type { Clock, Connection, Dial, Endpoint, Logger, Random } from '@odradek/ports';
import type { Body, Input, Message, NodeId } from '@odradek/protocol';
import type { LiveActor } from '../../../actors/live-actor.ts';
import type { Hello } from './hello.ts';
import { PeerChannel, type AnswerPeer, type PeerChannelOptions } from './peer-channel.ts';
import { PeerLink, type PeerToken } from './peer-link.ts';
import {
  RequestNotSentError,
  type AdmitPeer,
  type PeerApi,
} from '../../../membership/peer-requests.ts';

/** Connections of other members that one member accepts at the same time. */
const PEERS_MAX = 1_000;
/** Connections whose token is not accepted yet. Anyone can open them, so they must not use up `PEERS_MAX`. */
const UNADMITTED_MAX = 100;

export interface PeersOptions {
  readonly self: () => Hello;
  readonly dial: Dial;
  readonly address: (nodeId: NodeId) => Endpoint | undefined;
  readonly answer: AnswerPeer;
  /** Only for a member in a page: returns a token for each connection. */
  readonly newToken?: PeerToken | undefined;
  readonly onUp?: PeerChannelOptions['onUp'];
  /** Called when a connection that was up has ended. If it was the last one to the node, the node may be gone. */
  readonly onLost?: (nodeId: NodeId, wasLast: boolean) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export class Peers {
  readonly #options: PeersOptions;
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #incoming = new Set<PeerChannel>();
  #unadmitted = 0;
  #isClosed = false;

  constructor(options: PeersOptions) {
    this.#options = options;
  }

  /**
   * Accepts a connection of another member, which has yet to identify itself. With `admit` it also has to send a token.
   */
  accept(connection: Connection, admit?: AdmitPeer): void {
    if (this.#isClosed || this.#incoming.size >= PEERS_MAX) return connection.destroy();
    if (admit !== undefined && this.#unadmitted >= UNADMITTED_MAX) return connection.destroy();
    const { self, clock, answer, onUp, logger } = this.#options;
    const channel = new PeerChannel({
      connection,
      self,
      expected: undefined,
      clock,
      answer,
      admit,
      onUp,
      onDefect: this.#onDefect,
    });
    this.#incoming.add(channel);
    if (admit !== undefined) {
      this.#unadmitted += 1;
      const decided = (): void => void (this.#unadmitted -= 1);
      channel.ready.then(decided, decided);
    }
    void channel.closed.then((reason) => {
      this.#incoming.delete(channel);
      const from = channel.other?.nodeId;
      // The node is still connected if this channel was an older connection, or belonged to a second process with its
      // node id.
      if (from !== undefined && this.#incomingOf(from) === undefined)
        this.#options.onLost?.(from, this.#links.get(from)?.isUp !== true);
      if (channel.other === undefined)
        logger.warn('a peer was refused', { peer: connection.remoteAddress, reason });
      else logger.debug('a peer has left', { node: channel.other.nodeId, reason });
    });
  }

  /** Rejects with PeerError if there is no response in time. */
  ask<Request extends Message, Response extends Message>(
    to: NodeId,
    api: PeerApi<Request, Response>,
    body: Input<Request>,
    timeoutMs: number,
  ): Promise<Body<Response>> {
    if (this.#isClosed) return Promise.reject(new RequestNotSentError('the broker stops'));
    if (this.#options.address(to) === undefined) {
      const channel = this.#incomingOf(to);
      if (channel !== undefined) return channel.ask(api, body, timeoutMs);
    }
    return this.#linkTo(to).ask(api, body, timeoutMs);
  }

  /**
   * Connects to a member without a request. A member that cannot connect to this one needs the connection for its own
   * requests.
   */
  reach(nodeId: NodeId): void {
    if (!this.#isClosed) this.#linkTo(nodeId).reach();
  }

  /** The state of every connection that this member has opened, for metrics and logs. */
  states(): readonly {
    readonly nodeId: NodeId;
    readonly state: string;
    readonly reason: string | null;
  }[] {
    return [...this.#links.values()].map((link) => ({ nodeId: link.nodeId, ...link.state }));
  }

  *actors(): Iterable<LiveActor> {
    for (const { nodeId, actor } of this.#links.values()) yield { name: `to ${nodeId}`, actor };
  }

  /** Members that this one has tried to reach and that are not connected now. */
  unreachable(): readonly NodeId[] {
    return [...this.#links.values()]
      .filter((it) => !it.isUp && !this.#hasConnected(it.nodeId))
      .map((it) => it.nodeId);
  }

  /** Members that have refused this one, or were refused by it, for at least this time. */
  refused(forMs: number): readonly { readonly nodeId: NodeId; readonly reason: string }[] {
    const latestMs = this.#options.clock.monotonicMs() - forMs;
    return [...this.#links.values()].flatMap(({ nodeId, refusal }) =>
      refusal !== undefined && refusal.sinceMs <= latestMs
        ? [{ nodeId, reason: refusal.reason }]
        : [],
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.close();
    for (const channel of this.#incoming) channel.close('the broker stops');
  }

  /** Whether the member has no address, and has connected by itself. */
  #hasConnected(nodeId: NodeId): boolean {
    return this.#options.address(nodeId) === undefined && this.#incomingOf(nodeId) !== undefined;
  }

  /**
   * The member's newest connection. After a change of its network, a member connects again while its old connection
   * still seems open here. A second process with the same node id has another directory id. Its connections are
   * ignored.
   */
  #incomingOf(nodeId: NodeId): PeerChannel | undefined {
    let found: PeerChannel | undefined;
    for (const channel of this.#incoming) {
      if (!channel.isUp || channel.other?.nodeId !== nodeId) continue;
      if (found === undefined || channel.other.directoryId === found.other?.directoryId)
        found = channel;
    }
    return found;
  }

  #linkTo(nodeId: NodeId): PeerLink {
    const known = this.#links.get(nodeId);
    if (known !== undefined) return known;
    const { address, onLost, ...shared } = this.#options;
    const link = new PeerLink({
      ...shared,
      nodeId,
      address: () => address(nodeId),
      onLost: () => onLost?.(nodeId, this.#incomingOf(nodeId) === undefined),
      onRefused: (reason) => shared.logger.warn('a member was refused', { node: nodeId, reason }),
      onDefect: this.#onDefect,
    });
    this.#links.set(nodeId, link);
    return link;
  }

  readonly #onDefect = (error: unknown, request: { readonly apiKey: number }): void =>
    this.#options.logger.error('a request of a peer failed', { apiKey: request.apiKey, error });
}
