/**
 * The server for ZooKeeper clients, which every broker can run. It stores znodes in the same tree as the cluster's
 * metadata, and uses the broker's copy of that tree to answer reads and trigger watches. Writes, and requests that
 * open, renew or close a session, are forwarded to the ZooKeeper server of the broker that leads the metadata quorum.
 */
import { WorkSlices, type Connection, type TimerHandle } from '@odradek/ports';
import { joined } from '@odradek/ports/joined';
import { decode, encode } from '@odradek/protocol';
import type { TreeChange } from '@odradek/quorum';
import { newCaller } from '../access/caller.ts';
import { leaderRequest, leaderResponse, type Call, type LeaderResponse } from '../leader/calls.ts';
import { Leader } from '../leader/leader.ts';
import { NodeExpiry } from '../leader/node-expiry.ts';
import { answerWord } from '../monitoring/four-letter-words.ts';
import { Traffic } from '../monitoring/traffic.ts';
import type { ClusterUser, ZooKeeperOptions } from '../options.ts';
import { Quotas } from '../quotas.ts';
import { juteReader } from '../wire/jute.ts';
import { ShortLivedCopies } from '../wire/short-lived.ts';
import { ClientConnection } from './client-connection.ts';
import { DescendantCounts } from './descendant-counts.ts';
import { LeaderLink } from './leader-link.ts';
import { registerIfNeeded } from './registration.ts';
import type { ServerParts } from './server-parts.ts';
import { Watches } from './watches.ts';

const WRITE_REQUESTS_IN_FLIGHT_MAX = 3;
const REGISTRATION_CHECK_MS = 1000;
const WARNING_INTERVAL_MS = 10_000;

export class ZooKeeperServer {
  readonly #parts: ServerParts;
  readonly #leader: Leader;
  readonly #expiry: NodeExpiry;
  readonly #connections = new Set<ClientConnection>();
  readonly #connectionsByHost = new Map<string, number>();
  readonly #timers = new Set<TimerHandle>();
  #warnedAtMs = -Infinity;
  #isClosed = false;

  constructor(options: ZooKeeperOptions) {
    const { quorum, settings, clock } = options;
    const quotas = new Quotas(quorum.tree, settings);
    const work = new WorkSlices(clock);
    const link = (requestsInFlightMax: number, slices?: WorkSlices): LeaderLink =>
      new LeaderLink({
        quorum,
        work: slices,
        requestsInFlightMax,
        ask: (calls) => this.#ask(calls),
        onFailure: (error) => this.#warn(`the leader has not answered: ${String(error)}`),
      });
    const startedAtMs = clock.monotonicMs();
    this.#parts = {
      ...options,
      quotas,
      watches: new Watches(quorum.tree, settings.watchBytesMax),
      descendants: new DescendantCounts(quorum.tree),
      work,
      unsent: { bytes: 0 },
      writeLink: link(WRITE_REQUESTS_IN_FLIGHT_MAX, work),
      renewalLink: link(1),
      outstanding: { requests: 0, bytes: 0 },
      sessions: new Map(),
      copies: new ShortLivedCopies(),
      traffic: new Traffic(),
      answerWord: (word) =>
        answerWord(word, { parts: this.#parts, connections: this.#connections, startedAtMs }),
    };
    this.#leader = new Leader(options, quotas);
    this.#expiry = new NodeExpiry(options);
    quorum.onChange((changes, zxid) => this.#apply(changes, zxid));
    this.#followLeader();
    this.#repeat(settings.containerCheckIntervalMs, async () => this.#expiry.check());
    if (options.addresses !== undefined)
      this.#repeat(REGISTRATION_CHECK_MS, () => registerIfNeeded(this.#parts));
  }

  /** Takes over the connection of a client. */
  accept(connection: Connection, client: ClusterUser): void {
    const { host } = client;
    const limit = this.#parts.settings.connectionsPerHostMax || Infinity;
    const count = this.#connectionsByHost.get(host) ?? 0;
    if (count >= limit)
      this.#warn(
        `connection refused: ${host} has ${count} connections (zookeeper.max.connections.per.ip)`,
      );
    if (count >= limit || this.#isClosed) return connection.destroy();
    this.#connectionsByHost.set(host, count + 1);
    const caller = newCaller(client, connection.peerCertificate?.subject);
    const served: ClientConnection = new ClientConnection(connection, caller, this.#parts, () => {
      const left = this.#connectionsByHost.get(host)! - 1;
      if (left === 0) this.#connectionsByHost.delete(host);
      else this.#connectionsByHost.set(host, left);
      this.#connections.delete(served);
    });
    this.#connections.add(served);
    connection.start(served);
  }

  /** Executes the calls that the server on another broker has passed to `askLeader`. */
  async answerMember(request: Uint8Array): Promise<Uint8Array> {
    const { calls } = decode(leaderRequest, 0, juteReader(request));
    return joined(encode(leaderResponse, 0, await this.#leader.execute(calls)));
  }

  /**
   * Closes all connections. Their sessions stay open, so the clients can continue at another server. The server still
   * answers other servers while this node leads.
   */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) this.#parts.clock.clearTimeout(timer);
    for (const connection of this.#connections) connection.close('the broker stops');
  }

  async #ask(calls: readonly Call[]): Promise<LeaderResponse> {
    const { quorum, askLeader } = this.#parts;
    if (quorum.acceptsProposals) return this.#leader.execute(calls);
    const response = await askLeader(joined(encode(leaderRequest, 0, { calls })));
    return decode(leaderResponse, 0, juteReader(response));
  }

  #apply(changes: readonly TreeChange[], zxid: number): void {
    this.#parts.quotas.apply(changes);
    this.#parts.descendants.apply(changes);
    this.#expiry.apply(changes);
    this.#leader.apply(changes);
    for (const change of changes)
      if (change.kind === 'sessionClosed')
        this.#parts.sessions.get(change.session.id)?.ended('the session has ended');
    this.#parts.watches.apply(changes, zxid);
  }

  /** Only the leader that has connected a session accepts its requests (leader.ts). */
  #followLeader(): void {
    const { quorum } = this.#parts;
    let known = quorum.snapshot;
    quorum.subscribe((now) => {
      if (now.epoch === known.epoch && now.leaderId === known.leaderId) return;
      known = now;
      this.#leader.leaderChanged();
      for (const connection of this.#connections)
        if (connection.session !== undefined) connection.close('the leader has changed');
    });
  }

  #repeat(intervalMs: number, task: () => Promise<void>, delayMs = 0): void {
    if (this.#isClosed) return;
    const timer = this.#parts.clock.setTimeout(() => {
      this.#timers.delete(timer);
      void task().finally(() => this.#repeat(intervalMs, task, intervalMs));
    }, delayMs);
    this.#timers.add(timer);
  }

  #warn(text: string): void {
    const { clock, logger } = this.#parts;
    if (this.#isClosed || clock.monotonicMs() - this.#warnedAtMs < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs = clock.monotonicMs();
    logger.warn(text);
  }
}
