/**
 * Calculates the next state of a partition (its replicas, ISR, leader and epochs) when the controller changes the
 * partition.
 */
import { leaderEpoch, type NodeId } from '@odradek/protocol';
import {
  NO_LEADER,
  addingOf,
  effectiveMinIsr,
  elrOf,
  lastKnownElrOf,
  offlineOf,
  removingOf,
  type PartitionAssignment,
} from '@odradek/replication';

export type Election =
  /** Keeps the leader if it can lead, and else takes the first replica of the list that can. */
  | 'online'
  /** Takes the first replica of the list if it can lead. */
  | 'preferred'
  /** Like `online`. If no replica can lead, takes one that is up: the records that it does not have are lost. */
  | 'unclean';

export interface PartitionUpdate {
  readonly isr?: readonly NodeId[];
  readonly replicas?: readonly NodeId[];
  readonly adding?: readonly NodeId[];
  readonly removing?: readonly NodeId[];
  readonly election?: Election;
  /** This replica has stopped uncleanly, and may have lost the end of its log. */
  readonly uncleanReplica?: NodeId;
  /** This replica has come back without records. No election may fall back on it. */
  readonly emptyReplica?: NodeId;
  /** The log of this replica has failed and cannot be read. The replica is neither in sync nor eligible. */
  readonly offlineReplica?: NodeId;
  /** The log of this replica is open again. */
  readonly onlineReplica?: NodeId;
  /** This replica has the longest log of all that have lost the end of their log. It leads if no other replica can. */
  readonly longestLogReplica?: NodeId;
  /**
   * Begins a new leader epoch: a replica has started again without records, and its requests of the current epoch must
   * no longer count.
   */
  readonly isNewEpoch?: boolean;
  /** The leader reports that it has recovered from an unclean election. */
  readonly isRecovered?: boolean;
  /**
   * Increases the partition epoch even if nothing else changes, so that updates which are still on their way are
   * refused.
   */
  readonly isFence?: boolean;
}

export interface ChangeContext {
  /** Whether the broker is up, not fenced, and not about to stop. */
  canLead(nodeId: NodeId): boolean;
  /**
   * Whether no other broker can connect to this one. Such a broker leads only as long as no other replica can. Omitted
   * if there is none.
   */
  readonly isHidden?: (nodeId: NodeId) => boolean;
  /** `min.insync.replicas` of the topic. */
  readonly minInsyncReplicas: number;
}

interface Draft {
  replicas: readonly NodeId[];
  adding: readonly NodeId[];
  removing: readonly NodeId[];
  isr: readonly NodeId[];
  elr: readonly NodeId[];
  lastKnownElr: readonly NodeId[];
  offline: readonly NodeId[];
  leader: NodeId;
  isUnclean: boolean;
}

/**
 * Returns the next assignment, or null if nothing changes. The steps are, in this order:
 *
 * 1. Complete a reassignment if the new replicas are in sync.
 * 2. Update the list of eligible leader replicas (KIP-966).
 * 3. Elect a leader.
 * 4. Increase the epochs.
 * 5. Check the result (`assertSound`).
 *
 * The controller calls this function for every change to a partition. The one exception is `Controller.beginEpochs`,
 * which only begins new leader epochs.
 */
export const changePartition = (
  current: PartitionAssignment,
  update: PartitionUpdate,
  context: ChangeContext,
): PartitionAssignment | null => {
  const draft: Draft = {
    replicas: update.replicas ?? current.replicas,
    adding: update.adding ?? addingOf(current),
    removing: update.removing ?? removingOf(current),
    isr: without(update.isr ?? current.isr, listOf(update.offlineReplica)),
    elr: elrOf(current),
    lastKnownElr: lastKnownElrOf(current),
    offline: offlineAfter(current, update),
    leader: current.leader,
    isUnclean: false,
  };
  completeReassignment(draft);
  draft.offline = draft.offline.filter((it) => draft.replicas.includes(it));
  draft.elr = nextElr(draft, current, update, context.minInsyncReplicas);
  draft.lastKnownElr = nextLastKnownElr(draft, current, update, context.minInsyncReplicas);
  const lastKnownLeader =
    current.lastKnownLeader === update.emptyReplica ? undefined : current.lastKnownLeader;
  // A single replica leads again without a comparison of logs.
  const recoveryLeader =
    update.longestLogReplica ?? (draft.replicas.length === 1 ? lastKnownLeader : undefined);
  const canLead = (it: NodeId): boolean => context.canLead(it) && !draft.offline.includes(it);
  elect(draft, update.election ?? 'online', recoveryLeader, { ...context, canLead });
  const next = assignmentOf(draft, current, update, lastKnownLeader);
  if (next !== null) assertSound(current, next, draft, update);
  return next;
};

