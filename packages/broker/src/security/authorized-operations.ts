/**
 * The operations that exist for a topic, a group and the cluster, as the bit fields of responses (KIP-430). Bit n
 * stands for the operation with the code n in Kafka's AclOperation. Handlers answer with all of them, and the access
 * rules remove those that the client may not perform (security/access/operations-rule.ts).
 */
import { Operation } from './acl.ts';

const { READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, IDEMPOTENT_WRITE } = Operation;
const { CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS } = Operation;

/** The value for clients that did not ask for the operations. */
export const OPERATIONS_NOT_ASKED = -2147483648;

export const bitsOf = (operations: readonly Operation[]): number =>
  operations.reduce((bits: number, it) => bits | (1 << it), 0);

const ON_ALL: readonly Operation[] = [DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS];

export const TOPIC_OPERATIONS: number = bitsOf([...ON_ALL, READ, WRITE, CREATE, DELETE, ALTER]);
export const GROUP_OPERATIONS: number = bitsOf([...ON_ALL, READ, DELETE]);
export const CLUSTER_OPERATIONS: number = bitsOf([
  ...ON_ALL,
  CREATE,
  ALTER,
  CLUSTER_ACTION,
  IDEMPOTENT_WRITE,
]);
