/**
 * A link copies topics between this broker's cluster and another one. This file defines the interface through which the
 * broker controls a running link. The broker can read the link's state, have it copy all remaining records, or stop it.
 */

export interface LinkSnapshot {
  /**
   * `connecting`: the other cluster has not answered yet. `away`: it cannot be reached. `refused`: the link cannot copy
   * until somebody changes something. `finishing`: the last records are copied before a promotion.
   */
  readonly state: 'connecting' | 'copying' | 'away' | 'refused' | 'finishing' | 'finished';
  /** Why the link is `away` or `refused`. */
  readonly reason?: string;
  readonly topics: readonly LinkedTopic[];
}

export interface LinkedTopic {
  readonly topic: string;
  /** Number of offsets that are not copied yet. Undefined if it is not known. */
  readonly lag?: number;
  /** Why the topic is not copied. */
  readonly reason?: string;
}

/** Why a link does not copy all its topics at present. Undefined if it does, or has not begun or has finished. */
export const problemOf = ({ state, reason, topics }: LinkSnapshot): string | undefined => {
  if (state === 'away' || state === 'refused') return reason ?? state;
  const troubled = topics.find((it) => it.reason !== undefined);
  return troubled && `topic "${troubled.topic}": ${troubled.reason}`;
};

export interface RunningLink {
  getSnapshot(): LinkSnapshot;
  /** Copies everything that the source has. Rejects with the reason if this takes too long. */
  finish(): Promise<void>;
  /** Ends the copying. Resolves when the link does not change anything any more. */
  stop(): Promise<void>;
}
