/**
 * Helpers shared by DescribeConfigs, AlterConfigs and IncrementalAlterConfigs. They find the resource (a topic, broker
 * or group) that a request names, validate a new configuration for it, and build its entry in the response.
 */
import { ErrorCode, nodeId } from '@odradek/protocol';
import type { ConfigResource } from '../../../controller/controller.ts';
import { decided, refuse, type Decision } from '../../../controller/outcome.ts';
import { topicNameProblem } from '../../../controller/topic-name.ts';
import type { ConfigNode } from '../../../metadata/nodes.ts';
import { groupConfigPath } from '../../../metadata/paths.ts';
import type { BrokerServices } from '../../../services.ts';
import { groupConfigProblem } from '../../../config/group-config-checks.ts';
import { ResourceType } from '../../../config/resource-type.ts';

/** The metadata tree accepts paths of at most 1024 characters. */
const GROUP_PATH_LENGTH_MAX = 1024;

export type ConfiguredBroker = Pick<BrokerServices, 'image' | 'nodeId' | 'settings' | 'restoredMs'>;

export const findResource = (
  broker: ConfiguredBroker,
  type: number,
  name: string,
): Decision<ConfigResource> => {
  switch (type) {
    case ResourceType.TOPIC: {
      const problem = topicNameProblem(name);
      if (problem !== null) return refuse(ErrorCode.INVALID_TOPIC_EXCEPTION, problem);
      return broker.image.topics.has(name)
        ? decided({ kind: 'topic', topic: name })
        : refuse(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic "${name}" does not exist`);
    }
    case ResourceType.BROKER:
      if (name === '') return decided({ kind: 'broker', node: 'default' });
      // The request may name another broker, because the active controller changes the configuration of all brokers.
      return name === String(broker.nodeId) || isOther(broker, name)
        ? decided({ kind: 'broker', node: nodeId(Number(name)) })
        : refuse(
            ErrorCode.INVALID_REQUEST,
            `broker ${name} does not exist, and this is broker ${broker.nodeId}`,
          );
    case ResourceType.GROUP:
      if (name === '') return refuse(ErrorCode.INVALID_REQUEST, 'the group has no name');
      return groupConfigPath(name).length > GROUP_PATH_LENGTH_MAX
        ? refuse(ErrorCode.INVALID_REQUEST, 'the group id is too long for a configuration')
        : decided({ kind: 'group', groupId: name });
    default:
      return refuse(
        ErrorCode.INVALID_REQUEST,
        `resources of type ${type} have no configuration in this version`,
      );
  }
};

export interface NamedResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export const resourceKey = ({ resourceType, resourceName }: NamedResource): string =>
  `${resourceType} ${resourceName}`;

export const DUPLICATE_RESOURCE: Decision<null> = refuse(
  ErrorCode.INVALID_REQUEST,
  'the request contains the resource more than once',
);

export const responseOf = (
  { resourceType, resourceName }: NamedResource,
  decision: Decision<null>,
) => ({
  resourceType,
  resourceName,
  errorCode: decision.ok ? ErrorCode.NONE : decision.errorCode,
  errorMessage: decision.ok ? null : decision.message,
});

type Entries = readonly { readonly key: string; readonly value: string }[];

/** Validates the complete configuration of a resource. Kafka uses another error code for brokers (KAFKA-13609). */
export const checkedConfig = (
  { settings }: BrokerServices,
  resource: ConfigResource,
  config: Entries | ConfigNode,
): Decision<ConfigNode> => {
  const entries = isEntries(config)
    ? config
    : Object.entries(config).map(([key, value]) => ({ key, value }));
  const problem = problemOf(settings, resource, entries);
  if (problem !== null) {
    const code = resource.kind === 'broker' ? ErrorCode.INVALID_REQUEST : ErrorCode.INVALID_CONFIG;
    return refuse(code, problem);
  }
  return decided(Object.fromEntries(entries.map(({ key, value }) => [key, value])));
};

const problemOf = (
  settings: BrokerServices['settings'],
  resource: ConfigResource,
  entries: Entries,
): string | null => {
  switch (resource.kind) {
    case 'topic':
      return settings.topicProblem(entries);
    case 'broker':
      return settings.brokerProblem(resource.node, entries);
    case 'group':
      return groupConfigProblem(settings.broker, entries);
  }
};

const isEntries = (config: Entries | ConfigNode): config is Entries => Array.isArray(config);

const isOther = ({ image }: ConfiguredBroker, name: string): boolean =>
  /^\d{1,9}$/.test(name) && image.brokers.has(nodeId(Number(name)));