/**
 * As soon as the new replicas are in sync the old ones leave the list (KIP-455). If more replicas leave than join, all
 * remaining ones must be in sync: otherwise fewer replicas than before would have the records.
 */
const completeReassignment = (draft: Draft): void => {
  if (draft.adding.length === 0 && draft.removing.length === 0) return;
  const replicas = without(draft.replicas, draft.removing);
  const isr = without(draft.isr, draft.removing);
  if (isr.length === 0 || replicas.length === 0) return;
  const mustHaveAll = draft.adding.length < draft.removing.length ? replicas : draft.adding;
  if (!mustHaveAll.every((it) => isr.includes(it))) return;
  draft.replicas = replicas;
  draft.isr = isr;
  draft.adding = [];
  draft.removing = [];
};

/**
 * The eligible leader replicas. While the ISR is smaller than `min.insync.replicas`, nothing is committed. So a replica
 * that leaves the ISR at that time has every committed record. The replica is eligible until the ISR is large enough
 * again, or until the replica loses the end of its log.
 */
const nextElr = (
  { isr, elr, replicas }: Draft,
  current: PartitionAssignment,
  update: PartitionUpdate,
  minInsyncReplicas: number,
): readonly NodeId[] => {
  if (isr.length >= effectiveMinIsr(minInsyncReplicas, replicas.length)) return [];
  const candidates = new Set([...elr, ...current.isr]);
  return replicas.filter(
    (it) =>
      candidates.has(it) &&
      !isr.includes(it) &&
      it !== update.uncleanReplica &&
      it !== update.offlineReplica &&
      it !== update.emptyReplica,
  );
};

/** The replicas that would be eligible if they had not lost the end of their log. */
const nextLastKnownElr = (
  { isr, replicas, lastKnownElr }: Draft,
  current: PartitionAssignment,
  update: PartitionUpdate,
  minInsyncReplicas: number,
): readonly NodeId[] => {
  if (isr.length >= effectiveMinIsr(minInsyncReplicas, replicas.length)) return [];
  const lost = [...listOf(update.uncleanReplica), ...listOf(update.offlineReplica)].filter(
    (it) => current.isr.includes(it) || elrOf(current).includes(it),
  );
  return replicas.filter(
    (it) =>
      (lastKnownElr.includes(it) || lost.includes(it)) &&
      !isr.includes(it) &&
      it !== update.emptyReplica,
  );
};

const offlineAfter = (current: PartitionAssignment, update: PartitionUpdate): readonly NodeId[] => {
  const kept = without(offlineOf(current), listOf(update.onlineReplica));
  const { offlineReplica } = update;
  return offlineReplica === undefined || kept.includes(offlineReplica)
    ? kept
    : [...kept, offlineReplica];
};

/** The replicas in the order of the list, but those without listeners last. The first one is the preferred leader. */
export const inOrderOfPreference = (
  replicas: readonly NodeId[],
  isHidden: (nodeId: NodeId) => boolean,
): readonly NodeId[] =>
  replicas.some(isHidden)
    ? [...replicas.filter((it) => !isHidden(it)), ...replicas.filter(isHidden)]
    : replicas;

const elect = (
  draft: Draft,
  election: Election,
  recoveryLeader: NodeId | undefined,
  { canLead, isHidden = () => false }: Pick<ChangeContext, 'canLead' | 'isHidden'>,
): void => {
  const { isr, elr } = draft;
  const replicas = inOrderOfPreference(draft.replicas, isHidden);
  const isValid = (it: NodeId): boolean =>
    (isr.includes(it) || (isr.length === 0 && elr.includes(it))) && canLead(it);
  const preferred = replicas[0]!;
  const current = draft.leader;
  const first = replicas.find(isValid);
  const mayStay = isValid(current) && (!isHidden(current) || isHidden(first!));
  const chosen =
    election === 'preferred' && isValid(preferred) ? preferred : mayStay ? current : first;
  if (chosen !== undefined) {
    draft.leader = chosen;
    if (elr.includes(chosen)) {
      draft.isr = [chosen];
      draft.elr = without(elr, [chosen]);
    }
    return;
  }
  // If every in-sync replica may have lost the end of its log, the partition gets no leader yet. The controller then
  // asks the replicas for the state of their logs (unclean-recovery.ts).
  const needsUncleanRecovery = isr.length === 0 && elr.length === 0;
  const lastResort =
    needsUncleanRecovery && recoveryLeader !== undefined && canLead(recoveryLeader)
      ? recoveryLeader
      : election === 'unclean'
        ? replicas.find(canLead)
        : undefined;
  draft.leader = lastResort ?? NO_LEADER;
  if (lastResort === undefined || !replicas.includes(lastResort)) {
    draft.leader = NO_LEADER;
    return;
  }
  draft.isr = [lastResort];
  draft.elr = [];
  draft.lastKnownElr = [];
  draft.isUnclean = true;
};

