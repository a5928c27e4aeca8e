/** What recovery.ts knows about the rooms during one connection. */
import type { LastReceipt } from '../storage/format.ts';

export const FAILURES_BEFORE_REPORT = 2;

/** The work of one connection. */
export interface Round {
  /** The rooms that are not verified, those of them whose writes wait, and those that are being verified. */
  readonly due: Set<string>;
  readonly urgent: Set<string>;
  readonly running: Set<string>;
  /** The rooms that have failed since the last pause. */
  readonly resting: Set<string>;
  /** How often each room has failed in a row. */
  readonly failed: Map<string, number>;
  /** The rooms that were denied and have lost writes. They are asked again at the end, when the right may be back. */
  readonly postponed: Set<string>;
  /** The rooms whose databases have to be asked about the kept calls, even if the server knows of no restart. */
  readonly withCalls: Set<string>;
  /** The rooms that have got no verdict, and whose writes need not wait for one. */
  readonly skipped: Set<string>;
  /** The receipts about which the server cannot tell, as for a topic that it lacks. They count as lost if any write is. */
  readonly untold: Set<LastReceipt>;
  hasLoss: boolean;
  /** How many rooms were due when the postponed ones were last asked again, and whether that has changed nothing. */
  dueBefore?: number;
  isLastCall?: boolean;
  /**
   * While it is open whether there is a loss: the rooms that may tell, each with its newest write, in that order. A restore
   * loses the newest writes, so one that has survived answers for all older ones.
   */
  probes: Map<string, number>;
  isHurried?: boolean;
  failures: number;
}

export const keepsFailing = ({ failed }: Round, room: string): boolean =>
  (failed.get(room) ?? 0) > FAILURES_BEFORE_REPORT;

export const probeOf = ({ probes, failed }: Round): string | undefined =>
  [...probes.keys()].filter((room) => !failed.has(room)).at(-1);
