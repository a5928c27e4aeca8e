/**
 * Adds and removes voters of the metadata quorum when an operator requests it (KIP-853). Some changes are not possible
 * immediately. For example, a new voter first has to catch up with the log. The broker retries such a change until the
 * request times out.
 */
import type { Clock } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { ErrorCode, nodeId, type NodeId, type Uuid } from '@odradek/protocol';
import type { QuorumMember, TreeOp, VoterChange, VoterEndpoint } from '@odradek/quorum';
import { decided, refuse, type Decision } from '../../controller/outcome.ts';
import { propose } from '../../controller/propose.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { REMOVED_VOTERS_PATH, removedVoterPath } from '../../metadata/paths.ts';
import { isHost } from '../../security/host.ts';
import { peerListenerOf } from '../../config/peer-listener.ts';

/** The longest timeout of a request. */
const CHANGE_TIMEOUT_MS_MAX = 30_000;
const RETRY_PAUSE_MS = 50;

export interface VoterChangesOptions {
  readonly quorum: Pick<QuorumMember, 'propose' | 'tree' | 'voterSet' | 'addVoter' | 'removeVoter'>;
  readonly image: Pick<MetadataImage, 'brokers' | 'clusterId'>;
  readonly clock: Clock;
}

export interface NamedVoter {
  readonly clusterId: string | null;
  readonly id: number;
  readonly directoryId: Uuid;
}

/**
 * Whether a node may become a voter without a request. A node that `controller.quorum.voters` contains becomes a voter
 * when it has caught up. A voter that an operator has removed must not come back in this way. So the metadata lists the
 * removed voters.
 */
export const mayJoinByItself = (quorum: Pick<QuorumMember, 'tree'>, id: NodeId): boolean =>
  !quorum.tree.has(removedVoterPath(id));

export async function addVoter(
  options: VoterChangesOptions,
  named: NamedVoter,
  endpoints: readonly VoterEndpoint[],
  timeoutMs: number,
): Promise<Decision<null>> {
  const { quorum, image } = options;
  const refusal = otherCluster(options, named);
  if (refusal !== undefined) return refusal;
  const voter = { id: nodeId(named.id), directoryId: named.directoryId };
  // The metadata contains the addresses of registered brokers. Kafka needs them in the request.
  const known = endpoints.length > 0 ? endpoints : (image.brokers.get(voter.id)?.listeners ?? []);
  const reachable = peerListenerOf(known);
  if (reachable === undefined)
    return refuse(
      ErrorCode.INVALID_REQUEST,
      `node ${voter.id} has no listener WS, WSS or SASL_WSS, which the other voters need to connect to it`,
    );
  if (!isHost(reachable.host))
    return refuse(
      ErrorCode.INVALID_REQUEST,
      `the listener ${reachable.name} of node ${voter.id} needs a host name or an IP address`,
    );
  const path = removedVoterPath(voter.id);
  if (quorum.tree.has(path)) {
    const forgotten = await propose(quorum, [{ op: 'delete', path }], `the voter ${voter.id}`);
    if (!forgotten.ok) return forgotten;
  }
  return await retry(options.clock, timeoutMs, () =>
    quorum.addVoter({
      ...voter,
      endpoints: [{ name: reachable.name, host: reachable.host, port: reachable.port }],
    }),
  );
}

export async function removeVoter(
  options: VoterChangesOptions,
  named: NamedVoter,
): Promise<Decision<null>> {
  const { quorum } = options;
  const refusal = otherCluster(options, named);
  if (refusal !== undefined) return refusal;
  const voter = { id: nodeId(named.id), directoryId: named.directoryId };
  const isVoter = quorum.voterSet.some(
    (it) => it.id === voter.id && it.directoryId === voter.directoryId,
  );
  if (isVoter && quorum.voterSet.length > 1) {
    const noted = await noteRemoved(options, voter.id);
    if (!noted.ok) return noted;
  }
  return await retry(options.clock, CHANGE_TIMEOUT_MS_MAX, () => quorum.removeVoter(voter));
}

/** Call this before the removal, because this node may no longer be the leader afterwards. */
async function noteRemoved({ quorum }: VoterChangesOptions, id: NodeId): Promise<Decision<null>> {
  const path = removedVoterPath(id);
  const ops: TreeOp[] = [REMOVED_VOTERS_PATH, path]
    .filter((it) => !quorum.tree.has(it))
    .map((it) => ({ op: 'create', path: it }));
  return ops.length === 0 ? decided(null) : await propose(quorum, ops, `the voter ${id}`);
}

const otherCluster = (
  { image }: VoterChangesOptions,
  { clusterId }: NamedVoter,
): Decision<null> | undefined =>
  clusterId === null || clusterId === image.clusterId
    ? undefined
    : refuse(
        ErrorCode.INCONSISTENT_CLUSTER_ID,
        `this cluster is ${image.clusterId}, not ${clusterId}`,
      );

/** Repeats a change that the quorum cannot make yet, within the timeout. */
async function retry(
  clock: Clock,
  timeoutMs: number,
  change: () => ReturnType<QuorumMember['addVoter']>,
): Promise<Decision<null>> {
  const endMs = clock.monotonicMs() + Math.min(timeoutMs, CHANGE_TIMEOUT_MS_MAX);
  for (;;) {
    const answer = await change().catch(unknownOutcome);
    if (answer.status === 'committed') return decided(null);
    if (answer.status === 'notLeader')
      return refuse(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'this broker does not lead the quorum');
    const isFinal = answer.errorCode !== ErrorCode.REQUEST_TIMED_OUT;
    if (isFinal || clock.monotonicMs() + RETRY_PAUSE_MS >= endMs)
      return refuse(answer.errorCode, answer.message);
    await new Promise<void>((resolve) => clock.setTimeout(resolve, RETRY_PAUSE_MS));
  }
}

/** The leadership was lost during the change, which may be committed nevertheless. */
const unknownOutcome = (error: unknown): VoterChange => ({
  status: 'refused',
  errorCode: ErrorCode.UNKNOWN_SERVER_ERROR,
  message: `it is not known whether the voters were changed: ${messageOf(error)}`,
});
