/**
 * A broker can run a server for ZooKeeper clients. This file declares the settings and services that the broker passes
 * to that server.
 */
import type { Clock, Logger, Random } from '@odradek/ports';
import type { QuorumMember } from '@odradek/quorum';

export interface ZooKeeperSettings {
  readonly sessionTimeoutMsMin: number;
  readonly sessionTimeoutMsMax: number;
  /** ZooKeeper's `jute.maxbuffer`. A larger request closes the connection. */
  readonly requestBytesMax: number;
  /** Requests of all connections that wait for their response. At the limit the server stops reading. */
  readonly outstandingRequestsMax: number;
  /** 0 means no limit. */
  readonly connectionsPerHostMax: number;
  /** Limits for all nodes of applications together. */
  readonly nodesMax: number;
  readonly bytesMax: number;
  /** The memory for the watches of all clients together, and of one connection. */
  readonly watchBytesMax: { readonly server: number; readonly connection: number };
  readonly containerCheckIntervalMs: number;
  /** The digest id, "name:HASH", of a user who may do everything. */
  readonly superDigest: string | null;
  /** The allowed four-letter words. "*" allows all. */
  readonly fourLetterWords: readonly string[];
}

/** The user and the address of a client, for the cluster's own ACLs. */
export interface ClusterUser {
  readonly user: string;
  readonly host: string;
}

export interface ZooKeeperOptions {
  readonly nodeId: number;
  readonly settings: ZooKeeperSettings;
  readonly quorum: QuorumMember;
  /** Passes the bytes to `answerMember` of the server on the quorum's leader, and returns the answer. */
  readonly askLeader: (request: Uint8Array) => Promise<Uint8Array>;
  /** Whether the cluster's ACLs allow the access. The ACL of the node must allow it, too. */
  readonly mayAccess: (client: ClusterUser, access: 'read' | 'write', path: string) => boolean;
  /** Whether the node with this id belongs to the cluster. */
  readonly isMember: (nodeId: number) => boolean;
  /** How others reach this node. Undefined for a standalone broker. */
  readonly addresses: MemberAddresses | undefined;
  /** Returns the SHA-1 hash of the bytes in Base64. */
  readonly digest: (bytes: Uint8Array) => string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface MemberAddresses {
  /** "host:port" of the listener for other brokers. */
  readonly peer: string;
  /** "host:port" for ZooKeeper's clients. */
  readonly client: string;
}