const assignmentOf = (
  draft: Draft,
  current: PartitionAssignment,
  update: PartitionUpdate,
  lastKnownLeader: NodeId | undefined,
): PartitionAssignment | null => {
  const isLeaderChanged = draft.leader !== current.leader || draft.isUnclean;
  // A removed replica must not continue in this leader epoch.
  const isReplicaGone = current.replicas.some((it) => !draft.replicas.includes(it));
  const leaderless = draft.leader >= 0 ? undefined : (lastKnownLeader ?? current.leader);
  const lastLeader =
    leaderless !== undefined && leaderless >= 0 && leaderless !== update.emptyReplica
      ? leaderless
      : undefined;
  const isRecovering =
    draft.leader >= 0 &&
    (draft.isUnclean
      ? draft.replicas.length > 1
      : current.isRecovering === true && update.isRecovered !== true);
  const isSame =
    !isLeaderChanged &&
    sameNodes(draft.replicas, current.replicas) &&
    sameNodes(draft.isr, current.isr) &&
    sameNodes(draft.elr, elrOf(current)) &&
    sameNodes(draft.lastKnownElr, lastKnownElrOf(current)) &&
    sameNodes(draft.offline, offlineOf(current)) &&
    sameNodes(draft.adding, addingOf(current)) &&
    sameNodes(draft.removing, removingOf(current)) &&
    lastLeader === current.lastKnownLeader &&
    isRecovering === (current.isRecovering === true);
  if (isSame && update.isFence !== true && update.isNewEpoch !== true) return null;
  const isNewEpoch = isLeaderChanged || isReplicaGone || update.isNewEpoch === true;
  return {
    replicas: draft.replicas,
    isr: draft.isr,
    leader: draft.leader,
    leaderEpoch: leaderEpoch(current.leaderEpoch + (isNewEpoch ? 1 : 0)),
    partitionEpoch: current.partitionEpoch + 1,
    ...(draft.adding.length > 0 && { addingReplicas: draft.adding }),
    ...(draft.removing.length > 0 && { removingReplicas: draft.removing }),
    ...(draft.elr.length > 0 && { elr: draft.elr }),
    ...(draft.lastKnownElr.length > 0 && { lastKnownElr: draft.lastKnownElr }),
    ...(draft.offline.length > 0 && { offline: draft.offline }),
    ...(lastLeader !== undefined && { lastKnownLeader: lastLeader }),
    ...(isRecovering && { isRecovering: true as const }),
  };
};

/** Throws if the result is invalid. For example, the leader must be in the ISR, and epochs must never decrease. */
const assertSound = (
  current: PartitionAssignment,
  next: PartitionAssignment,
  draft: Draft,
  update: PartitionUpdate,
): void => {
  const { leader, isr, replicas } = next;
  const elr = elrOf(next);
  const cleanly = [...current.isr, ...elrOf(current), ...(update.isr ?? [])];
  const isSound =
    (leader < 0 || isr.includes(leader)) &&
    isr.every((it) => replicas.includes(it) && !elr.includes(it)) &&
    !offlineOf(next).includes(leader) &&
    next.leaderEpoch >= current.leaderEpoch &&
    next.partitionEpoch > current.partitionEpoch &&
    (leader < 0 ||
      leader === current.leader ||
      draft.isUnclean ||
      (cleanly.includes(leader) && leader !== update.uncleanReplica));
  if (!isSound) {
    throw new Error(
      `invalid change of a partition from ${JSON.stringify(current)} to ${JSON.stringify(next)}`,
    );
  }
};

const listOf = (node: NodeId | undefined): readonly NodeId[] => (node === undefined ? [] : [node]);

const without = (nodes: readonly NodeId[], gone: readonly NodeId[]): readonly NodeId[] =>
  gone.length === 0 ? nodes : nodes.filter((it) => !gone.includes(it));

const sameNodes = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((it, i) => it === b[i]);
