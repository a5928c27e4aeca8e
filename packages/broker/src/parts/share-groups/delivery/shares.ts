/**
 * Holds the broker's state for share groups (Kafka's queues, KIP-932). There are two parts: share sessions list the
 * partitions that each member reads, and share partitions track which records each group has processed.
 */
import type { DeadLetterTopics } from '../dead-letters/dead-letter-topics.ts';
import type { SharePartitionsOptions } from './share-partitions.ts';
import { SharePartitions } from './share-partitions.ts';
import { ShareSessions } from './share-sessions.ts';

export interface SharesOptions extends Omit<SharePartitionsOptions, 'deadLettersOf'> {
  readonly deadLetterTopics: DeadLetterTopics;
  /** group.share.max.share.sessions */
  readonly sessionsMax: () => number;
}

export class Shares {
  readonly partitions: SharePartitions;
  readonly sessions: ShareSessions;
  readonly deadLetterTopics: DeadLetterTopics;

  constructor(options: SharesOptions) {
    this.deadLetterTopics = options.deadLetterTopics;
    this.partitions = new SharePartitions({
      ...options,
      deadLettersOf: (groupId, source) => this.deadLetterTopics.of(groupId, source),
    });
    this.sessions = new ShareSessions({
      sessionsMax: options.sessionsMax,
      onGroupEmpty: (groupId) => this.partitions.close(groupId),
    });
  }
}
