/**
 * Two access rules that only a few APIs need. `idempotentWrites` decides who may use an idempotent producer.
 * `insideOfParts` filters nested lists in a response. For example, if a response lists transactions and the topics of
 * each, the rule removes the topics that the client may not see.
 */
import { Operation, ResourceType } from '../../../security/acl.ts';
import { refusedRequest } from './answers.ts';
import { CLUSTER, afterwards, type AccessRule, type Fields } from './rule.ts';
import { onNamed } from './rules.ts';

const { TOPIC, TRANSACTIONAL_ID } = ResourceType;
const inTransaction = onNamed(Operation.WRITE, TRANSACTIONAL_ID, 'transactionalId');

/**
 * A producer with a transactional id needs WRITE on this id. Any other producer needs IDEMPOTENT_WRITE on the cluster,
 * or WRITE on some topic (KIP-679).
 *
 * The same rule applies to sessions of the coordination tree, which applications use for locks and elections. Only
 * clients that write to the tree need a session.
 */
export const idempotentWrites: AccessRule = {
  rights: () => [{ operation: Operation.IDEMPOTENT_WRITE, type: CLUSTER.type }],
  apply(call, request, proceed) {
    if (typeof request['transactionalId'] === 'string')
      return inTransaction.apply(call, request, proceed);
    if (call.mayDo(Operation.IDEMPOTENT_WRITE, CLUSTER)) return proceed(request);
    if (call.mayDoSomewhere(Operation.WRITE, TOPIC)) return proceed(request);
    const refusal = call.refusalFor(Operation.IDEMPOTENT_WRITE, CLUSTER);
    return refusal === undefined ? proceed(request) : refusedRequest(call, request, refusal);
  },
};

/** Removes what the client may not see from the lists inside the items of the response. */
export const insideOfParts = (
  operation: Operation,
  type: ResourceType,
  answered: string,
  inner: string,
  name: string,
): AccessRule => ({
  rights: () => [{ operation, type }],
  apply: (call, request, proceed) =>
    afterwards(proceed(request), (answer) => ({
      ...answer,
      [answered]: (answer[answered] as readonly Fields[]).map((part) => ({
        ...part,
        [inner]: (part[inner] as readonly Fields[]).filter((it) =>
          call.mayDo(operation, { type, name: it[name] as string }),
        ),
      })),
    })),
});
