/**
 * Computes the metadata change for a request that creates or deletes ACLs. The change is atomic: the ACLs of one
 * request are all created or deleted together.
 */
import { ErrorCode, type Uuid } from '@odradek/protocol';
import type { ReadonlyTree, TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../../metadata/image.ts';
import { encodeNode } from '../../metadata/nodes.ts';
import { ACLS_PATH, SECURITY_PATH, aclPath } from '../../metadata/paths.ts';
import { isSameAcl, isSelected, type Acl, type AclFilter } from '../../security/acl.ts';
import { decided, refuse, type Decision } from '../../controller/outcome.ts';
import type { BrokerServices } from '../../services.ts';
import { randomUuid } from '../../lifecycle/identity-file.ts';

/** The tree accepts 10,000 operations in one change. Two of them may be needed for the parent nodes. */
export const ACLS_PER_CHANGE_MAX = 9_998;
/** Every ACL is in the memory of every broker. */
const ACLS_MAX = 100_000;

type Acls = Pick<MetadataImage, 'acls' | 'aclIndex'>;

/** Adds the ACLs that do not exist yet. */
export const decideCreateAcls = (
  wanted: readonly Acl[],
  { acls, aclIndex }: Acls,
  tree: Pick<ReadonlyTree, 'has'>,
  newId: () => Uuid,
): Decision<readonly TreeOp[]> => {
  const unique = new Map(wanted.map((it) => [JSON.stringify(encodable(it)), it]));
  const added = [...unique.values()].filter(
    (acl) => !aclIndex.exactly(acl).some((it) => isSameAcl(it, acl)),
  );
  if (added.length > ACLS_PER_CHANGE_MAX) return tooMany;
  if (acls.size + added.length > ACLS_MAX)
    return refuse(ErrorCode.POLICY_VIOLATION, `the cluster cannot have more than ${ACLS_MAX} ACLs`);
  if (added.length === 0) return decided([]);
  // Clusters of older versions do not have these nodes.
  const folders = [SECURITY_PATH, ACLS_PATH].filter((it) => !tree.has(it));
  return decided([
    ...folders.map((path): TreeOp => ({ op: 'create', path })),
    ...added.map((acl): TreeOp => ({
      op: 'create',
      path: aclPath(newId()),
      value: encodeNode(encodable(acl)),
    })),
  ]);
};

/** Returns only the fields of an ACL, in a fixed order. */
const encodable = (acl: Acl): Acl => ({
  resourceType: acl.resourceType,
  resourceName: acl.resourceName,
  patternType: acl.patternType,
  principal: acl.principal,
  host: acl.host,
  operation: acl.operation,
  permission: acl.permission,
});

export interface AclDeletion {
  readonly ops: readonly TreeOp[];
  /** The ACLs that each filter selects. */
  readonly selected: readonly (readonly Acl[])[];
}

export const decideDeleteAcls = (
  filters: readonly AclFilter[],
  { acls }: Acls,
): Decision<AclDeletion> => {
  const deleted = new Set<Uuid>();
  const selected = filters.map((filter) => {
    const found: Acl[] = [];
    for (const [id, acl] of acls) {
      if (!isSelected(acl, filter)) continue;
      deleted.add(id);
      found.push(acl);
    }
    return found;
  });
  if (deleted.size > ACLS_PER_CHANGE_MAX) return tooMany;
  return decided({
    ops: [...deleted].map((id) => ({ op: 'delete', path: aclPath(id) })),
    selected,
  });
};

const tooMany = refuse(
  ErrorCode.POLICY_VIOLATION,
  `one request cannot change more than ${ACLS_PER_CHANGE_MAX} ACLs`,
);

type Broker = Pick<BrokerServices, 'controller' | 'image' | 'quorum' | 'random'>;

export const createAclsIn = (
  { controller, image, quorum, random }: Broker,
  acls: readonly Acl[],
): Promise<Decision<null>> =>
  controller.change('ACLs', () => {
    const decision = decideCreateAcls(acls, image, quorum.tree, () => randomUuid(random));
    return decision.ok ? decided({ ops: decision.value, value: null }) : decision;
  });

/** Returns the deleted ACLs for each filter. */
export const deleteAclsIn = (
  { controller, image }: Broker,
  filters: readonly AclFilter[],
): Promise<Decision<AclDeletion['selected']>> =>
  controller.change('ACLs', () => {
    const decision = decideDeleteAcls(filters, image);
    if (!decision.ok) return decision;
    return decided({ ops: decision.value.ops, value: decision.value.selected });
  });
