/** Proposes a metadata change to the quorum, and translates the quorum's answer into Kafka's error codes. */
import { ErrorCode } from '@odradek/protocol';
import type { QuorumMember, TreeError, TreeOp } from '@odradek/quorum';
import { messageOf } from '@odradek/ports/errors';
import { decided, refuse, type Decision } from './outcome.ts';

/**
 * The error codes of a change that conflicts with another change. The code TOPIC_ALREADY_EXISTS stands for any node of
 * the metadata that exists already.
 */
export const CONFLICTS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.INVALID_REQUEST,
  ErrorCode.TOPIC_ALREADY_EXISTS,
]);

/** Resolves when the change is committed and in the image. */
export const propose = async (
  quorum: Pick<QuorumMember, 'propose'>,
  ops: readonly TreeOp[],
  what: string,
): Promise<Decision<null>> => {
  let proposal: Awaited<ReturnType<QuorumMember['propose']>>;
  try {
    proposal = await quorum.propose(ops);
  } catch (error) {
    // The change may be in the log nevertheless: the client has to treat the result as unknown.
    return refuse(
      ErrorCode.REQUEST_TIMED_OUT,
      `the metadata log is not available: ${messageOf(error)}`,
    );
  }
  switch (proposal.status) {
    case 'committed':
      return decided(null);
    case 'notLeader':
      return refuse(ErrorCode.NOT_CONTROLLER, 'this broker is not the controller');
    case 'refused':
      return refusalOf(proposal.error, what);
  }
};

/** Why the tree has refused a change that was valid for the image. */
const refusalOf = (error: TreeError, what: string): Decision<never> => {
  switch (error.code) {
    case 'overloaded':
      return refuse(ErrorCode.REQUEST_TIMED_OUT, error.message);
    case 'tooLarge':
      return refuse(ErrorCode.POLICY_VIOLATION, `${what} would be too large: ${error.message}`);
    case 'nodeExists':
      return refuse(ErrorCode.TOPIC_ALREADY_EXISTS, `${what} was created at the same time`);
    default:
      return refuse(
        ErrorCode.INVALID_REQUEST,
        `${what} was changed at the same time (${error.message})`,
      );
  }
};
