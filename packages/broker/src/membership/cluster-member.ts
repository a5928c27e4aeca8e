/** What the core needs from the part that makes a broker a member of a cluster. A standalone broker has none. */
import type { Connection } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import type { QuorumMember, QuorumPeers } from '@odradek/quorum';
import type { Settings } from '../config/settings.ts';
import { parseVoters, type Voter } from '../config/voters.ts';
import type { ControllerApi } from '../controller/controller-api.ts';
import type { Controller } from '../controller/controller.ts';
import type { ClusterView } from '../features/features.ts';
import type { ListenerAddress } from '../metadata/nodes.ts';
import type { Forwarding, RequestRelay } from '../service-interfaces.ts';
import type { AdmitPeer, LeaderProxy, SendToPeer } from './peer-requests.ts';
import type { Replication } from './replication.ts';

/** parts/cluster/cluster.ts describes each member. */
export interface ClusterMember extends ClusterView {
  readonly quorumPeers: QuorumPeers;
  readonly routedController: ControllerApi;
  readonly forwarding: Forwarding;
  readonly relay: RequestRelay;
  readonly replication: Replication;
  readonly leaderProxy: LeaderProxy;
  readonly ask: SendToPeer;
  readonly refusal: string | undefined;
  readonly missingVoters: string;
  readonly brokerEpoch: number;
  serves(apiKey: number): boolean;
  mayJoin(quorum: QuorumMember, nodeId: NodeId): boolean;
  accept(connection: Connection, admit?: AdmitPeer): void;
  attach(quorum: QuorumMember, controller: Controller): void;
  topicConfigsChanged(topics: ReadonlySet<string>): void;
  register(options: {
    readonly listeners: readonly ListenerAddress[];
    readonly previousBrokerEpoch: number;
  }): Promise<void>;
  serve(): Promise<void>;
  fellBehind(): void;
  leave(): Promise<void>;
  stop(): Promise<void>;
  close(): void;
}

export const configuredVoters = (settings: Settings): readonly Voter[] => {
  const voters = parseVoters(settings.broker['controller.quorum.voters']);
  // The host has already rejected a value that cannot be parsed.
  return typeof voters === 'string' ? [] : voters;
};

export const isMemberOfCluster = (settings: Settings): boolean =>
  !settings.broker['process.roles'].includes('broker') ||
  configuredVoters(settings).some(({ id }) => id !== settings.broker['node.id']);
