/** ListConfigResources: lists the resources that have a configuration (topics, brokers and groups). */
import {
  ErrorCode,
  listConfigResourcesRequest,
  listConfigResourcesResponse,
} from '@odradek/protocol';
import { handler } from '../../../handlers/handler.ts';
import { ResourceType } from '../../../config/resource-type.ts';

export const listConfigResources = handler({
  name: 'ListConfigResources',
  request: listConfigResourcesRequest,
  response: listConfigResourcesResponse,
  versions: [0, 1],
  notes:
    'Returns all topics, all brokers, and those groups that have their own configuration. Client metrics and broker loggers are not supported.',
  handle(broker, request, context) {
    // Version 0 lists only client metrics, which Odradek does not support. So its response is always empty.
    const isAsked = (type: number): boolean =>
      context.apiVersion >= 1 &&
      (request.resourceTypes.length === 0 || request.resourceTypes.includes(type));
    const known: readonly number[] = Object.values(ResourceType);
    if (request.resourceTypes.some((it) => !known.includes(it))) {
      return { errorCode: ErrorCode.UNSUPPORTED_VERSION, configResources: [] };
    }
    const topics = isAsked(ResourceType.TOPIC) ? [...broker.image.topics.keys()] : [];
    const brokers = isAsked(ResourceType.BROKER) ? [...broker.image.brokers.keys()] : [];
    const groups = isAsked(ResourceType.GROUP) ? [...broker.image.groupConfigs.keys()] : [];
    return {
      errorCode: ErrorCode.NONE,
      configResources: [
        ...groups.map((it) => ({ resourceName: it, resourceType: ResourceType.GROUP })),
        ...topics.map((it) => ({ resourceName: it, resourceType: ResourceType.TOPIC })),
        ...brokers.map((it) => ({ resourceName: String(it), resourceType: ResourceType.BROKER })),
      ],
    };
  },
});
