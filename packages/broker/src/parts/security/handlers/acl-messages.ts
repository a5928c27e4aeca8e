/**
 * Reads the ACLs and ACL filters in requests, and checks them as Kafka's controller does. Also converts ACLs to the
 * fields of a response.
 */
import {
  ACL_ANY,
  ACL_MATCH,
  ErrorCode,
  type CreateAclsRequest,
  type DescribeAclsRequest,
} from '@odradek/protocol';
import { decided, refuse, type Decision } from '../../../controller/outcome.ts';
import {
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  type Acl,
  type AclFilter,
} from '../../../security/acl.ts';
import { parsePrincipal } from '../../../security/principal.ts';

type Creation = CreateAclsRequest['creations'][number];
type Filter = DescribeAclsRequest;

export const parseAcl = (creation: Creation): Decision<Acl> => {
  const resourceType = codeIn(ResourceType, creation.resourceType);
  const patternType = codeIn(PatternType, creation.resourcePatternType);
  const operation = codeIn(Operation, creation.operation);
  const permission = codeIn(Permission, creation.permissionType);
  const { resourceName, principal, host } = creation;
  if (resourceType === undefined) return invalid(`${creation.resourceType} is no resource type`);
  if (patternType === undefined)
    return invalid(`${creation.resourcePatternType} is no pattern type`);
  if (operation === undefined) return invalid(`${creation.operation} is no operation`);
  if (permission === undefined) return invalid(`${creation.permissionType} is no permission type`);
  if (resourceName === '') return invalid('the resource name is empty');
  if (resourceType === ResourceType.CLUSTER && resourceName !== CLUSTER_NAME)
    return invalid(`the only resource of the type CLUSTER is ${CLUSTER_NAME}`);
  if (parsePrincipal(principal) === undefined)
    return invalid(`"${principal}" is not a principal: write it as User:name`);
  if (host === '') return invalid('the host is empty: use * for all hosts');
  return decided({
    resourceType,
    resourceName,
    patternType,
    principal,
    host,
    operation,
    permission,
  });
};

export const parseAclFilter = (filter: Filter): Decision<AclFilter> => {
  const resourceType = codeIn(ResourceType, filter.resourceTypeFilter);
  const patternType = codeIn(PatternType, filter.patternTypeFilter);
  const operation = codeIn(Operation, filter.operation);
  const permission = codeIn(Permission, filter.permissionType);
  const isMatch = filter.patternTypeFilter === ACL_MATCH;
  if (resourceType === undefined && filter.resourceTypeFilter !== ACL_ANY)
    return invalid(`${filter.resourceTypeFilter} is no resource type`);
  if (patternType === undefined && filter.patternTypeFilter !== ACL_ANY && !isMatch)
    return invalid(`${filter.patternTypeFilter} is no pattern type`);
  if (operation === undefined && filter.operation !== ACL_ANY)
    return invalid(`${filter.operation} is no operation`);
  if (permission === undefined && filter.permissionType !== ACL_ANY)
    return invalid(`${filter.permissionType} is no permission type`);
  return decided({
    resourceType,
    resourceName: filter.resourceNameFilter ?? undefined,
    patternType: isMatch ? 'match' : patternType,
    principal: filter.principalFilter ?? undefined,
    host: filter.hostFilter ?? undefined,
    operation,
    permission,
  });
};

const codeIn = <Code extends number>(
  codes: Readonly<Record<string, Code>>,
  code: number,
): Code | undefined => Object.values(codes).find((it) => it === code);

const invalid = (message: string): Decision<never> => refuse(ErrorCode.INVALID_REQUEST, message);

/** The fields of an ACL without its resource pattern. */
export const entryOf = ({ principal, host, operation, permission }: Acl) => ({
  principal,
  host,
  operation,
  permissionType: permission,
});

export const patternOf = ({ resourceType, resourceName, patternType }: Acl) => ({
  resourceType,
  resourceName,
  patternType,
});
