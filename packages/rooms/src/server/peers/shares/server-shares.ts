/** Joins the group of the servers, acts on each map, and answers who has a room. */
import type { Cluster } from '@odradek/client';
import type { MetricFamily } from '@odradek/ports/metric-types';
import { partitionOfRoom } from '../../../records/partition.ts';
import type { App } from '../../../app/rules.ts';
import type { Stores } from '../../../store/open-stores.ts';
import type { LinkedPeer } from '../link/linked-peer.ts';
import { Links } from '../link/links.ts';
import { PeerKey } from '../link/peer-key.ts';
import { RoomsConfigError, type TopicFacts } from '../../log/create-topics.ts';
import type { RoomLogs } from '../../log/room-logs.ts';
import { StoreWatch } from '../../log/store-watch.ts';
import type { RareWarnings } from '../../rare-warnings.ts';
import { Changes } from '../../waiting.ts';
import {
  NotOwner,
  type Owner,
  type Peer,
  type PeerOptions,
  type Service,
  type Shares,
} from './api.ts';
import { marksOf } from './group-marks.ts';
import { Holdings } from './holdings.ts';
import { OtherGroups, type OtherGroupsParts } from './other-groups.ts';
import { reachOf, unreachableIn } from './reach.ts';
import { ServerGroup } from './server-group.ts';
import { NO_ROLES, rolesIn, type Claim, type MappedServer, type ShareMap } from './share-map.ts';
import { shareMetrics } from './share-metrics.ts';

const STANDBYS_DEFAULT = 1;
/** The server that asks may have got the new map first. */
const NEWER_MAP_MS = 1000;
const CATCH_UP_MS = 30_000;
const HANDOVER_MS = 5000;
const WARN_AFTER_MS = 15_000;
const LOOK_MS = 1000;
/** While a server is on trial, its start waits for the others. */
const TRIAL_LOOK_MS = 50;
/** By then the others have reached a newcomer, or have reported a lasting outage. */
const TRIAL_MS_MAX = 15_000;
/** The load balancer needs some probes to notice, and may send a page back until then. */
const CUT_OFF_AGAIN_MS = 10_000;

export interface SharesParts extends OtherGroupsParts {
  readonly app: App;
  readonly serverId: string;
  readonly cluster: Cluster;
  readonly logs: RoomLogs;
  readonly stores: Stores;
  readonly warnings: RareWarnings;
}

export class ServerShares implements Shares {
  readonly links: Links;
  readonly #options: PeerOptions;
  readonly #parts: SharesParts;
  readonly #changes: Changes;
  readonly #otherGroups: OtherGroups;
  readonly #storeWatch: StoreWatch;
  readonly #cutOffListeners = new Set<() => void>();
  readonly #changeListeners = new Set<() => void>();
  readonly #releaseListeners = new Set<(isReleased: (room: string) => boolean) => void>();
  #count = 1;
  #group: ServerGroup | undefined;
  #holdings: Holdings | undefined;
  #map: ShareMap | undefined;
  #roles = NO_ROLES;
  #peers = new Map<string, LinkedPeer>();
  /** By share. */
  #owners: readonly (LinkedPeer | 'self')[] = [];
  /** The result of `peers`. */
  #callable: readonly Peer[] = [];
  /** This server in the map. */
  #own: MappedServer | undefined;
  /** The last claim. */
  #told: Claim | undefined;
  #cutOffMs = -Infinity;
  #endNeed: (() => void) | undefined;
  #isLeaving = false;
  readonly #counts = { maps: 0, visits: 0 };

  constructor(options: PeerOptions, parts: SharesParts) {
    const { clock, random } = parts.cluster.host;
    this.#options = options;
    this.#parts = parts;
    this.#changes = new Changes(clock);
    this.#otherGroups = new OtherGroups(parts);
    this.#storeWatch = new StoreWatch(parts.stores, clock);
    this.links = new Links({ ...options, ...parts, clock, random });
  }

  get address(): string {
    return this.#options.address;
  }

  get diskHang(): string | undefined {
    return this.#storeWatch.isHanging ? this.#storeWatch.problem : undefined;
  }

