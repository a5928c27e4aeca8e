/**
 * Defines the request and response of DescribeAcls (API key 29) in versions 1 to 3. Versions from 2 on are flexible.
 *
 * Changes by version:
 *
 * - 1: prefixed ACLs, which apply to all resources whose names begin with a given prefix (KIP-290)
 * - 3: the resource type USER, for the right to create delegation tokens for other users (KIP-373)
 */
import { array, errorCode, int8, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

/** Returns the ACLs that match a filter. */
export const describeAclsRequest = /*@__PURE__*/ message(
  { key: 29, name: 'DescribeAclsRequest', versions: [1, 3], flexible: 2 },
  () => ({
    resourceTypeFilter: int8(),
    resourceNameFilter: string({ nullable: true }),
    /** The default 3 means a literal name. */
    patternTypeFilter: int8({ default: 3 }),
    principalFilter: string({ nullable: true }),
    hostFilter: string({ nullable: true }),
    operation: int8(),
    permissionType: int8(),
  }),
);
export type DescribeAclsRequest = Body<typeof describeAclsRequest>;

/** SECURITY_DISABLED: the broker has no authorizer. */
export const describeAclsResponse = /*@__PURE__*/ message(
  { key: 29, name: 'DescribeAclsResponse', versions: [1, 3], flexible: 2 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    resources: array({
      resourceType: int8(),
      resourceName: string(),
      patternType: int8({ default: 3 }),
      acls: array({
        principal: string(),
        host: string(),
        operation: int8(),
        permissionType: int8(),
      }),
    }),
  }),
);
export type DescribeAclsResponse = Body<typeof describeAclsResponse>;
