/**
 * Remembers what a share group has given up in one partition: how many records for each reason, and the latest of
 * them. It is stored with the delivery states, but stays when the start offset has passed the records.
 */
import { GiveUpReason } from '@odradek/protocol';

/** Consecutive records that are given up for the same reason. */
export interface GivenUpRecords {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
  readonly reason: GiveUpReason;
}

export interface GivenUpForReason {
  /** GiveUpReason. */
  readonly reason: number;
  readonly count: number;
  /** Oldest first. */
  readonly latest: readonly (Omit<GivenUpRecords, 'reason'> & { readonly timestampMs: number })[];
}

/** Empty if nothing was ever given up. */
export type GivenUp = readonly GivenUpForReason[];

/** Each write that gives up a record contains the whole list, so it is short. A dead-letter topic keeps all records. */
const LATEST_MAX = 20;

/** The result has an entry for each reason, so it is never empty. */
export const withGivenUp = (
  before: GivenUp,
  added: readonly GivenUpRecords[],
  timestampMs: number,
): GivenUp =>
  Object.values(GiveUpReason).map((reason) => {
    const known = before.find((it) => it.reason === reason);
    const latest = [...(known?.latest ?? [])];
    let count = known?.count ?? 0;
    for (const { firstOffset, lastOffset, deliveryCount, reason: why } of added) {
      if (why !== reason) continue;
      count += lastOffset - firstOffset + 1;
      const last = latest.at(-1);
      if (last?.lastOffset === firstOffset - 1 && last.deliveryCount === deliveryCount)
        latest[latest.length - 1] = { ...last, lastOffset, timestampMs };
      else latest.push({ firstOffset, lastOffset, deliveryCount, timestampMs });
    }
    return { reason, count, latest: latest.slice(-LATEST_MAX) };
  });