  /** Why the server is not in its group. */
  get failure(): string | undefined {
    return this.#group?.failure;
  }

  /** The logs must be open. Resolves when the server can serve the shares that are meant for it. */
  async open({ name: topic, partitionCount: shareCount }: TopicFacts): Promise<void> {
    await this.#storeWatch.probe();
    if (this.#isLeaving) throw new NotOwner('all rooms');
    const { cluster, logs, warnings, logger } = this.#parts;
    const key = (this.links.key = new PeerKey(this.#options.secret, logs.secret));
    const marks = marksOf(key, shareCount, this.#parts.app, this.#options);
    const [suffix, , , releaseMark] = marks.group;
    const groupId = `${topic}.${suffix}`;
    this.#otherGroups.own = marks;
    logger.info('the room server joins its peers', {
      server: this.#parts.serverId,
      group: groupId,
      release: releaseMark,
      address: this.#options.address,
    });
    this.#count = shareCount;
    this.#holdings = new Holdings({
      ...{ logs, warnings, shareCount, clock: cluster.host.clock },
      beforeRelease: (share) =>
        this.#tell(this.#releaseListeners, (room) => this.#shareOf(room) === share),
      onChange: () => this.#changed(),
    });
    const group = (this.#group = new ServerGroup({
      ...{ cluster, warnings, key, groupId, topic, shareCount },
      claim: () => this.#claim(),
      onMap: (map) => this.#adopt(map),
      onFailure: () => this.#changes.notify(),
    }));
    const isAnswered = (): boolean => this.#map !== undefined || group.failure !== undefined;
    while (!(await this.#changes.until(isAnswered, WARN_AFTER_MS)))
      warnings.warn('rooms wait for the group of their servers', { reason: group.reason });
    if (this.#map === undefined) throw new RoomsConfigError(group.failure);
    // It rejects when the server stops.
    this.#watch().catch(() => {});
    await this.#changes.until(() => this.#roles.due.every(this.#serves));
    await this.#changes.until(() => this.#own?.isOnTrial !== true, TRIAL_MS_MAX);
  }

  /** Comes after `open`. */
  async whenCaughtUp(): Promise<void> {
    await this.#changes.until(() => this.#roles.due.every(this.#holds));
  }

  ownerOf(room: string): Owner | undefined {
    return this.#owners[this.#shareOf(room)];
  }

  ownerOfPartition(partition: number): Owner | undefined {
    return this.#owners[partition % this.#count];
  }

  peers(): readonly Peer[] {
    return this.#callable;
  }

  onChange(listener: () => void): void {
    this.#changeListeners.add(listener);
  }

  onRelease(listener: (isReleased: (room: string) => boolean) => void): void {
    this.#releaseListeners.add(listener);
  }

  onCutOff(listener: () => void): void {
    this.#cutOffListeners.add(listener);
  }

  holds(room: string): boolean {
    return this.#serves(this.#shareOf(room));
  }

  async whenHeld(room: string): Promise<void> {
    if (this.#map === undefined) await this.#whenMapped();
    if (!this.holds(room)) await this.#whenHeld(this.#shareOf(room));
  }

  async whenPartitionHeld(partition: number): Promise<void> {
    await this.#whenMapped();
    await this.#whenHeld(partition % this.#count);
  }

  async visit<T>(room: string, work: () => Promise<T>): Promise<T> {
    if (this.#map === undefined) await this.#whenMapped();
    const share = this.#shareOf(room);
    if (!this.#holdings!.follows(share)) {
      this.#counts.visits++;
      this.#parts.warnings.warn(
        "a server reads another's partitions, for work that it cannot send there",
        { room },
      );
    }
    const endNeed = this.#holdings!.need([share]);
    try {
      if (!this.#serves(share)) await this.#whenHeld(share);
      return await work();
    } finally {
      endNeed();
    }
  }

  serve(name: string, service: Service): void {
    this.links.services.set(name, service);
  }

  /** Why pages should go to another server. */
  problems(): readonly string[] {
    const own = this.#own;
    if (own?.problem !== undefined) return [`the server gets no rooms: ${own.problem.text}`];
    return own?.isOnTrial ? ['the server and its peers have not reached each other yet'] : [];
  }

  metrics(): readonly MetricFamily[] {
    const servers = this.#map?.servers.length ?? 0;
    const serversApart = this.#otherGroups.serverCount;
    const unreachable = unreachableIn(reachOf(this.#peers)).length;
    const unwell = this.#map?.servers.filter(({ problem }) => problem !== undefined).length ?? 0;
    return shareMetrics(
      {
        ...this.#counts,
        servers,
        serversApart,
        unreachable,
        unwell,
        roles: this.#roles,
        holds: this.#holds,
      },
      this.links,
    );
  }

  /** Keeps serving until others own its shares, and then leaves the group. */
  async handOver(): Promise<void> {
    this.#isLeaving = true;
    const isDone = (): boolean =>
      this.#roles.owned.length === 0 ||
      this.#map!.servers.every((it) => it.isLeaving || it.serverId === this.#parts.serverId);
    if (!isDone()) this.#group!.rejoin('the server stops');
    if (!(await this.#changes.until(isDone, HANDOVER_MS)))
      this.#parts.logger.warn('the room server stops before others have taken over its rooms', {
        shares: this.#roles.owned.length,
      });
    await this.#group?.leave();
  }

  /** Comes after `handOver`. */
  close(): void {
    this.#changes.close();
    this.#holdings?.close();
    this.links.close();
  }

  #shareOf(room: string): number {
    return partitionOfRoom(room, this.#count);
  }

  readonly #holds = (share: number): boolean => this.#holdings?.holds(share) === true;

  /** An owner that is behind has no better server to leave its rooms to. So only the topic with the slow store waits. */
  readonly #serves = (share: number): boolean =>
    this.#holds(share) || (this.#owners[share] === 'self' && this.#holdings!.isOpen(share));

  #whenMapped(): Promise<unknown> {
    return this.#changes.until(() => this.#map !== undefined);
  }

  async #whenHeld(share: number): Promise<void> {
    const follows = (): boolean => this.#holdings!.follows(share);
    await this.#changes.until(follows, NEWER_MAP_MS);
    await this.#changes.until(() => this.#serves(share) || !follows(), CATCH_UP_MS);
    if (!this.#serves(share)) throw new NotOwner(`share ${share} of the rooms`);
  }

  #claim(): Claim {
    const { address, standbys = STANDBYS_DEFAULT } = this.#options;
    const { serverId } = this.#parts;
    this.#told = {
      ...this.#roles,
      ...reachOf(this.#peers),
      serverId,
      address,
      standbys,
      held: this.#holdings!.held,
      isLeaving: this.#isLeaving,
      storeProblem: this.#storeWatch.problem,
    };
    return this.#told;
  }

  /** Keeps a link to each peer, and asks for a new map when the last claim no longer describes the server's health. */
  async #watch(): Promise<void> {
    const trialIds = (): string[] =>
      this.#map!.servers.filter((it) => it.isOnTrial).map((it) => it.serverId);
    while (!this.#isLeaving) {
      for (const { serverId, isLeaving } of this.#map!.servers)
        if (!isLeaving) this.#peers.get(serverId)?.connect();
      this.#storeWatch.look();
      const news = this.#news(trialIds());
      if (news !== undefined) this.#group!.rejoin(news);
      this.#checkCutOff();
      if (trialIds().length > 0) await this.#changes.pause(TRIAL_LOOK_MS);
      else await this.#changes.until(() => trialIds().length > 0, LOOK_MS);
    }
  }

  /** What the group has to know, and was not told in the last claim. */
  #news(trialIds: readonly string[]): string | undefined {
    const told = this.#told!;
    const reach = reachOf(this.#peers);
    if ((told.storeProblem === undefined) !== (this.#storeWatch.problem === undefined))
      return 'the store of the server has failed or recovered';
    const toldUnreachable = unreachableIn(told).filter((id) => this.#peers.has(id));
    if (toldUnreachable.join() !== unreachableIn(reach).join())
      return 'the server has lost or regained a peer';
    const awaited = reach.reached.filter((id) => this.#own?.isOnTrial || trialIds.includes(id));
    return awaited.every((id) => told.reached.includes(id))
      ? undefined
      : 'the server has reached a new peer';
  }

  #checkCutOff(): void {
    const nowMs = this.#parts.cluster.host.clock.monotonicMs();
    if (this.#own?.problem === undefined || nowMs - this.#cutOffMs < CUT_OFF_AGAIN_MS) return;
    const unreachable = unreachableIn(reachOf(this.#peers));
    if (!this.#map!.shares.some(({ owner }) => unreachable.includes(owner))) return;
    this.#cutOffMs = nowMs;
    this.#tell(this.#cutOffListeners, undefined);
  }

  #adopt(map: ShareMap): void {
    const { serverId: ownId } = this.#parts;
    const [former, endFormerNeed] = [this.#peers, this.#endNeed];
    this.#peers = new Map();
    for (const { serverId, address } of map.servers)
      if (serverId !== ownId)
        this.#peers.set(serverId, former.get(serverId) ?? this.links.peerAt(serverId, address));
    this.#logVerdicts(map);
    this.#map = map;
    this.#own = map.servers.find(({ serverId }) => serverId === ownId);
    const isCutOff = ({ serverId, problem }: MappedServer): boolean =>
      problem?.kind === 'network' && !map.shares.some(({ owner }) => owner === serverId);
    this.#callable = map.servers.flatMap((it) =>
      isCutOff(it) ? [] : (this.#peers.get(it.serverId) ?? []),
    );
    this.#owners = map.shares.map(({ owner }) => this.#peers.get(owner) ?? 'self');
    this.#roles = rolesIn(map, ownId, this.#roles);
    this.#endNeed = this.#holdings!.need(this.#roles.followed);
    endFormerNeed?.();
    this.#counts.maps++;
    this.#log(map);
    this.#changed();
    for (const [serverId, peer] of former) if (!this.#peers.has(serverId)) peer.drop();
  }

  /** Comes before the map is adopted. */
  #logVerdicts({ servers }: ShareMap): void {
    const { logger, serverId: ownId } = this.#parts;
    for (const { serverId, address, problem, isLeaving } of servers) {
      const before = this.#map?.servers.find((it) => it.serverId === serverId)?.problem;
      if (isLeaving || before?.kind === problem?.kind) continue;
      const fields = { address, reason: problem?.text };
      if (problem === undefined) logger.info('a room server gets rooms again', { address });
      else if (serverId === ownId) logger.error('this room server gets no rooms', fields);
      else logger.warn('another room server gets no rooms', fields);
    }
  }

  #log({ servers, shares }: ShareMap): void {
    const { logger, warnings } = this.#parts;
    const { address } = this.#options;
    const fields = { servers: servers.length, shares: shares.length };
    logger.info('the rooms are shared anew', { ...fields, owned: this.#roles.owned.length });
    if (servers.length > shares.length)
      warnings.warn(
        'some room servers own nothing, because there are too few partitions. Their number is fixed at the first start: run fewer servers, or move to an app with another name and more partitions',
        fields,
      );
    if ([...this.#peers.values()].some((peer) => peer.address === address))
      warnings.warn('two room servers have the same address, so one cannot be reached', {
        address,
      });
  }

  #changed(): void {
    const { due, owned } = this.#roles;
    const awaited = due.filter((share) => !owned.includes(share));
    if (awaited.every(this.#holds) && awaited.some((share) => !this.#told!.held.includes(share)))
      this.#group!.rejoin('the server has caught up');
    this.#changes.notify();
    this.#tell(this.#changeListeners, undefined);
  }

  #tell<T>(listeners: ReadonlySet<(news: T) => void>, news: NoInfer<T>): void {
    for (const listener of Array.from(listeners))
      try {
        listener(news);
      } catch (error) {
        this.#parts.logger.error('the room server has failed', { error });
      }
  }
}
