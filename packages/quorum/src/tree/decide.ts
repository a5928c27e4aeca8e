/**
 * Checks whether a multi-operation can be applied to the metadata tree, which holds the state of the cluster. A
 * multi-operation is a list of operations, as in ZooKeeper: either all of them take effect or none. If the check
 * passes, `decide` turns the operations into records for the metadata log. replay.ts applies the records to the tree.
 */
import { offset, utf8Length, type Offset } from '@odradek/protocol';
import { TREE_LIMITS } from '../limits.ts';
import { Draft } from './draft.ts';
import { sessionId, type TreeView } from './node.ts';
import type { OpResult, ProposalOptions, SessionOp, TreeError, TreeOp } from './operation.ts';
import type { TreeRecord } from './record.ts';
import { replay } from './replay.ts';
import { refusal, stepOf, type Refusal } from './step.ts';

export interface DecisionContext extends ProposalOptions {
  /** The offset that the first record will have in the log. */
  readonly nextOffset: Offset;
  /** The timestamp that the records will have. */
  readonly timeMs?: number;
}

export type Decision =
  | {
      readonly status: 'decided';
      /** At least one record. They belong into one batch, from `nextOffset` on. */
      readonly records: readonly TreeRecord[];
      readonly results: readonly OpResult[];
      /** Size of all paths and values. */
      readonly sizeBytes: number;
      /** The effects of the records on the tree. */
      readonly draft: Draft;
    }
  | { readonly status: 'refused'; readonly error: TreeError };

/**
 * Each record is applied to a draft (draft.ts) as soon as it is decided, so that later operations see the earlier ones.
 */
export function decide(
  tree: TreeView,
  ops: readonly (TreeOp | SessionOp)[],
  context: DecisionContext,
): Decision {
  const limits = context.limits ?? TREE_LIMITS;
  if (ops.length > limits.opsPerMultiMax) {
    return refusedAt(
      0,
      refusal(
        'tooLarge',
        `the multi-operation has ${ops.length} operations, and ${limits.opsPerMultiMax} are allowed`,
      ),
    );
  }
  if (context.sessionId !== undefined && tree.session(context.sessionId) === undefined) {
    return refusedAt(0, refusal('sessionExpired', `session ${context.sessionId} is not open`));
  }
  const draft = new Draft(tree);
  const records: TreeRecord[] = [];
  const results: OpResult[] = [];
  let sizeBytes = 0;
  for (let index = 0; index < ops.length; index++) {
    const op = ops[index]!;
    const denial = context.guard?.(draft, index);
    if (denial !== undefined) return refusedAt(index, refusal('denied', denial));
    const step = stepOf(draft, op, context.sessionId, limits);
    if ('code' in step) return refusedAt(index, step);
    if (step.record !== undefined) {
      sizeBytes += sizeOf(step.record);
      if (sizeBytes > limits.multiBytesMax) {
        return refusedAt(
          index,
          refusal('tooLarge', `the multi-operation has more than ${limits.multiBytesMax} bytes`),
        );
      }
      replay(draft, step.record, offset(context.nextOffset + records.length), context.timeMs);
      records.push(step.record);
    }
    results.push(resultOf(draft, op, step.path, offset(context.nextOffset + records.length - 1)));
  }
  if (records.length === 0) records.push({ type: 'noOp' });
  return { status: 'decided', records, results, sizeBytes, draft };
}

const refusedAt = (opIndex: number, reason: Refusal): Decision => ({
  status: 'refused',
  error: { ...reason, opIndex },
});

function resultOf(tree: TreeView, op: TreeOp | SessionOp, path: string, at: Offset): OpResult {
  switch (op.op) {
    case 'create':
    case 'set':
    case 'setAcl':
    case 'check':
      return { op: op.op, path, node: tree.get(path)! };
    case 'delete':
      return { op: 'delete', path };
    case 'openSession':
      return { op: 'openSession', session: tree.session(sessionId(at))! };
    case 'closeSession':
      return { op: 'closeSession', sessionId: op.sessionId };
  }
}

function sizeOf(record: TreeRecord): number {
  switch (record.type) {
    case 'nodeCreated':
    case 'nodeChanged':
      return utf8Length(record.path) + record.value.length;
    case 'aclChanged':
    case 'nodeDeleted':
      return utf8Length(record.path);
    default:
      return 0;
  }
}
