/**
 * Checks each operation in a ZooKeeper client's write request against the ACLs and quotas. The leader of the metadata
 * quorum runs these checks before it accepts the write.
 */
import {
  NodePermission,
  parentOf,
  type TreeNode,
  type TreeOp,
  type TreeView,
} from '@odradek/quorum';
import { allows } from '../access/acls.ts';
import type { Caller } from '../access/caller.ts';
import type { ZooKeeperOptions } from '../options.ts';
import { toClient } from '../paths.ts';
import { storedBytes, type Quota, type Quotas, type Usage } from '../quotas.ts';
import { Code } from '../wire/codes.ts';

export interface GuardParts extends Pick<ZooKeeperOptions, 'mayAccess'> {
  readonly quotas: Quotas;
  readonly onExceeded: (quota: Quota, kind: 'hard' | 'soft') => void;
}

const PERMISSIONS = {
  create: NodePermission.create,
  delete: NodePermission.delete,
  set: NodePermission.write,
  setAcl: NodePermission.admin,
  check: NodePermission.read,
} as const;

export class WriteGuard {
  readonly #caller: Caller;
  readonly #parts: GuardParts;
  /** The growth that all operations together have added to `proposed` of each quota. */
  readonly #reserved = new Map<Quota, Usage>();

  constructor(caller: Caller, parts: GuardParts) {
    this.#caller = caller;
    this.#parts = parts;
  }

  /**
   * `tree` shows the nodes as they are after all earlier writes, including writes that are not committed yet. Missing
   * nodes and wrong versions pass this check. The tree refuses them afterwards.
   */
  check(tree: TreeView, op: TreeOp): Code {
    const path = toClient(op.path)!;
    const caller = this.#caller;
    if (!this.#parts.mayAccess(caller, op.op === 'check' ? 'read' : 'write', path))
      return Code.noAuth;
    const isAboutChild = op.op === 'create' || op.op === 'delete';
    const guarding = tree.get(isAboutChild ? parentOf(op.path) : op.path);
    if (guarding === undefined) return Code.ok;
    if (!allows(guarding.attributes.acl, caller.identities, PERMISSIONS[op.op])) return Code.noAuth;
    return this.#reserve(op, path, isAboutChild ? tree.get(op.path) : guarding);
  }

  /** Call this when the write is committed or refused. */
  release(): void {
    for (const [{ proposed }, { nodes, bytes }] of this.#reserved) {
      proposed.nodes -= nodes;
      proposed.bytes -= bytes;
    }
    this.#reserved.clear();
  }

  #reserve(op: TreeOp, path: string, node: TreeNode | undefined): Code {
    const growth = growthOf(op, path, node);
    if (growth === undefined) return Code.ok;
    const { quotas } = this.#parts;
    const { nodes, valueBytes, otherBytes } = growth;
    // The path of a sequential node is only the beginning of its name.
    const isPrefix = op.op === 'create' && op.sequential === true;
    const fits =
      this.#add(quotas.whole, { nodes, bytes: valueBytes + otherBytes }) &&
      quotas
        .above(isPrefix ? parentOf(path) : path)
        .every((quota) => this.#add(quota, { nodes, bytes: valueBytes }));
    return fits ? Code.ok : Code.quotaExceeded;
  }

  #add(quota: Quota, growth: Usage): boolean {
    const { used, proposed } = quota;
    const exceeds = (limit: Usage): boolean =>
      (growth.nodes > 0 && used.nodes + proposed.nodes + growth.nodes > limit.nodes) ||
      (growth.bytes > 0 && used.bytes + proposed.bytes + growth.bytes > limit.bytes);
    if (exceeds(quota.hard)) {
      this.#parts.onExceeded(quota, 'hard');
      return false;
    }
    if (exceeds(quota.soft)) this.#parts.onExceeded(quota, 'soft');
    proposed.nodes += growth.nodes;
    proposed.bytes += growth.bytes;
    const reserved = this.#reserved.get(quota);
    if (reserved === undefined) this.#reserved.set(quota, { ...growth });
    else {
      reserved.nodes += growth.nodes;
      reserved.bytes += growth.bytes;
    }
    return true;
  }
}

interface Growth {
  readonly nodes: number;
  readonly valueBytes: number;
  /** The bytes of the path and the ACL. */
  readonly otherBytes: number;
}

/** Undefined if the operation changes nothing, or if the tree will refuse it. */
function growthOf(op: TreeOp, path: string, node: TreeNode | undefined): Growth | undefined {
  if (op.op === 'create') {
    if (node !== undefined && op.sequential !== true) return undefined;
    const otherBytes = storedBytes(path, 0, op.attributes?.acl ?? []);
    return { nodes: 1, valueBytes: op.value?.length ?? 0, otherBytes };
  }
  if (node === undefined || op.op === 'check') return undefined;
  const { value, attributes, version, childCount } = node;
  if (op.op === 'setAcl') {
    const otherBytes = storedBytes(path, 0, op.acl) - storedBytes(path, 0, attributes.acl);
    return { nodes: 0, valueBytes: 0, otherBytes };
  }
  if ((op.expectedVersion ?? version) !== version) return undefined;
  if (op.op === 'set')
    return { nodes: 0, valueBytes: (op.value?.length ?? 0) - value.length, otherBytes: 0 };
  if (childCount > 0) return undefined;
  return {
    nodes: -1,
    valueBytes: -value.length,
    otherBytes: -storedBytes(path, 0, attributes.acl),
  };
}
