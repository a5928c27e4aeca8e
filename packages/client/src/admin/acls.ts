/**
 * Lists and changes the ACLs of a cluster. Resource types, pattern types and operations have the same names as in
 * Kafka.
 */
import {
  ACL_ANY,
  ACL_MATCH,
  ACL_OPERATIONS,
  ACL_PATTERN_TYPES,
  ACL_PERMISSIONS,
  ACL_RESOURCE_TYPES,
  createAclsRequest,
  createAclsResponse,
  deleteAclsRequest,
  deleteAclsResponse,
  describeAclsRequest,
  describeAclsResponse,
} from '@odradek/protocol';
import { api } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { asController, check } from './asking.ts';

export { ACL_OPERATIONS, ACL_PATTERN_TYPES, ACL_PERMISSIONS, ACL_RESOURCE_TYPES };

export type AclResourceType = keyof typeof ACL_RESOURCE_TYPES;
export type AclPatternType = keyof typeof ACL_PATTERN_TYPES;
export type AclOperation = keyof typeof ACL_OPERATIONS;
export type AclPermission = keyof typeof ACL_PERMISSIONS;

export interface Acl {
  readonly resourceType: AclResourceType;
  /** "*" with the pattern type LITERAL: all resources of the type. The cluster is "kafka-cluster". */
  readonly resourceName: string;
  readonly patternType: AclPatternType;
  /** "User:alice", or "User:*" for all users. */
  readonly principal: string;
  /** An address, or "*". */
  readonly host: string;
  readonly operation: AclOperation;
  readonly permission: AclPermission;
}

/**
 * Selects ACLs. A field that is left out selects all values. The pattern type MATCH selects all ACLs that apply to the
 * resource name.
 */
export type AclFilter = Partial<Omit<Acl, 'patternType'>> & {
  readonly patternType?: AclPatternType | 'MATCH';
};

const createAclsApi = /*@__PURE__*/ api(createAclsRequest, createAclsResponse);
const deleteAclsApi = /*@__PURE__*/ api(deleteAclsRequest, deleteAclsResponse);
const describeAclsApi = /*@__PURE__*/ api(describeAclsRequest, describeAclsResponse);

export async function listAcls(cluster: Cluster, filter: AclFilter = {}): Promise<readonly Acl[]> {
  const answer = await cluster.askAny(describeAclsApi, filterOf(filter));
  check(answer.errorCode, { api: 'DescribeAcls', detail: answer.errorMessage });
  return answer.resources.flatMap(({ acls, ...pattern }) =>
    acls.map((entry) => aclOf({ ...pattern, ...entry })),
  );
}

/** An ACL that exists already is no error. */
export const createAcls = (cluster: Cluster, acls: readonly Acl[]): Promise<void> =>
  asController(cluster, async () => {
    const creations = acls.map((it) => ({
      resourceType: ACL_RESOURCE_TYPES[it.resourceType],
      resourceName: it.resourceName,
      resourcePatternType: ACL_PATTERN_TYPES[it.patternType],
      principal: it.principal,
      host: it.host,
      operation: ACL_OPERATIONS[it.operation],
      permissionType: ACL_PERMISSIONS[it.permission],
    }));
    const { results } = await cluster.askController(createAclsApi, { creations });
    for (const { errorCode, errorMessage } of results)
      check(errorCode, { api: 'CreateAcls', detail: errorMessage });
  });

/** Deletes the ACLs that at least one filter selects, and returns them. */
export const deleteAcls = (
  cluster: Cluster,
  filters: readonly AclFilter[],
): Promise<readonly Acl[]> =>
  asController(cluster, async () => {
    const answer = await cluster.askController(deleteAclsApi, { filters: filters.map(filterOf) });
    const deleted = new Map<string, Acl>();
    for (const { errorCode, errorMessage, matchingAcls } of answer.filterResults) {
      check(errorCode, { api: 'DeleteAcls', detail: errorMessage });
      for (const acl of matchingAcls.map(aclOf)) deleted.set(JSON.stringify(acl), acl);
    }
    return [...deleted.values()];
  });

const filterOf = (filter: AclFilter) => ({
  resourceTypeFilter: filter.resourceType ? ACL_RESOURCE_TYPES[filter.resourceType] : ACL_ANY,
  resourceNameFilter: filter.resourceName ?? null,
  patternTypeFilter:
    filter.patternType === 'MATCH'
      ? ACL_MATCH
      : filter.patternType
        ? ACL_PATTERN_TYPES[filter.patternType]
        : ACL_ANY,
  principalFilter: filter.principal ?? null,
  hostFilter: filter.host ?? null,
  operation: filter.operation ? ACL_OPERATIONS[filter.operation] : ACL_ANY,
  permissionType: filter.permission ? ACL_PERMISSIONS[filter.permission] : ACL_ANY,
});

interface WireAcl {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

const aclOf = (it: WireAcl): Acl => ({
  resourceType: wordOf(ACL_RESOURCE_TYPES, it.resourceType),
  resourceName: it.resourceName,
  patternType: wordOf(ACL_PATTERN_TYPES, it.patternType),
  principal: it.principal,
  host: it.host,
  operation: wordOf(ACL_OPERATIONS, it.operation),
  permission: wordOf(ACL_PERMISSIONS, it.permissionType),
});

/** A code that this client does not know, from a newer broker, becomes a number in a string. */
const wordOf = <Word extends string>(codes: Readonly<Record<Word, number>>, code: number): Word =>
  (Object.keys(codes) as Word[]).find((it) => codes[it] === code) ?? (String(code) as Word);
