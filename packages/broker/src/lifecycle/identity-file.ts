/**
 * Reads and writes meta.properties, which identifies the broker that owns a data folder. The format is Kafka's (version
 * 1), so that Kafka's tools can read the file. A broker that finds another broker's id there refuses to start, and
 * leaves the folder unchanged.
 */
import type { Random, Volume } from '@odradek/ports';
import {
  utf8Decode,
  utf8Encode,
  uuidFromBase64,
  uuidToBase64,
  type NodeId,
  type Uuid,
} from '@odradek/protocol';

const FILE = 'meta.properties';

export interface Identity {
  /** Null for a member of a metadata quorum that has not joined its cluster yet. */
  readonly clusterId: string | null;
  readonly nodeId: NodeId;
  /** Generated when the folder is first used. An emptied folder gets a new directory id. */
  readonly directoryId: Uuid;
}

/** The data folder belongs to another broker or cannot be identified. The message names the owner and what to do. */
export class IdentityError extends Error {
  override readonly name = 'IdentityError';
}

/** Reads the identity of the folder, or creates one in a new folder. */
export const establishIdentity = async (
  volume: Volume,
  nodeId: NodeId,
  random: Random,
  /** A standalone broker creates its cluster id. A quorum member learns the cluster id from the other members. */
  isAlone = true,
): Promise<Identity> => {
  const bytes = await volume.readSmall(FILE);
  if (bytes === undefined) {
    const identity: Identity = {
      clusterId: isAlone ? newClusterId(random) : null,
      nodeId,
      directoryId: randomUuid(random),
    };
    await volume.replace(FILE, utf8Encode(format(identity)));
    return identity;
  }
  const found = parse(utf8Decode(bytes));
  if (found === undefined) {
    throw new IdentityError(
      `${FILE} in ${volume.traits.location} cannot be read: restore it, or move the folder away to start without data`,
    );
  }
  if (found.nodeId !== nodeId) {
    throw new IdentityError(
      `the data in ${volume.traits.location} belongs to broker ${found.nodeId}, and this is broker ${nodeId}: ` +
        `start with --node-id ${found.nodeId}, or choose another folder with --data-dir`,
    );
  }
  return found;
};

/** Stores the cluster id that the member has learned. */
export const adoptCluster = async (
  volume: Volume,
  identity: Identity,
  clusterId: string,
): Promise<Identity> => {
  const adopted = { ...identity, clusterId };
  await volume.replace(FILE, utf8Encode(format(adopted)));
  return adopted;
};

export const newClusterId = (random: Random): string => uuidToBase64(randomUuid(random));

const format = (identity: Identity): string =>
  [
    'version=1',
    `cluster.id=${identity.clusterId ?? ''}`,
    `node.id=${identity.nodeId}`,
    `directory.id=${uuidToBase64(identity.directoryId)}`,
    '',
  ].join('\n');

const parse = (text: string): Identity | undefined => {
  const values = new Map<string, string>();
  for (const line of text.split(/\r?\n/)) {
    const equals = line.indexOf('=');
    if (equals > 0 && !line.startsWith('#'))
      values.set(line.slice(0, equals).trim(), line.slice(equals + 1).trim());
  }
  const clusterId = values.get('cluster.id');
  const nodeId = values.get('node.id');
  const directory = values.get('directory.id');
  if (
    values.get('version') !== '1' ||
    clusterId === undefined ||
    nodeId === undefined ||
    !/^\d+$/.test(nodeId) ||
    !directory
  ) {
    return undefined;
  }
  const directoryId = uuidFromBase64(directory);
  return directoryId === undefined
    ? undefined
    : {
        clusterId: clusterId === '' ? null : clusterId,
        nodeId: Number(nodeId) as NodeId,
        directoryId,
      };
};

export const randomUuid = (random: Random): Uuid => {
  let hex = '';
  for (const byte of random.bytes(16)) hex += byte.toString(16).padStart(2, '0');
  return hex as Uuid;
};
