/**
 * The cluster's metadata is a tree of nodes, as in ZooKeeper. This file parses the paths in that tree, and is the only
 * place that builds them. The table shows each path and the value stored there.
 *
 * /cluster                                {clusterId}
 * /features                               FeaturesNode     created when needed
 * /brokers/<broker id>                    BrokerNode
 * /topics/<name>                          TopicNode
 * /topics/<name>/<partition>              PartitionAssignment
 * /config/topics/<name>                   {key: value}
 * /config/brokers/<broker id>             {key: value}     with the id 'default': the settings for all brokers
 * /config/groups/<group id>               {key: value}     the id is encoded; /config/groups is created when needed
 * /ids/producers                          {nextProducerId}
 * /ids/brokers                            {lastBrokerEpoch}
 * /ids/removed-voters/<broker id>         {}               an operator removed this voter; it does not rejoin by itself
 * /deletions/<broker id>/<topic id>       {topic, partitions}   files that the broker still has to remove
 * /security/acls/<uuid>                   Acl              /security and its children are created when needed
 * /security/scram                         {decoyKey}
 * /security/scram/<mechanism>/<user>      ScramCredentialNode   the name is encoded, see encodeName
 * /security/quotas/<entity>               {key: number}    for example user=alice, see quotas/entity.ts
 * /links/<name>                           LinkNode         /links is created when needed; the name is encoded
 * /app                                    nodes of applications: parts/tree/app-paths.ts
 */
import type { NodeId, Uuid } from '@odradek/protocol';

export const CLUSTER_PATH = '/cluster';
export const FEATURES_PATH = '/features';
export const PRODUCER_IDS_PATH = '/ids/producers';
export const BROKER_EPOCHS_PATH = '/ids/brokers';
export const REMOVED_VOTERS_PATH = '/ids/removed-voters';
export const GROUP_CONFIGS_PATH = '/config/groups';
export const LINKS_PATH = '/links';
export const SECURITY_PATH = '/security';
export const ACLS_PATH = `${SECURITY_PATH}/acls`;
export const SCRAM_PATH = `${SECURITY_PATH}/scram`;
export const QUOTAS_PATH = `${SECURITY_PATH}/quotas`;

/** Nodes that are created with the cluster. */
export const ROOT_PATHS: readonly string[] = [
  '/brokers',
  '/topics',
  '/config',
  '/config/topics',
  '/config/brokers',
  '/ids',
  '/deletions',
  '/app',
];

export const brokerPath = (node: NodeId): string => `/brokers/${node}`;
export const topicPath = (topic: string): string => `/topics/${topic}`;
export const partitionPath = (topic: string, partition: number): string =>
  `/topics/${topic}/${partition}`;
export const topicConfigPath = (topic: string): string => `/config/topics/${topic}`;
/** `node` 'default' is the cluster-wide default (KIP-226). */
export const brokerConfigPath = (node: NodeId | 'default'): string => `/config/brokers/${node}`;
export const groupConfigPath = (groupId: string): string =>
  `${GROUP_CONFIGS_PATH}/${encodeName(groupId)}`;
export const removedVoterPath = (node: NodeId): string => `${REMOVED_VOTERS_PATH}/${node}`;
export const deletionsPath = (node: NodeId): string => `/deletions/${node}`;
export const deletionPath = (node: NodeId, topicId: Uuid): string =>
  `/deletions/${node}/${topicId}`;
export const aclPath = (id: Uuid): string => `${ACLS_PATH}/${id}`;
export const scramMechanismPath = (mechanism: string): string => `${SCRAM_PATH}/${mechanism}`;
export const scramUserPath = (mechanism: string, user: string): string =>
  `${scramMechanismPath(mechanism)}/${encodeName(user)}`;
export const quotaPath = (entityName: string): string => `${QUOTAS_PATH}/${entityName}`;

export const linkPath = (name: string): string => `${LINKS_PATH}/${encodeName(name)}`;

/** Converts any text to a valid name of a node. Names such as ".." and names with a slash would be invalid. */
export const encodeName = (name: string): string => encodeURIComponent(name).replaceAll('.', '%2E');

export type MetadataPath =
  | { readonly kind: 'cluster' }
  | { readonly kind: 'features' }
  | { readonly kind: 'broker'; readonly nodeId: NodeId }
  | { readonly kind: 'topic'; readonly topic: string }
  | { readonly kind: 'partition'; readonly topic: string; readonly partition: number }
  | { readonly kind: 'topicConfig'; readonly topic: string }
  | { readonly kind: 'brokerConfig'; readonly node: string }
  | { readonly kind: 'groupConfig'; readonly groupId: string }
  | { readonly kind: 'producerIds' }
  | { readonly kind: 'brokerEpochs' }
  | { readonly kind: 'deletion'; readonly nodeId: NodeId; readonly topicId: Uuid }
  | { readonly kind: 'acl'; readonly id: Uuid }
  | { readonly kind: 'scram' }
  | { readonly kind: 'scramUser'; readonly mechanism: string; readonly user: string }
  | { readonly kind: 'quota'; readonly entityName: string }
  | { readonly kind: 'link'; readonly name: string }
  /** A parent node, or a part of the tree that belongs to applications. */
  | { readonly kind: 'other' };

/** Finds out what a path of the tree refers to. */
export const parsePath = (path: string): MetadataPath => {
  const [, root, first, second, third, fourth] = path.split('/');
  if (path === SCRAM_PATH) return { kind: 'scram' };
  if (path.startsWith(`${SCRAM_PATH}/`) && third !== undefined && fourth === undefined)
    return { kind: 'scramUser', mechanism: second!, user: decodeURIComponent(third) };
  if (third !== undefined) return { kind: 'other' };
  if (root === 'cluster' && first === undefined) return { kind: 'cluster' };
  if (path === FEATURES_PATH) return { kind: 'features' };
  if (root === 'brokers' && first !== undefined && second === undefined) {
    return { kind: 'broker', nodeId: Number(first) as NodeId };
  }
  if (root === 'topics' && first !== undefined) {
    return second === undefined
      ? { kind: 'topic', topic: first }
      : { kind: 'partition', topic: first, partition: Number(second) };
  }
  if (root === 'config' && first === 'topics' && second !== undefined) {
    return { kind: 'topicConfig', topic: second };
  }
  if (root === 'config' && first === 'brokers' && second !== undefined) {
    return { kind: 'brokerConfig', node: second };
  }
  if (root === 'config' && first === 'groups' && second !== undefined) {
    return { kind: 'groupConfig', groupId: decodeURIComponent(second) };
  }
  if (root === 'ids' && first === 'producers' && second === undefined)
    return { kind: 'producerIds' };
  if (path === BROKER_EPOCHS_PATH) return { kind: 'brokerEpochs' };
  if (root === 'deletions' && first !== undefined && second !== undefined) {
    return { kind: 'deletion', nodeId: Number(first) as NodeId, topicId: second as Uuid };
  }
  if (root === 'security' && first === 'acls' && second !== undefined)
    return { kind: 'acl', id: second as Uuid };
  if (root === 'security' && first === 'quotas' && second !== undefined)
    return { kind: 'quota', entityName: second };
  if (root === 'links' && first !== undefined && second === undefined)
    return { kind: 'link', name: decodeURIComponent(first) };
  return { kind: 'other' };
};
