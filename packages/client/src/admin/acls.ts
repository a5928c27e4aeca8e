/**
 * Lists and changes the ACLs of a cluster. Resource types, pattern types and operations have the same names as in
 * Kafka.
 */
import {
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

/** Kafka's numbers. */
export const ACL_RESOURCE_TYPES = {
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const;
export const ACL_PATTERN_TYPES = { LITERAL: 3, PREFIXED: 4 } as const;
export const ACL_OPERATIONS = {
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const;
export const ACL_PERMISSIONS = { DENY: 2, ALLOW: 3 } as const;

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

const ANY = 1;
const MATCH = 2;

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
  resourceTypeFilter: filter.resourceType ? ACL_RESOURCE_TYPES[filter.resourceType] : ANY,
  resourceNameFilter: filter.resourceName ?? null,
  patternTypeFilter:
    filter.patternType === 'MATCH'
      ? MATCH
      : filter.patternType
        ? ACL_PATTERN_TYPES[filter.patternType]
        : ANY,
  principalFilter: filter.principal ?? null,
  hostFilter: filter.host ?? null,
  operation: filter.operation ? ACL_OPERATIONS[filter.operation] : ANY,
  permissionType: filter.permission ? ACL_PERMISSIONS[filter.permission] : ANY,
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
