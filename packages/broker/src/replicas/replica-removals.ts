/**
 * Removes the files of replicas that are no longer assigned to this broker. The cluster's metadata lists a pending
 * deletion for each affected topic until those files are gone. If some files cannot be removed, the deletion stays
 * pending, and the broker tries again at its next start.
 */
import type { Logger } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import type { MetadataImage, PendingDeletion } from '../metadata/image.ts';
import { DepartingReplicas } from './departing-replicas.ts';
import type { HostedReplica } from './hosted-replica.ts';
import type { ReplicaCheckpoints } from './replica-checkpoints.ts';
import { ended } from './replica-waits.ts';

export interface ReplicaRemovalsOptions {
  readonly nodeId: NodeId;
  readonly image: MetadataImage;
  readonly logger: Logger;
  readonly checkpoints: ReplicaCheckpoints;
  readonly onDeleted: (deletion: PendingDeletion) => void;
}

export class ReplicaRemovals {
  readonly #options: ReplicaRemovalsOptions;
  readonly #departing = new DepartingReplicas();
  /** Ids of topics whose files could not all be removed. */
  readonly #undeleted = new Set<string>();

  constructor(options: ReplicaRemovalsOptions) {
    this.#options = options;
  }

  /** Call this before `begin`. From then on, a new replica of the same partition waits until this one is removed. */
  add(hosted: HostedReplica): void {
    this.#departing.add(hosted);
  }

  /** Makes the replica's state machine remove the files. */
  begin(hosted: HostedReplica): void {
    hosted.actor.subscribe({ complete: () => this.#ended(hosted) });
    hosted.actor.send({ type: 'deletion.requested' });
  }

  find(topicId: string, partition: number): HostedReplica | undefined {
    return this.#departing.find(topicId, partition);
  }

  all(): readonly HostedReplica[] {
    return this.#departing.all();
  }

  /** The earlier replicas with the same folder that are not removed yet. */
  predecessorsOf(own: HostedReplica): readonly HostedReplica[] {
    return this.#departing.named(own.key.topic, own.key.partition).filter((it) => it !== own);
  }

  /** Waits until the earlier replicas with the same folder are removed. Later replicas wait for `own`. */
  async untilGone(own: HostedReplica): Promise<void> {
    for (const it of this.predecessorsOf(own)) await ended(it.actor);
  }

  #ended(hosted: HostedReplica): void {
    const { image, nodeId, logger, checkpoints, onDeleted } = this.#options;
    const { topicId } = hosted.key;
    this.#departing.delete(hosted);
    const { value, context } = hosted.actor.getSnapshot();
    if (value !== 'deleted') {
      this.#undeleted.add(topicId);
      const reason = context.failure;
      logger.error(
        'files of a deleted partition could not be removed; the next start tries again',
        { ...hosted.key, reason },
      );
    }
    if (this.#departing.hasAnyOf(topicId)) return;
    // This was the last partition of the topic on this broker. If files of any partition remain, the deletion stays
    // pending.
    if (this.#undeleted.delete(topicId)) return;
    const deletion = image.deletions.get(`${nodeId}/${topicId}`);
    if (deletion === undefined) return;
    // The deletion must stay pending until the checkpoints no longer contain the logs. If the broker stops earlier, the
    // next start removes the entries.
    checkpoints.whenCleared(() => onDeleted(deletion));
  }
}
