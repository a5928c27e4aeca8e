/** Translates the options of `odradek acl` to ACLs and filters. The options are those of Kafka's kafka-acls.sh. */
import { ACL_OPERATIONS, type Acl, type AclFilter, type AclOperation } from '@odradek/client/acls';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { UsageError } from '../../host/world.ts';

export interface AclOptions extends ClientOptions {
  readonly topic?: readonly string[];
  readonly group?: readonly string[];
  readonly transactionalId?: readonly string[];
  readonly cluster?: boolean;
  readonly resourcePatternType?: string;
  readonly principal?: readonly string[];
}

export interface ChangeAclOptions extends AclOptions {
  readonly allowPrincipal?: readonly string[];
  readonly denyPrincipal?: readonly string[];
  readonly allowHost?: readonly string[];
  readonly denyHost?: readonly string[];
  readonly operation?: readonly string[];
  readonly producer?: boolean;
  readonly consumer?: boolean;
  readonly idempotent?: boolean;
  readonly yes?: boolean;
}

type Resource = Pick<Acl, 'resourceType' | 'resourceName'>;
type PatternType = NonNullable<AclFilter['patternType']>;
type Entry = Pick<Acl, 'principal' | 'host' | 'permission'>;

const CLUSTER: Resource = { resourceType: 'CLUSTER', resourceName: 'kafka-cluster' };
const PATTERN_TYPES: Readonly<Record<string, PatternType | undefined>> = {
  literal: 'LITERAL',
  prefixed: 'PREFIXED',
  match: 'MATCH',
  any: undefined,
};

/** The operations that producers and consumers need on each type of resource. */
const PRODUCER = {
  TOPIC: ['WRITE', 'DESCRIBE', 'CREATE'],
  TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE'],
};
const CONSUMER = { TOPIC: ['READ', 'DESCRIBE'], GROUP: ['READ'] };

export const resourcesOf = (options: AclOptions): readonly Resource[] => [
  ...named('TOPIC', options.topic),
  ...named('GROUP', options.group),
  ...named('TRANSACTIONAL_ID', options.transactionalId),
  ...(options.cluster ? [CLUSTER] : []),
];

const named = (
  resourceType: Acl['resourceType'],
  names: readonly string[] = [],
): readonly Resource[] => names.map((resourceName) => ({ resourceType, resourceName }));

export function patternTypeOf({ resourcePatternType = 'literal' }: AclOptions) {
  const type = resourcePatternType.toLowerCase();
  if (!Object.hasOwn(PATTERN_TYPES, type))
    throw new UsageError(
      `--resource-pattern-type ${resourcePatternType}: use ${Object.keys(PATTERN_TYPES).join(', ')}`,
    );
  return PATTERN_TYPES[type];
}

/** Accepts "describe-configs", "DESCRIBE_CONFIGS" and "DescribeConfigs", as Kafka's tool does. */
export function parseOperation(text: string): AclOperation {
  const plain = (it: string): string => it.replaceAll(/[-_]/g, '').toLowerCase();
  const known = Object.keys(ACL_OPERATIONS) as AclOperation[];
  const found = known.find((it) => plain(it) === plain(text));
  if (found === undefined)
    throw new UsageError(
      `--operation ${text}: use ${known.map((it) => it.toLowerCase().replaceAll('_', '-')).join(', ')}`,
    );
  return found;
}

const entriesOf = (options: ChangeAclOptions): readonly Entry[] => {
  const { allowPrincipal = [], denyPrincipal = [] } = options;
  const { allowHost = ['*'], denyHost = ['*'] } = options;
  return [
    ...allowPrincipal.flatMap((principal) =>
      allowHost.map((host) => ({ principal, host, permission: 'ALLOW' as const })),
    ),
    ...denyPrincipal.flatMap((principal) =>
      denyHost.map((host) => ({ principal, host, permission: 'DENY' as const })),
    ),
  ];
};

/** The resources, each with the operations that the options name. */
function operationsOf(options: ChangeAclOptions) {
  const { producer, consumer, idempotent, operation = ['all'] } = options;
  const resources = resourcesOf(options);
  if (!producer && !consumer) {
    const operations = operation.map(parseOperation);
    return resources.map((resource) => ({ resource, operations }));
  }
  if (options.operation !== undefined)
    throw new UsageError('use either --operation, or --producer and --consumer');
  if (options.topic === undefined || (consumer && options.group === undefined))
    throw new UsageError(
      `${consumer ? '--consumer needs --topic and --group' : '--producer needs --topic'}`,
    );
  const roles: readonly Readonly<Record<string, readonly string[]>>[] = [
    ...(producer ? [PRODUCER] : []),
    ...(consumer ? [CONSUMER] : []),
  ];
  const byRole = resources.map((resource) => ({
    resource,
    operations: [...new Set(roles.flatMap((it) => it[resource.resourceType] ?? []))],
  }));
  return [
    ...byRole,
    ...(idempotent ? [{ resource: CLUSTER, operations: ['IDEMPOTENT_WRITE'] }] : []),
  ] as readonly { readonly resource: Resource; readonly operations: readonly AclOperation[] }[];
}

export function aclsOf(options: ChangeAclOptions): readonly Acl[] {
  const patternType = patternTypeOf(options);
  const entries = entriesOf(options);
  if (patternType !== 'LITERAL' && patternType !== 'PREFIXED')
    throw new UsageError('an ACL has the resource pattern type literal or prefixed');
  if (entries.length === 0)
    throw new UsageError('name a user with --allow-principal or --deny-principal');
  const acls = operationsOf(options).flatMap(({ resource, operations }) =>
    operations.flatMap((operation) =>
      entries.map((entry) => ({
        ...resource,
        // The cluster resource has only one name, so a prefix does not apply.
        patternType: resource.resourceType === 'CLUSTER' ? ('LITERAL' as const) : patternType,
        ...entry,
        operation,
      })),
    ),
  );
  if (acls.length === 0) throw new UsageError(NO_RESOURCE);
  return acls;
}

export const NO_RESOURCE = 'name a resource with --topic, --group, --transactional-id or --cluster';

/** The cluster resource has only one name, so its ACLs are literal whatever pattern type the options name. */
const patternFilter = (
  { resourceType }: Resource,
  patternType: AclFilter['patternType'],
): Pick<AclFilter, 'patternType'> =>
  patternType === undefined || resourceType === 'CLUSTER' ? {} : { patternType };

/** Filters for all ACLs of the resources in the options. */
export function resourceFilters(options: AclOptions): readonly AclFilter[] {
  const patternType = patternTypeOf(options);
  return resourcesOf(options).map((it) => ({ ...it, ...patternFilter(it, patternType) }));
}

/** Without principals, operations, --producer and --consumer, the filters select all ACLs of the resources. */
export function removalFilters(options: ChangeAclOptions): readonly AclFilter[] {
  const patternType = patternTypeOf(options);
  const resources = resourcesOf(options);
  if (resources.length === 0) throw new UsageError(NO_RESOURCE);
  const entries = entriesOf(options);
  const isWhole =
    entries.length === 0 && !options.operation && !options.producer && !options.consumer;
  if (isWhole) return resourceFilters(options);
  const chosen: readonly Partial<Entry>[] = entries.length === 0 ? [{}] : entries;
  return operationsOf(options).flatMap(({ resource, operations }) =>
    operations.flatMap((operation) =>
      chosen.map((entry) => ({
        ...resource,
        ...patternFilter(resource, patternType),
        ...entry,
        operation,
      })),
    ),
  );
}
