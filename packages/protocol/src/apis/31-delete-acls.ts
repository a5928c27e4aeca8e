/**
 * Defines the request and response of DeleteAcls (API key 31) in versions 1 to 3. Versions from 2 on are flexible.
 *
 * Changes by version:
 *
 * - 1: prefixed ACLs, which apply to all resources whose names begin with a given prefix (KIP-290)
 * - 3: the resource type USER, for the right to create delegation tokens for other users (KIP-373)
 */
import { array, errorCode, int8, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

/** Deletes the ACLs that match the filters. */
export const deleteAclsRequest = /*@__PURE__*/ message(
  { key: 31, name: 'DeleteAclsRequest', versions: [1, 3], flexible: 2 },
  () => ({
    filters: array({
      resourceTypeFilter: int8(),
      resourceNameFilter: string({ nullable: true }),
      patternTypeFilter: int8({ default: 3 }),
      principalFilter: string({ nullable: true }),
      hostFilter: string({ nullable: true }),
      operation: int8(),
      permissionType: int8(),
    }),
  }),
);
export type DeleteAclsRequest = Body<typeof deleteAclsRequest>;

/** SECURITY_DISABLED: the broker has no authorizer. */
export const deleteAclsResponse = /*@__PURE__*/ message(
  { key: 31, name: 'DeleteAclsResponse', versions: [1, 3], flexible: 2 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    filterResults: array({
      errorCode: errorCode(),
      errorMessage: errorMessage(),
      matchingAcls: array({
        errorCode: errorCode(),
        errorMessage: errorMessage(),
        resourceType: int8(),
        resourceName: string(),
        patternType: int8({ default: 3 }),
        principal: string(),
        host: string(),
        operation: int8(),
        permissionType: int8(),
      }),
    }),
  }),
);
export type DeleteAclsResponse = Body<typeof deleteAclsResponse>;
