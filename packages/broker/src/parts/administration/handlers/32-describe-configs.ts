/**
 * DescribeConfigs: returns the current settings of topics, groups and brokers, and says where each value comes from. On
 * request, it also lists each setting's synonyms: all the settings from which it can take its value.
 */
import {
  ErrorCode,
  describeConfigsRequest,
  describeConfigsResponse,
  type Body,
  type Input,
} from '@odradek/protocol';
import type { ConfigDescription } from '../../../config/index.ts';
import { COPIES_KEY, describeCopies, describeRestore } from '../../../config/describe-folder.ts';
import type { ConfigResource } from '../../../controller/controller.ts';
import { refuse, type Decision } from '../../../controller/outcome.ts';
import { DESCRIBED_GROUP_CONFIGS_MAX } from '../../../limits.ts';
import { findResource, type ConfiguredBroker } from './config-resources.ts';
import { handler } from '../../../handlers/handler.ts';
import { ResourceType } from '../../../config/resource-type.ts';

type Requested = Body<typeof describeConfigsRequest>['resources'][number];
type Result = Input<typeof describeConfigsResponse>['results'][number];

export const describeConfigs = handler({
  name: 'DescribeConfigs',
  request: describeConfigsRequest,
  response: describeConfigsResponse,
  versions: [1, 4],
  notes: 'Supports topics, groups, this broker, and the cluster-wide defaults for brokers.',
  handle(broker, { resources, includeSynonyms, includeDocumentation }) {
    let groupCount = 0;
    const answer = (copies?: CopiesByTopic): { results: Result[] } => ({
      results: resources.map((requested) =>
        requested.resourceType === ResourceType.GROUP && ++groupCount > DESCRIBED_GROUP_CONFIGS_MAX
          ? oneGroupTooMany(requested)
          : describeResource(broker, requested, includeSynonyms, includeDocumentation, copies),
      ),
    });
    const topics = resources
      .filter(
        (it) =>
          it.configurationKeys?.includes(COPIES_KEY) && broker.image.topics.has(it.resourceName),
      )
      .map((it) => it.resourceName);
    const { copiesAside } = broker;
    return copiesAside && topics.length > 0 ? copiesOf(topics, copiesAside).then(answer) : answer();
  },
});

type CopiesByTopic = ReadonlyMap<string, readonly string[] | null>;

async function copiesOf(
  topics: readonly string[],
  find: (topic: string) => Promise<readonly string[]>,
): Promise<CopiesByTopic> {
  const copies = new Map<string, readonly string[] | null>();
  for (const topic of new Set(topics)) copies.set(topic, await find(topic).catch(() => null));
  return copies;
}

const oneGroupTooMany = ({ resourceType, resourceName }: Requested): Result => ({
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage: `a request may describe ${DESCRIBED_GROUP_CONFIGS_MAX} groups`,
  resourceType,
  resourceName,
  configs: [],
});

/** Describes one resource. A gateway uses it for its own configuration. */
export const describeResource = (
  broker: ConfiguredBroker,
  requested: Requested,
  withSynonyms: boolean,
  withDocumentation: boolean,
  copies?: CopiesByTopic,
): Result => {
  const { resourceType, resourceName } = requested;
  const found = describable(broker, findResource(broker, resourceType, resourceName));
  if (!found.ok) {
    return {
      errorCode: found.errorCode,
      errorMessage: found.message,
      resourceType,
      resourceName,
      configs: [],
    };
  }
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    resourceType,
    resourceName,
    configs: descriptionsOf(broker, found.value, requested.configurationKeys, copies).map((it) => ({
      name: it.name,
      value: it.value,
      readOnly: it.isReadOnly,
      isDefault: it.source === 5,
      configSource: it.source,
      isSensitive: it.isSensitive,
      synonyms: withSynonyms ? it.synonyms : [],
      configType: it.type,
      documentation: withDocumentation ? it.documentation : null,
    })),
  };
};

/**
 * Returns an error for another broker, because only a broker itself knows the configuration that it was started with.
 */
const describable = (
  { nodeId }: ConfiguredBroker,
  found: Decision<ConfigResource>,
): Decision<ConfigResource> =>
  found.ok &&
  found.value.kind === 'broker' &&
  found.value.node !== 'default' &&
  found.value.node !== nodeId
    ? refuse(
        ErrorCode.INVALID_REQUEST,
        `this is broker ${nodeId}: send the request to broker ${found.value.node}`,
      )
    : found;

const descriptionsOf = (
  { settings, restoredMs }: ConfiguredBroker,
  resource: ConfigResource,
  requested: readonly string[] | null,
  copies: CopiesByTopic | undefined,
): readonly ConfigDescription[] => {
  // An empty list requests all keys, like null.
  const names = requested === null || requested.length === 0 ? null : requested;
  if (resource.kind === 'topic')
    return [
      ...settings.describeTopic(resource.topic, undefined, names),
      ...describeRestore(restoredMs, names),
      ...describeCopies(names?.includes(COPIES_KEY) ? copies?.get(resource.topic) : undefined),
    ];
  if (resource.kind === 'group') return settings.describeGroup(resource.groupId, names);
  return resource.node === 'default'
    ? settings.describeBrokerDefaults(names)
    : settings.describeBroker(names);
};
