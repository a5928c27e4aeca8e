/**
 * Checks how a share group (KIP-932) processes the messages of one topic as a queue. The check observes the requests of
 * the members and the responses of the partition leaders. These are the rules:
 *
 * - No message is lost.
 * - No message is delivered more often than allowed.
 * - No message is delivered after it is finished, that is, after a member has accepted or rejected it.
 * - No message is held by two members at the same time.
 */
import { AcknowledgeType } from '@odradek/protocol';
import { DoubleClaims } from './double-claims.ts';
import type { History } from './history.ts';

/** Clocks of brokers are a little faster or slower than those of clients. */
const LOCK_PART = 0.99;

/** Messages that a member reports on, or has got. */
export interface MessageRange {
  readonly partition: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export interface Outcome extends MessageRange {
  readonly type: number;
}

export interface DeliveredRange extends MessageRange {
  readonly deliveryCount: number;
}

/** A request of a member to a leader. */
export interface QueueRequest {
  /** The member's session with this leader. It ends with the connection. */
  readonly session: string;
  readonly nodeId: number;
  readonly sentMs: number;
  readonly isFetch: boolean;
  readonly outcomes: readonly Outcome[];
  /** The leader epoch of each partition, if this leader knows the newest one. */
  readonly epochs: readonly (number | undefined)[];
}

export interface QueueResponse {
  readonly lockMs: number;
  /** The partitions whose outcomes are stored. */
  readonly stored: ReadonlySet<number>;
  readonly delivered: readonly DeliveredRange[];
}

interface Hold {
  readonly session: string;
  readonly nodeId: number;
  readonly epoch: number;
  readonly untilMs: number;
}

interface MessageState {
  deliveries: number;
  /** A member has reported that the message is finished. The leader may have stored it. */
  isDecided: boolean;
  /** When a member learned that the message is finished. */
  finishedMs: number;
  holds: readonly Hold[];
}

export interface QueueCheckOptions {
  readonly name: string;
  readonly history: History;
  readonly deliveriesMax: number;
  readonly nowMs: () => number;
  /** The leader epoch of a partition. Undefined if this broker does not lead it, or does not know the newest epoch. */
  readonly leaderEpoch: (partition: number, nodeId: number) => number | undefined;
}

export class QueueCheck {
  readonly #options: QueueCheckOptions;
  readonly #claims: DoubleClaims;
  readonly #partitions: Map<number, MessageState>[] = [];
  /** Fetches without a response. Each may have used up an attempt of any message. */
  #lostFetches = 0;

  constructor(options: QueueCheckOptions) {
    this.#options = options;
    this.#claims = new DoubleClaims(options.history);
  }

  /** A member sends a request. */
  sent({ isFetch, outcomes, session }: QueueRequest): void {
    if (isFetch) this.#lostFetches += 1;
    for (const outcome of outcomes) {
      if (outcome.type === AcknowledgeType.RENEW || outcome.type === AcknowledgeType.START)
        continue;
      for (const message of this.#messagesIn(outcome)) {
        message.holds = message.holds.filter((it) => it.session !== session);
        if (outcome.type !== AcknowledgeType.RELEASE && outcome.type !== AcknowledgeType.RETURN)
          message.isDecided = true;
      }
    }
  }

