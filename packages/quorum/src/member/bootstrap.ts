/**
 * Establishes the initial voter set of a new metadata quorum from the voters listed in the configuration. The voter
 * with the lowest id does this, once all the others have reported that their logs are empty.
 *
 * If a cluster has had only one voter and more are added to the configuration, the original voter establishes the voter
 * set, whatever its id is.
 */
import type { NodeId, Uuid } from '@odradek/protocol';
import { alignmentOf } from './alignment.ts';
import type { LogEnd } from './election.ts';
import type { MemberCore } from './member-core.ts';
import type { ReplicaKey } from './replica-progress.ts';
import type { Voter } from './voters.ts';

export class QuorumBootstrap {
  readonly #core: MemberCore;
  /** Directory ids of the configured voters whose logs contain nothing that this member lacks. */
  readonly #found = new Map<NodeId, Uuid>();

  constructor(core: MemberCore) {
    this.#core = core;
  }

  /**
   * Called for each fetch, with the replica and the end of its log.
   *
   * Empty logs on a majority are not enough to start a quorum. These voters may have lost their disks, and the others
   * may still have the records.
   *
   * There is one exception. If voters are added to a quorum with a single voter, this single voter starts the new
   * quorum, whatever its id is. The logs of the added voters may be empty, or contain only the first part of the single
   * voter's log.
   */
  readonly replicaFetched = ({ id, directoryId }: ReplicaKey, end: LogEnd): void => {
    const core = this.#core;
    if (core.voters.latest.length > 0) return;
    const { voters, nodeId, clusterId } = core.options;
    // This member belongs to an existing quorum and has lost its log.
    if (core.log.logEndOffset === 0 && (clusterId?.() ?? null) !== null) return;
    // Only a former lone voter has voted for itself and has a log without a record of the voters.
    const wasAlone = core.log.logEndOffset > 0 && core.election.votedId === nodeId;
    const startsQuorum =
      voters.includes(nodeId) && (wasAlone || voters.every((voter) => voter >= nodeId));
    if (!startsQuorum || !voters.includes(id) || id === nodeId) return;
    const hasNothingNew =
      end.endOffset === 0 || (wasAlone && alignmentOf(core.log, end, []).status === 'aligned');
    if (!hasNothingNew) return;
    this.#found.set(id, directoryId);
    if (this.#found.size < voters.length - 1) return;
    const found: Voter[] = [{ ...core.self }, ...this.#othersFound()];
    core.voters.setProvisional(found.sort((a, b) => a.id - b.id));
    core.logger.info('all voters of a new metadata quorum are reachable', { voters });
    core.votersChanged();
    // No other voter can become a candidate, because their logs do not contain the voters yet.
    core.send({ type: 'leader.missing' });
  };

  #othersFound(): Voter[] {
    return [...this.#found].map(([id, directoryId]) => ({ id, directoryId }));
  }
}
