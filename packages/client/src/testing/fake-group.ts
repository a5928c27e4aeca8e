/**
 * A fake group coordinator, for tests of groups in which the broker assigns the partitions. It serves a single member.
 * A test sets that member's epoch and assignment, and the coordinator returns them in heartbeat responses.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type {
  AssignedTopic,
  HeartbeatAnswer,
  HeartbeatReport,
} from '../membership/group-member.ts';

/** A topic id that is made of the topic's name. */
export const topicIdOf = (topic: string): Uuid =>
  [...topic]
    .map((each) => each.charCodeAt(0).toString(16))
    .join('')
    .padStart(32, '0')
    .slice(-32) as Uuid;

export class FakeGroup {
  readonly intervalMs: number;
  epoch = 1;
  /** The partitions of the member, by topic. */
  assigned: Readonly<Record<string, readonly number[]>> = {};
  /** The error codes of the next answers. */
  readonly errors: ErrorCode[] = [];
  /** The errors with which the next requests fail, although the coordinator has carried them out. */
  readonly lostAnswers: Error[] = [];
  readonly reports: HeartbeatReport[] = [];
  /** Answers wait for this promise. */
  answering: Promise<void> | undefined;
  /** The assignment in the last answer that had one. */
  #told: string | undefined;

  constructor(intervalMs = 5000) {
    this.intervalMs = intervalMs;
  }

  readonly send = async (report: HeartbeatReport): Promise<HeartbeatAnswer> => {
    this.reports.push(report);
    await this.answering;
    const errorCode = this.errors.shift() ?? ErrorCode.NONE;
    const topicPartitions: readonly AssignedTopic[] = Object.entries(this.assigned).map(
      ([topic, partitions]) => ({ topicId: topicIdOf(topic), partitions }),
    );
    const text = JSON.stringify(topicPartitions);
    // As a broker does: every answer has the epoch, but it has the assignment only if that has changed, or if the
    // heartbeat is a full one, which lists the member's partitions.
    const hasAssignment = report.owned !== undefined || text !== this.#told;
    if (errorCode === ErrorCode.NONE) this.#told = text;
    const lost = this.lostAnswers.shift();
    if (lost !== undefined) throw lost;
    return {
      errorCode,
      errorMessage: null,
      memberId: report.memberId,
      memberEpoch: this.epoch,
      heartbeatIntervalMs: this.intervalMs,
      assignment: hasAssignment ? { topicPartitions } : null,
    };
  };
}