  /** The leader has accepted the request. */
  accepted(request: QueueRequest, { lockMs, stored, delivered }: QueueResponse): void {
    const { isFetch, outcomes, session, nodeId, sentMs } = request;
    const nowMs = this.#options.nowMs();
    if (isFetch) this.#lostFetches -= 1;
    this.#claims.proved(session, nodeId, sentMs);
    for (const outcome of outcomes) {
      const isFinal =
        outcome.type === AcknowledgeType.ACCEPT || outcome.type === AcknowledgeType.REJECT;
      if (!isFinal || !stored.has(outcome.partition)) continue;
      for (const message of this.#messagesIn(outcome))
        message.finishedMs = Math.min(message.finishedMs, nowMs);
    }
    for (const range of delivered) this.#deliver(request, range, sentMs + lockMs * LOCK_PART);
  }

  /** The leader has refused the request, so no message was delivered. */
  refused({ isFetch }: QueueRequest): void {
    if (isFetch) this.#lostFetches -= 1;
  }

  /** The session has ended, and its messages go to others. */
  ended(session: string): void {
    this.#claims.ended(session);
  }

  /** All messages before this offset are finished. Each must have been processed, or delivered often enough. */
  checkFinished(partition: number, startOffset: number): void {
    const { name, history, deliveriesMax } = this.#options;
    for (let offset = 0; offset < startOffset; offset += 1) {
      const { isDecided, deliveries } = this.#messageAt(partition, offset);
      if (isDecided || deliveries + this.#lostFetches >= deliveriesMax) continue;
      history.violate(
        'lost-message',
        `${name}: the message ${partition}@${offset} is finished, but no member has accepted or rejected it, and it was delivered ${deliveries} times`,
      );
      return;
    }
  }

  /**
   * After an election, the former leader may still deliver finished messages until it learns that it was replaced. So
   * the rules for finished messages and for two holders apply only to leaders that know the newest leader epoch.
   */
  #deliver(request: QueueRequest, range: DeliveredRange, untilMs: number): void {
    const { name, history, deliveriesMax, leaderEpoch, nowMs } = this.#options;
    const { session, nodeId, sentMs, epochs } = request;
    const { partition, firstOffset, deliveryCount } = range;
    history.counts.queued += range.lastOffset - firstOffset + 1;
    if (deliveryCount > deliveriesMax)
      history.violate(
        'delivered-too-often',
        `${name}: ${session} gets ${partition}@${firstOffset} with delivery ${deliveryCount}, and ${deliveriesMax} are allowed`,
      );
    const epoch = epochs[partition];
    const isCurrent = epoch !== undefined && epoch === leaderEpoch(partition, nodeId);
    let offset = firstOffset;
    for (const message of this.#messagesIn(range)) {
      message.deliveries += 1;
      if (isCurrent) {
        if (message.finishedMs < sentMs)
          history.violate(
            'finished-message-returned',
            `${name}: ${session} gets ${partition}@${offset} from ${nodeId}, which was finished at ${Math.round(message.finishedMs)} ms`,
          );
        const hold = { session, nodeId, epoch, untilMs };
        this.#checkHolds(message, hold, `${partition}@${offset}`);
        message.holds = [...message.holds.filter((it) => it.untilMs > nowMs()), hold];
      }
      offset += 1;
    }
  }

  #checkHolds({ holds }: MessageState, hold: Hold, what: string): void {
    const { name, nowMs } = this.#options;
    const { session, nodeId, epoch } = hold;
    const sinceMs = nowMs();
    for (const other of holds) {
      const isSameLeader = other.nodeId === nodeId && other.epoch === epoch;
      const areLocked = Math.min(other.untilMs, hold.untilMs) > sinceMs;
      if (other.session === session || !isSameLeader || !areLocked) continue;
      const text = `${name}: ${session} gets ${what}, and ${other.session} still holds it`;
      this.#claims.found({ rule: 'two-holders', text, sinceMs, nodeId }, [other.session, session]);
    }
  }

  *#messagesIn({ partition, firstOffset, lastOffset }: MessageRange): Generator<MessageState> {
    for (let offset = firstOffset; offset <= lastOffset; offset += 1)
      yield this.#messageAt(partition, offset);
  }

  #messageAt(partition: number, offset: number): MessageState {
    const messages = (this.#partitions[partition] ??= new Map());
    let message = messages.get(offset);
    if (message === undefined) {
      message = { deliveries: 0, isDecided: false, finishedMs: Infinity, holds: [] };
      messages.set(offset, message);
    }
    return message;
  }
}
