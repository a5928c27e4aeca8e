/** Validates a request to change quotas (KIP-546), and returns the resulting changes to the metadata. */
import { ErrorCode } from '@odradek/protocol';
import type { ReadonlyTree, TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../../metadata/image.ts';
import { encodeNode } from '../../metadata/nodes.ts';
import { QUOTAS_PATH, SECURITY_PATH, quotaPath } from '../../metadata/paths.ts';
import { entityName, type QuotaEntity } from '../../quotas/entity.ts';
import { quotaProblem } from '../../quotas/quota-keys.ts';
import type { BrokerServices } from '../../services.ts';
import { decided, refuse, type Decision } from '../../controller/outcome.ts';

export interface QuotaChange {
  readonly entity: QuotaEntity;
  /** Null removes the quota. */
  readonly values: readonly { readonly key: string; readonly value: number | null }[];
}

/** Every quota is in the memory of every broker. */
const ENTITIES_MAX = 100_000;
/** The tree accepts 10,000 operations in one change. Two of them may be needed for the parent nodes. */
const CHANGES_MAX = 9_998;
/** The tree accepts paths of 1024 characters. */
const NAME_LENGTH_MAX = 1_000;

/** The results are in the order of the changes. An invalid change does not prevent the others. */
export const decideQuotaChanges = (
  changes: readonly QuotaChange[],
  { quotas }: Pick<MetadataImage, 'quotas'>,
  tree: Pick<ReadonlyTree, 'has'>,
): { readonly ops: readonly TreeOp[]; readonly results: readonly Decision<null>[] } => {
  const ops: TreeOp[] = [];
  let created = 0;
  const counts = new Map<string, number>();
  for (const { entity } of changes) {
    const name = entityName(entity);
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  const results = changes.map((change): Decision<null> => {
    const name = entityName(change.entity);
    const problem =
      counts.get(name)! > 1
        ? 'the request changes the entity more than once'
        : problemOf(change, name);
    if (problem !== undefined) return refuse(ErrorCode.INVALID_REQUEST, problem);
    const known = quotas.get(change.entity);
    const values: Record<string, number> = { ...known };
    for (const { key, value } of change.values) {
      if (value === null) delete values[key];
      else values[key] = value;
    }
    const isEmpty = Object.keys(values).length === 0;
    if (isEmpty && known === undefined) return decided(null);
    if (ops.length === CHANGES_MAX)
      return tooMany(`one request cannot change the quotas of more than ${CHANGES_MAX} entities`);
    if (known === undefined && quotas.size + created >= ENTITIES_MAX)
      return tooMany(`the cluster cannot have quotas for more than ${ENTITIES_MAX} entities`);
    const path = quotaPath(name);
    if (isEmpty) ops.push({ op: 'delete', path });
    else {
      if (known === undefined) created += 1;
      const op = known === undefined ? 'create' : 'set';
      ops.push({ op, path, value: encodeNode(values) });
    }
    return decided(null);
  });
  // Clusters of older versions do not have these nodes.
  const folders =
    ops.length === 0 ? [] : [SECURITY_PATH, QUOTAS_PATH].filter((it) => !tree.has(it));
  return { ops: [...folders.map((path): TreeOp => ({ op: 'create', path })), ...ops], results };
};

const tooMany = (message: string): Decision<never> => refuse(ErrorCode.POLICY_VIOLATION, message);

const problemOf = ({ entity, values }: QuotaChange, name: string): string | undefined => {
  if (name.length > NAME_LENGTH_MAX) return 'the names of the entity are too long';
  if (new Set(values.map((it) => it.key)).size < values.length)
    return 'the request changes a quota of the entity more than once';
  for (const { key, value } of values) {
    const problem = value === null ? undefined : quotaProblem(entity, key, value);
    if (problem !== undefined) return problem;
  }
  return undefined;
};

/** The result has a decision for each change. */
export const alterQuotas = (
  { controller, image, quorum }: Pick<BrokerServices, 'controller' | 'image' | 'quorum'>,
  changes: readonly QuotaChange[],
  validateOnly: boolean,
): Promise<Decision<readonly Decision<null>[]>> =>
  controller.change('quotas', () => {
    const { ops, results } = decideQuotaChanges(changes, image, quorum.tree);
    return decided({ ops: validateOnly ? [] : ops, value: results });
  });
