/** Defines the notices with which an outbox reports unusual events to the application (docs/reference/outbox.md). */

/** What a notice is about, see docs/reference/outbox.md. */
export type NoticeKind =
  | 'producerExpired'
  | 'serverWentBack'
  | 'topicRecreated'
  | 'clusterChanged'
  | 'topicMissing'
  | 'storageCleared'
  | 'restoreUnchecked';

/**
 * The records that were sent to one partition, and whose `localOffset` is at least `first` and at most `last`. Records
 * for other partitions may lie between them, and are not meant.
 */
export interface RecordRange {
  readonly topic: string;
  readonly partition: number;
  readonly first: number;
  readonly last: number;
}

/** An unusual event that the outbox reports, for example that the server has lost records. */
export interface Notice {
  readonly kind: NoticeKind;
  readonly message: string;
  /** By the clock of this device. */
  readonly atMs: number;
  /** Records that the outbox sends again, because the server does not have them or may not have them. */
  readonly resent?: readonly RecordRange[];
  /**
   * Records that were reported as sent, may be missing on the server, and are not sent again. The first records of a
   * range may still be there.
   */
  readonly lost?: readonly RecordRange[];
}

export type UndatedNotice = Omit<Notice, 'atMs'>;

const NOTICES_MAX = 20;

/** Returns the latest notices. Those that name no records are dropped first. A warning that a later sender repeats counts once. */
export function latestNotices(all: readonly Notice[]): readonly Notice[] {
  const notices = all.filter(
    ({ kind, message }, at) =>
      kind !== 'restoreUnchecked' || all.findIndex((it) => it.message === message) === at,
  );
  let excess = notices.length - NOTICES_MAX;
  return notices
    .filter(({ resent, lost }, at) => {
      const mayStay = resent !== undefined || lost !== undefined || at === notices.length - 1;
      return mayStay || excess-- <= 0;
    })
    .slice(-NOTICES_MAX);
}

export const describeRanges = (ranges: readonly RecordRange[]): string =>
  ranges
    .map(({ topic, partition, first, last }) => `${first} to ${last} for ${topic}-${partition}`)
    .join(', ');
