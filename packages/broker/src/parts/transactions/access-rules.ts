/** The rights that the APIs of this part need. */
import { onTopics, onGroup, inTransaction } from '../security/access/common-rules.ts';
import { insideOfParts } from '../security/access/other-rules.ts';
import { inOrder, sinceVersion } from '../security/access/rule.ts';
import { onCluster, onParts, onlyVisible } from '../security/access/rules.ts';
import { Operation, ResourceType } from '../../security/acl.ts';

const { READ, WRITE, ALTER, DESCRIBE, CLUSTER_ACTION } = Operation;
const { TOPIC, TRANSACTIONAL_ID } = ResourceType;

export const transactionsRules = {
  // Clients use the older versions, brokers the newer ones.
  AddPartitionsToTxn: sinceVersion(
    4,
    onCluster(CLUSTER_ACTION),
    inOrder(
      inTransaction('v3AndBelowTransactionalId'),
      onTopics(WRITE, ['v3AndBelowTopics', 'resultsByTopicV3AndBelow'], {
        isAtomic: true,
        order: 'refused first',
      }),
    ),
  ),
  AddOffsetsToTxn: inOrder(inTransaction(), onGroup(READ)),
  EndTxn: inTransaction(),
  WriteTxnMarkers: onCluster(CLUSTER_ACTION, { or: ALTER }),
  TxnOffsetCommit: inOrder(
    inTransaction(),
    onGroup(READ),
    onTopics(READ, ['topics', 'topics'], { order: 'refused first' }),
  ),
  DescribeTransactions: inOrder(
    onParts({
      operation: DESCRIBE,
      type: TRANSACTIONAL_ID,
      parts: ['transactionalIds', 'transactionStates'],
      resourceOf: (name) => ({ type: TRANSACTIONAL_ID, name: name as string }),
      order: 'as requested',
    }),
    insideOfParts(DESCRIBE, TOPIC, 'transactionStates', 'topics', 'topic'),
  ),
  ListTransactions: onlyVisible({
    operation: DESCRIBE,
    type: TRANSACTIONAL_ID,
    answered: 'transactionStates',
    name: 'transactionalId',
  }),
} as const;
