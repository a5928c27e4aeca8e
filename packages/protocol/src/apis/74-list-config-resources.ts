/**
 * Defines the request and response of ListConfigResources (API key 74) in versions 0 and 1. Both versions are flexible.
 *
 * The response lists resources that have a configuration. Version 0 returns only the subscriptions to client metrics
 * (KIP-714). Version 1 returns all types of resources (KIP-1142).
 */
import { array, errorCode, int8, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { throttleTimeMs } from './common-fields.ts';

/** Returns the resources that have a configuration. */
export const listConfigResourcesRequest = /*@__PURE__*/ message(
  { key: 74, name: 'ListConfigResourcesRequest', versions: [0, 1], flexible: 0 },
  () => ({
    /** An empty list selects all types. */
    resourceTypes: array(int8(), { since: 1 }),
  }),
);
export type ListConfigResourcesRequest = Body<typeof listConfigResourcesRequest>;

/** Possible errors: UNSUPPORTED_VERSION and CLUSTER_AUTHORIZATION_FAILED. */
export const listConfigResourcesResponse = /*@__PURE__*/ message(
  { key: 74, name: 'ListConfigResourcesResponse', versions: [0, 1], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    configResources: array({
      resourceName: string(),
      resourceType: int8({ since: 1, default: 16 }),
    }),
  }),
);
export type ListConfigResourcesResponse = Body<typeof listConfigResourcesResponse>;
