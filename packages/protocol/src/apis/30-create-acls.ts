/**
 * Defines the request and response of CreateAcls (API key 30) in versions 1 to 3. Versions from 2 on are flexible.
 *
 * Changes by version:
 *
 * - 1: prefixed ACLs, which apply to all resources whose names begin with a given prefix (KIP-290)
 * - 3: the resource type USER, for the right to create delegation tokens for other users (KIP-373)
 */
import { array, errorCode, int8, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

/** Creates ACLs. */
export const createAclsRequest = /*@__PURE__*/ message(
  { key: 30, name: 'CreateAclsRequest', versions: [1, 3], flexible: 2 },
  () => ({
    creations: array({
      resourceType: int8(),
      resourceName: string(),
      resourcePatternType: int8({ default: 3 }),
      principal: string(),
      host: string(),
      operation: int8(),
      permissionType: int8(),
    }),
  }),
);
export type CreateAclsRequest = Body<typeof createAclsRequest>;

/** SECURITY_DISABLED: the broker has no authorizer. INVALID_REQUEST: the ACL is invalid. */
export const createAclsResponse = /*@__PURE__*/ message(
  { key: 30, name: 'CreateAclsResponse', versions: [1, 3], flexible: 2 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    results: array({
      errorCode: errorCode(),
      errorMessage: errorMessage(),
    }),
  }),
);
export type CreateAclsResponse = Body<typeof createAclsResponse>;
