/** One consumer at its front. It holds the messages that the owner has given it until they are read and can be sent. */
import type { Decoded } from '../message/message.ts';
import { bytesOf } from '../owner/entry.ts';
import type { Assignment, MemberSpec } from '../owner/letters.ts';
import type { Receiver } from '../queues/delivery.ts';
import { readSome } from '../queues/read-positions.ts';

const KEPT_BYTES_MAX = 4 * 1024 * 1024;
const CREDIT_MAX = 1000;

export class Outlet {
  readonly receiver: Receiver;
  readonly sinceMs: number;
  id: number;
  /** 'admitted' until the client has been told that it consumes. */
  phase: 'asking' | 'admitted' | 'open' = 'asking';
  /** Since when it has had messages but no credit. */
  blockedSinceMs: number | undefined;
  isReading = false;
  /** The first waiting message is large, and its record is being converted or waits for its turn. */
  isConverting = false;
  /** Since the last delivery, a record was decoded in vain, because the credit was gone by then. */
  wasOvertaken = false;
  readonly waiting: Assignment[] = [];
  #keptBytes = 0;
  #received = 0;
  #toldLimit = 0;

  constructor(receiver: Receiver, id: number, sinceMs: number) {
    this.receiver = receiver;
    this.id = id;
    this.sinceMs = sinceMs;
  }

  /** For an owner that does not know it yet. */
  introduce(): MemberSpec {
    const {
      selectorText = '',
      priority = 0,
      isExclusive = false,
      isGetter = false,
      keepsGroups = false,
    } = this.receiver;
    this.#received = 0;
    const limit = (this.#toldLimit = this.#limit);
    return {
      id: this.id,
      limit,
      sinceMs: this.sinceMs,
      selector: selectorText,
      priority,
      isExclusive,
      isGetter,
      keepsGroups,
    };
  }

  /** Undefined if the owner knows it. */
  newLimit(): number | undefined {
    const limit = this.#limit;
    return limit === this.#toldLimit ? undefined : (this.#toldLimit = limit);
  }

  add(assignment: Assignment): void {
    this.#received += 1;
    if (this.#keptBytes >= KEPT_BYTES_MAX) assignment.record = undefined;
    if (assignment.record !== undefined) this.#keptBytes += bytesOf(assignment.record);
    this.waiting.push(assignment);
  }

  deliverFirst({ message, sizeBytes }: Decoded): void {
    const { record, partition, offset, failures, isRedelivered } = this.waiting.shift()!;
    this.#keptBytes -= bytesOf(record!);
    this.wasOvertaken = false;
    this.receiver.deliver({
      ticket: { partition, offset },
      message,
      sizeBytes,
      failures,
      isRedelivered,
    });
  }

  /** Reads the first records with the consumer's rights. Removes and returns the messages that the topic has lost. */
  async read(topic: string): Promise<readonly Assignment[]> {
    const wanted = this.waiting.filter(({ record }) => record === undefined);
    const missing: Assignment[] = [];
    const records = await readSome(this.receiver.reader.lease.client, topic, wanted);
    for (const [assignment, record] of this.waiting[0] === wanted[0] ? records : []) {
      assignment.record = record;
      if (record !== undefined) this.#keptBytes += bytesOf(record);
      else missing.push(...this.waiting.splice(this.waiting.indexOf(assignment), 1));
    }
    return missing;
  }

  takeWaiting(): readonly Assignment[] {
    this.#keptBytes = 0;
    this.blockedSinceMs = undefined;
    return this.waiting.splice(0);
  }

  get #limit(): number {
    return (
      this.#received + Math.max(0, Math.min(CREDIT_MAX, this.receiver.credit) - this.waiting.length)
    );
  }
}
