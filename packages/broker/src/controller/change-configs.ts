/**
 * Helpers for changing the configuration of a topic, broker or group. They look up the current configuration in the
 * cluster's metadata, and build the write operation that replaces it.
 */
import { ErrorCode, type NodeId } from '@odradek/protocol';
import type { TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../metadata/image.ts';
import { encodeNode, type ConfigNode } from '../metadata/nodes.ts';
import { brokerConfigPath, groupConfigPath, topicConfigPath } from '../metadata/paths.ts';
import { refuse, type Decision } from './outcome.ts';

export type ConfigResource =
  | { readonly kind: 'topic'; readonly topic: string }
  | { readonly kind: 'broker'; readonly node: NodeId | 'default' }
  /** The group need not exist. */
  | { readonly kind: 'group'; readonly groupId: string };

/** Every configuration is in the memory of every broker. */
const GROUP_CONFIGS_MAX = 100_000;

export const configOf = (
  resource: ConfigResource,
  image: MetadataImage,
): ConfigNode | undefined => {
  switch (resource.kind) {
    case 'topic':
      return image.topicConfigs.get(resource.topic);
    case 'broker':
      return image.brokerConfigs.get(String(resource.node));
    case 'group':
      return image.groupConfigs.get(resource.groupId);
  }
};

export const configPathOf = (resource: ConfigResource): string => {
  switch (resource.kind) {
    case 'topic':
      return topicConfigPath(resource.topic);
    case 'broker':
      return brokerConfigPath(resource.node);
    case 'group':
      return groupConfigPath(resource.groupId);
  }
};

/** Null if the configuration does not change. */
export const configOp = (
  path: string,
  known: ConfigNode | undefined,
  next: ConfigNode,
): TreeOp | null => {
  const isEmpty = Object.keys(next).length === 0;
  if (isEmpty) return known === undefined ? null : { op: 'delete', path };
  return { op: known === undefined ? 'create' : 'set', path, value: encodeNode(next) };
};

/**
 * Limits the number of configurations for groups. A group can have a configuration without existing, so the number of
 * groups does not limit them.
 */
export const tooManyConfigs = (
  resource: ConfigResource,
  { groupConfigs }: MetadataImage,
): Decision<never> | undefined =>
  resource.kind === 'group' && groupConfigs.size >= GROUP_CONFIGS_MAX
    ? refuse(
        ErrorCode.POLICY_VIOLATION,
        `the cluster cannot have configurations for more than ${GROUP_CONFIGS_MAX} groups`,
      )
    : undefined;
