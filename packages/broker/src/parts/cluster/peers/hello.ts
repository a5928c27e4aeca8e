/**
 * Defines the hello: the first frame that each side sends, to identify itself, when two members of a cluster connect.
 * This module also decides whether a hello must be refused, for example because the cluster ids differ.
 */
import { utf8Decode, utf8Encode, type NodeId, type Uuid } from '@odradek/protocol';
import { parseSoftware } from '../../../features/software.ts';
import type { Software } from '../../../metadata/nodes.ts';

/** The version of the frames between peers. Members with different versions cannot communicate. */
const PEER_PROTOCOL_VERSION = 2;
const HELLO_BYTES_MAX = 4 * 1024;
const HELLO_WITH_TOKEN_BYTES_MAX = 16 * 1024;

export interface Hello {
  readonly nodeId: NodeId;
  /** Null for a member that has not joined its cluster yet. */
  readonly clusterId: string | null;
  /**
   * The directory id of the sender's storage. An emptied folder gets a new id. On the wire the field is named
   * `incarnation`.
   */
  readonly directoryId: Uuid;
  /** Members before version 0.2.0 send none. */
  readonly software?: Software;
}

/** What a member has received. The token is no part of `Hello`, so that it is not kept or logged. */
export interface ReceivedHello extends Hello {
  readonly version: number;
  /** Identifies the user of a page whose broker joins the cluster. Other members send none. */
  readonly token?: string;
}

export const encodeHello = (
  { nodeId, clusterId, directoryId, software }: Hello,
  token?: string,
): Uint8Array =>
  utf8Encode(
    JSON.stringify({
      nodeId,
      clusterId,
      incarnation: directoryId,
      version: PEER_PROTOCOL_VERSION,
      token,
      software,
    }),
  );

/** Undefined if the bytes are not a valid hello. */
export const decodeHello = (
  bytes: Uint8Array,
  { mayHaveToken = false }: { readonly mayHaveToken?: boolean } = {},
): ReceivedHello | undefined => {
  if (bytes.length > (mayHaveToken ? HELLO_WITH_TOKEN_BYTES_MAX : HELLO_BYTES_MAX))
    return undefined;
  let parsed: unknown;
  try {
    parsed = JSON.parse(utf8Decode(bytes));
  } catch {
    return undefined;
  }
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  const {
    nodeId,
    clusterId,
    incarnation,
    version,
    token,
    software: sent,
  } = parsed as Record<string, unknown>;
  const software = parseSoftware(sent);
  const isHello =
    Number.isInteger(nodeId) &&
    (nodeId as number) >= 0 &&
    (clusterId === null || typeof clusterId === 'string') &&
    typeof incarnation === 'string' &&
    /^[0-9a-f]{32}$/.test(incarnation) &&
    Number.isInteger(version) &&
    (sent === undefined || software !== undefined) &&
    (token === undefined || typeof token === 'string');
  if (!isHello) return undefined;
  return {
    nodeId: nodeId as NodeId,
    clusterId: clusterId as string | null,
    directoryId: incarnation as Uuid,
    version: version as number,
    ...(software && { software }),
    ...(token !== undefined && { token: token as string }),
  };
};

/**
 * Why the connection must be refused, for the logs of both sides. Undefined if both sides belong together. The side
 * that refuses sends this reason, reads nothing more, and closes the connection.
 */
export const whyRefused = (
  own: Hello,
  other: ReceivedHello,
  /** The node that this side wants to reach. */
  expected: NodeId | undefined,
): string | undefined => {
  if (other.version !== PEER_PROTOCOL_VERSION)
    return `node ${other.nodeId} uses version ${other.version} of the peer protocol, node ${own.nodeId} uses version ${PEER_PROTOCOL_VERSION}`;
  if (own.clusterId !== null && other.clusterId !== null && own.clusterId !== other.clusterId)
    return `node ${other.nodeId} belongs to cluster ${other.clusterId}, node ${own.nodeId} to cluster ${own.clusterId}: check controller.quorum.voters and the data folders`;
  if (other.nodeId === own.nodeId)
    return other.directoryId === own.directoryId
      ? `node ${own.nodeId} has connected to itself: check controller.quorum.voters`
      : `there are two nodes ${own.nodeId}: each needs a node.id of its own`;
  if (expected !== undefined && other.nodeId !== expected)
    return `the address of node ${expected} belongs to node ${other.nodeId}: check controller.quorum.voters`;
  return undefined;
};
