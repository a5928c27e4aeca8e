/** The rights that the APIs of this part need. */
import { CLEANUP_KEYS, ERASE_KEY } from '../../config/cleanup-keys.ts';
import { onTopics } from '../security/access/common-rules.ts';
import { operationsOnCluster, operationsOnTopics } from '../security/access/operations-rule.ts';
import {
  CLUSTER,
  inOrder,
  sinceVersion,
  type AccessRule,
  type ResourceOf,
} from '../security/access/rule.ts';
import { onCluster, onNamed } from '../security/access/rules.ts';
import { deletedTopicOf, pagesOfTopics } from '../security/access/topic-rules.ts';
import { Operation, ResourceType } from '../../security/acl.ts';

const { READ, WRITE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS } = Operation;
const { TOPIC, GROUP } = ResourceType;

/** Kafka's codes for the resources of configurations. Brokers, loggers and metrics belong to the cluster. */
const CONFIG_TOPIC = 2;
const CONFIG_GROUP = 32;
const configured: ResourceOf = (part) => {
  const { resourceType, resourceName: name } = part as {
    readonly resourceType: number;
    readonly resourceName: string;
  };
  if (resourceType === CONFIG_TOPIC) return { type: TOPIC, name };
  return resourceType === CONFIG_GROUP ? { type: GROUP, name } : CLUSTER;
};
const onConfigs = (operation: Operation, answered: string, resourceOf = configured): AccessRule =>
  onTopics(operation, ['resources', answered], { resourceOf });

/** Unlike in Kafka, the right to read a topic is enough for a request that names only the keys in cleanup-keys.ts. */
const described: ResourceOf = (part, call, request) => {
  const resource = configured(part, call, request);
  const keys = (part as { readonly configurationKeys: readonly string[] | null }).configurationKeys;
  const isForReaders =
    typeof resource === 'object' &&
    resource.type === TOPIC &&
    keys !== null &&
    keys.length > 0 &&
    keys.every((key) => CLEANUP_KEYS.includes(key) || key === ERASE_KEY);
  return isForReaders && call.mayDo(READ, resource) ? undefined : resource;
};

export const administrationRules = {
  DeleteTopics: sinceVersion(
    6,
    onTopics(DELETE, ['topics', 'responses'], { orOnCluster: DELETE, resourceOf: deletedTopicOf }),
    onTopics(DELETE, ['topicNames', 'responses'], {
      orOnCluster: DELETE,
      resourceOf: deletedTopicOf,
    }),
  ),
  DeleteRecords: onTopics(DELETE, ['topics', 'topics']),
  DescribeConfigs: onConfigs(DESCRIBE_CONFIGS, 'results', described),
  AlterConfigs: onConfigs(ALTER_CONFIGS, 'responses'),
  IncrementalAlterConfigs: onConfigs(ALTER_CONFIGS, 'responses'),
  AlterReplicaLogDirs: onCluster(ALTER),
  DescribeLogDirs: onCluster(DESCRIBE),
  CreatePartitions: onTopics(ALTER, ['topics', 'results']),
  DescribeCluster: operationsOnCluster,
  DescribeProducers: onTopics(READ, ['topics', 'topics'], { order: 'as requested' }),
  ListConfigResources: onCluster(DESCRIBE_CONFIGS),
  DescribeTopicPartitions: inOrder(pagesOfTopics, operationsOnTopics),
  DescribeActors: onCluster(DESCRIBE),
  // The room server also asks for the rights on the topic of each table.
  InspectRooms: inOrder(
    onNamed(READ, TOPIC, 'controlTopic'),
    onNamed(WRITE, TOPIC, 'controlTopic'),
  ),
} as const;
