/** The rights that the APIs of this part need. */
import { idempotentWrites } from '../security/access/other-rules.ts';
import { inOrder } from '../security/access/rule.ts';
import { onEach, onlyVisible } from '../security/access/rules.ts';
import { Operation, ResourceType } from '../../security/acl.ts';

const { READ, WRITE } = Operation;
const { TOPIC } = ResourceType;

/**
 * For access rights, a node of the coordination tree counts as a topic whose name is the path, such as
 * "/orders/leader".
 */
const node = ({ path }: { readonly path: string }) => ({ type: TOPIC, name: path });

export const treeRules = {
  OpenTreeSession: idempotentWrites,
  RenewTreeSession: idempotentWrites,
  CloseTreeSession: idempotentWrites,
  ReadTree: onEach(READ, TOPIC, 'reads', node),
  WriteTree: onEach(WRITE, TOPIC, 'ops', node),
  WatchTree: inOrder(
    onEach(READ, TOPIC, 'watches', node),
    onlyVisible({ operation: READ, type: TOPIC, answered: 'changes', name: 'path' }),
  ),
} as const;
