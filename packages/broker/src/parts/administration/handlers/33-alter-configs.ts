/**
 * AlterConfigs: replaces the whole configuration of a resource. Keys that the request does not contain return to their
 * defaults. Only old clients use this API. Newer clients use IncrementalAlterConfigs.
 */
import { ErrorCode, alterConfigsRequest, alterConfigsResponse, type Body } from '@odradek/protocol';
import { refuse, type Decision } from '../../../controller/outcome.ts';
import type { BrokerServices } from '../../../services.ts';
import {
  DUPLICATE_RESOURCE,
  checkedConfig,
  findResource,
  resourceKey,
  responseOf,
} from './config-resources.ts';
import { handler } from '../../../handlers/handler.ts';
import { splitDuplicates } from '../../../handlers/split-duplicates.ts';

type Requested = Body<typeof alterConfigsRequest>['resources'][number];

export const alterConfigs = handler({
  name: 'AlterConfigs',
  request: alterConfigsRequest,
  response: alterConfigsResponse,
  versions: [0, 2],
  async handle(broker, request) {
    const { unique, duplicates } = splitDuplicates(request.resources, resourceKey);
    const responses = await Promise.all(
      unique.map(async (it) => responseOf(it, await put(broker, it, request.validateOnly))),
    );
    for (const it of duplicates) responses.push(responseOf(it, DUPLICATE_RESOURCE));
    return { responses };
  },
});

const put = (
  broker: BrokerServices,
  requested: Requested,
  validateOnly: boolean,
): Decision<null> | Promise<Decision<null>> => {
  const found = findResource(broker, requested.resourceType, requested.resourceName);
  if (!found.ok) return found;
  const duplicates = splitDuplicates(requested.configs, (it) => it.name).duplicates[0];
  if (duplicates !== undefined) {
    return refuse(
      ErrorCode.INVALID_REQUEST,
      `the request contains ${duplicates.name} more than once`,
    );
  }
  const without = requested.configs.find((it) => it.value === null);
  if (without !== undefined) {
    return refuse(ErrorCode.INVALID_REQUEST, `${without.name} needs a value`);
  }
  const entries = requested.configs.map((it) => ({ key: it.name, value: it.value! }));
  return broker.controller.alterConfig(
    found.value,
    () => checkedConfig(broker, found.value, entries),
    validateOnly,
  );
};
