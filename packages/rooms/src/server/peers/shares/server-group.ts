/**
 * Keeps a server in the consumer group of its peers, with the client's statechart of a membership. Claims and maps are
 * signed, so the right to join a group is not enough to make a server dial an address.
 */
import type { Cluster } from '@odradek/client';
import {
  GroupCoordinator,
  Membership,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  userDataOfAssignment,
  withoutUserData,
  type EncodedAssignor,
  type PartitionOwner,
} from '@odradek/client/membership';
import { messageOf } from '@odradek/ports/errors';
import { joinedCopy } from '@odradek/ports/joined';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { SIGNATURE_BYTES, type PeerKey } from '../link/peer-key.ts';
import type { RareWarnings } from '../../rare-warnings.ts';
import { Changes, inTime } from '../../waiting.ts';
import { assignShares } from './assignor.ts';
import type { Claim, ShareMap } from './share-map.ts';

const TIMES = {
  /** The least that brokers allow by default. The rooms of a server that has died wait for so long. */
  sessionTimeoutMs: 6000,
  rebalanceTimeoutMs: 6000,
  /** Only a heartbeat tells a member of a rebalance. */
  heartbeatIntervalMs: 500,
};
const RETRY_MS = 5000;
const LEAVE_MS = 1000;

/** The map says who follows what, and it stays in force while the server is no member. */
const ownerOfNothing = (topic: string): PartitionOwner => ({
  subscription: () => [topic],
  owned: () => [],
  revoke: async () => {},
  assign: async () => {},
  lose() {},
  partitionCounts: async () => new Map(),
});

export interface GroupOptions {
  readonly cluster: Cluster;
  readonly warnings: RareWarnings;
  readonly key: PeerKey;
  readonly groupId: string;
  readonly topic: string;
  readonly shareCount: number;
  readonly claim: () => Claim;
  readonly onMap: (map: ShareMap) => void;
  readonly onFailure: () => void;
}

export class ServerGroup {
  /** Why the group refuses this server. It keeps trying. */
  failure: string | undefined;
  readonly #options: GroupOptions;
  readonly #changes: Changes;
  #membership: Membership;

  constructor(options: GroupOptions) {
    this.#options = options;
    this.#changes = new Changes(options.cluster.host.clock);
    this.#membership = this.#join();
  }

  /** What the membership has last waited for. */
  get reason(): string | undefined {
    return this.#membership.actor.getSnapshot().context.reason;
  }

  /** Asks for a new map, because the claim has changed. */
  rejoin(reason: string): void {
    this.#membership.send({ type: 'rejoin.requested', reason });
  }

  leave(): Promise<void> {
    this.#changes.close();
    return this.#endMembership();
  }

  async #endMembership(): Promise<void> {
    const membership = this.#membership;
    // Without an answer, the end of the session has the same effect.
    await inTime(this.#options.cluster.host.clock, LEAVE_MS, membership.leave()).catch(() => {});
    membership.actor.stop();
  }

  #join(): Membership {
    const { cluster, groupId, topic } = this.#options;
    const assignor = {
      ...{ name: 'odradek-rooms', isCooperative: true, ...withoutUserData },
      assign: () => new Map(),
      encoded: this.#assignor(),
    };
    const membership = new Membership(
      cluster,
      new GroupCoordinator(cluster, groupId),
      ownerOfNothing(topic),
      {
        ...{ ...TIMES, assignors: [assignor], instanceId: null, rackId: null },
        onAssignment: (assignment) => this.#adopt(assignment),
      },
    );
    const watch = membership.actor.subscribe((snapshot) => {
      if (!snapshot.hasTag('failed')) return;
      watch.unsubscribe();
      // It rejects when the server stops.
      this.#joinAgain(snapshot.context.error).catch(() => {});
    });
    membership.send({ type: 'group.joined' });
    return membership;
  }

  async #joinAgain(error: unknown): Promise<void> {
    const { groupId: group, warnings, onFailure } = this.#options;
    this.failure = `the server cannot join the group ${group}: ${messageOf(error)}`;
    warnings.warn('a room server cannot join the group of its peers', { group, error });
    onFailure();
    await this.#endMembership();
    await this.#changes.pause(RETRY_MS);
    this.#membership = this.#join();
  }

  #assignor(): EncodedAssignor {
    const { topic, shareCount, claim } = this.#options;
    return {
      subscription: (topics) => {
        const userData = this.#signed('claim', claim());
        return encodeSubscription({ topics, userData, owned: [], generation: -1, rackId: null });
      },
      assign: async (members) => {
        const claims = members.map(({ metadata }) => this.#claimIn(metadata));
        // A server that has missed an answer can be a member twice for a while.
        const byId = new Map(claims.flatMap((it) => (it ? [[it.serverId, it] as const] : [])));
        const map = assignShares(shareCount, [...byId.values()]);
        const userData = this.#signed('map', map);
        return members.map(({ memberId }, at) => {
          // For Kafka's tools, which then show the owners.
          const owned = map.shares.flatMap(({ owner }, partition) =>
            owner === claims[at]?.serverId ? { topic, partition } : [],
          );
          return { memberId, assignment: encodeAssignment(owned, userData) };
        });
      },
    };
  }

  #claimIn(metadata: Uint8Array): Claim | undefined {
    try {
      return this.#verified('claim', decodeSubscription(metadata).userData) as Claim;
    } catch (error) {
      const { warnings, groupId: group } = this.#options;
      warnings.warn('a member of the group is no room server, and gets no rooms', { group, error });
      return undefined;
    }
  }

  #adopt(assignment: Uint8Array): void {
    if (this.#changes.isClosed) return;
    const map = this.#verified('map', userDataOfAssignment(assignment)) as ShareMap;
    this.failure = undefined;
    this.#options.onMap(map);
  }

  #signed(kind: string, value: Claim | ShareMap): Uint8Array {
    const { key, groupId } = this.#options;
    const json = utf8Encode(JSON.stringify(value));
    return joinedCopy([key.sign(`${kind} ${groupId}`, json), json]);
  }

  #verified(kind: string, bytes: Uint8Array | null): unknown {
    const { key, groupId } = this.#options;
    const json = bytes?.subarray(SIGNATURE_BYTES);
    if (!json || !key.hasSigned(`${kind} ${groupId}`, json, bytes!.subarray(0, SIGNATURE_BYTES)))
      throw new Error(`a ${kind} is not signed with the secret of the peers`);
    return JSON.parse(utf8Decode(json));
  }
}
