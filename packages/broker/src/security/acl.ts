/**
 * Defines the TypeScript types for access control lists (ACLs). Operations, resource types and permissions have the
 * same numeric codes as in Kafka's protocol.
 */
import {
  ACL_OPERATIONS,
  ACL_PATTERN_TYPES,
  ACL_PERMISSIONS,
  ACL_RESOURCE_TYPES,
} from '@odradek/protocol';

export const Operation = ACL_OPERATIONS;
export type Operation = (typeof Operation)[keyof typeof Operation];

export const PatternType = ACL_PATTERN_TYPES;
export type PatternType = (typeof PatternType)[keyof typeof PatternType];

export const Permission = ACL_PERMISSIONS;
export type Permission = (typeof Permission)[keyof typeof Permission];

export const ResourceType = ACL_RESOURCE_TYPES;
export type ResourceType = (typeof ResourceType)[keyof typeof ResourceType];

/** The name of the only resource of type CLUSTER. */
export const CLUSTER_NAME = 'kafka-cluster';
/** As a resource name: every resource. In a principal: every user. As a host: every address. */
export const WILDCARD = '*';

export interface Acl {
  readonly resourceType: ResourceType;
  readonly resourceName: string;
  readonly patternType: PatternType;
  /** "User:alice", or "User:*" for all users. */
  readonly principal: string;
  /** An address, or "*". */
  readonly host: string;
  readonly operation: Operation;
  readonly permission: Permission;
}

/** Selects ACLs. A field that is undefined selects all values. */
export interface AclFilter {
  readonly resourceType: ResourceType | undefined;
  readonly resourceName: string | undefined;
  /** 'match' selects all ACLs that apply to the resource name: literal, with a prefix of it, and for all names. */
  readonly patternType: PatternType | 'match' | undefined;
  readonly principal: string | undefined;
  readonly host: string | undefined;
  readonly operation: Operation | undefined;
  readonly permission: Permission | undefined;
}

export const isSelected = (acl: Acl, filter: AclFilter): boolean =>
  isEqualOrAny(filter.resourceType, acl.resourceType) &&
  isPatternSelected(acl, filter) &&
  isEqualOrAny(filter.principal, acl.principal) &&
  isEqualOrAny(filter.host, acl.host) &&
  isEqualOrAny(filter.operation, acl.operation) &&
  isEqualOrAny(filter.permission, acl.permission);

const isEqualOrAny = <T>(selected: T | undefined, value: T): boolean =>
  selected === undefined || selected === value;

const isPatternSelected = (acl: Acl, { patternType, resourceName: name }: AclFilter): boolean => {
  if (patternType !== 'match')
    return isEqualOrAny(patternType, acl.patternType) && isEqualOrAny(name, acl.resourceName);
  if (name === undefined || name === acl.resourceName) return true;
  return acl.patternType === PatternType.PREFIXED
    ? name.startsWith(acl.resourceName)
    : acl.resourceName === WILDCARD;
};

export const isSameAcl = (a: Acl, b: Acl): boolean =>
  a.resourceName === b.resourceName &&
  a.principal === b.principal &&
  a.operation === b.operation &&
  a.permission === b.permission &&
  a.resourceType === b.resourceType &&
  a.patternType === b.patternType &&
  a.host === b.host;
